import Kubernetes
import Wire

/// A value in an edited ConfigMap for nodes that contradicts the server.
public struct StaleSetting: Hashable, Sendable {
    /// In kube-system.
    public let configMap: String
    public let field: String
    /// Empty if the field is missing.
    public let value: String
    public let expected: String
}

extension KubeadmConfiguration {
    /// The ConfigMaps that ``staleSettings(in:)`` checks. Kubelets may use another DNS address on purpose.
    static let checkedNames: [String] = ["kubeadm-config", "kube-proxy"]
    private static let shownBytesMax: Int = 256

    func staleSettings(in map: CoreV1.ConfigMap) -> [StaleSetting] {
        let name = map.metadata.name
        func compare(_ field: String, _ value: String?, _ expected: String?) -> StaleSetting? {
            guard let value, let expected, value != expected else { return nil }
            let shown = String(decoding: value.utf8.prefix(Self.shownBytesMax), as: UTF8.self)
            return StaleSetting(configMap: name, field: field, value: shown, expected: expected)
        }
        guard name == "kube-proxy" else {
            let cluster = Self.document(map.data["ClusterConfiguration"])
            let endpoint = cluster?.text(at: "controlPlaneEndpoint") ?? ""
            return [
                compare("controlPlaneEndpoint", isStale(endpoint) ? endpoint : nil, Self.authority(of: server)),
                compare("serviceSubnet", cluster?.text(at: "networking", "serviceSubnet"), services.description),
                compare("podSubnet", cluster?.text(at: "networking", "podSubnet"), pods),
            ].compactMap { $0 }
        }
        let url = Self.document(map.data["kubeconfig.conf"])?.text(at: "clusters", "cluster", "server") ?? ""
        return [
            compare("server", isStale(Self.authority(of: url)) ? url : nil, server),
            compare("clusterCIDR", Self.document(map.data["config.conf"])?.text(at: "clusterCIDR"), pods),
        ].compactMap { $0 }
    }

    /// Whether `HOST:PORT` has an IP address of no member. A DNS name may be any alias of the server.
    private func isStale(_ authority: String) -> Bool {
        let host = authority[..<(authority.lastIndex(of: ":") ?? authority.endIndex)].filter { !"[]".contains($0) }
        return IPAddress(String(host)) != nil && !([server] + otherServers).contains("https://\(authority)")
    }

    /// Nil for a missing or malformed document, which kubeadm and kube-proxy report themselves.
    private static func document(_ text: String?) -> Value? { text.flatMap { try? Value(yaml: Array($0.utf8)) } }
}

extension Value {
    /// Follows the fields, and the first element of each list. Returns an empty text if there is none.
    fileprivate func text(at path: String...) -> String {
        var found = self
        for name in path {
            if case .list(let items) = found { found = items.first ?? .null }
            guard case .map(let map) = found else { return "" }
            found = map[name] ?? .null
        }
        guard case .string(let text) = found else { return "" }
        return text
    }
}
