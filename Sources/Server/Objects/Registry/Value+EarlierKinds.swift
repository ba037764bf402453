import Wire

extension Value {
    /// Returns a configuration file of an earlier kind as one of `apiserver.config.k8s.io/v1`, which has the same fields.
    func renamed(to kind: String, ifKind earlier: String, of apiVersions: [String]) -> Value {
        guard case .map(var map) = self, map["kind"] == .string(earlier),
            apiVersions.contains(where: { map["apiVersion"] == .string($0) })
        else { return self }
        map["kind"] = .string(kind)
        map["apiVersion"] = .string("apiserver.config.k8s.io/v1")
        return .map(map)
    }
}
