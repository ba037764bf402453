/// The defaults of Kubernetes' components that differ from those of `martlet serve`, whose flags the components share.
enum KubernetesDefaults {
    /// Returns `words` after a word for each such flag that they lack.
    ///
    /// - Parameter words: From ``GoCommandLine``, without the command's name.
    static func added(to words: [String], of component: KubernetesFlag.Component) -> [String] {
        let given: Set<String> = Set(words.map { String($0.prefix { $0 != "=" }) })
        return values(of: component, given: given).filter { !given.contains($0.flag) }.flatMap { flag, value in
            // The parser takes an empty value only as a word of its own.
            value.isEmpty ? [flag, ""] : ["\(flag)=\(value)"]
        } + words
    }

    /// A paragraph for the help of a component, whose list of flags shows the defaults of `martlet serve`.
    static func help(of component: KubernetesFlag.Component) -> String {
        // The help can break lines only at spaces.
        let texts: [String] = values(of: component, given: []).map { "\($0) \($1.replacing(",", with: ", "))" }
        return "As in Kubernetes, these defaults apply instead of those listed below: \(texts.joined(separator: "; "))."
    }

    private static func values(
        of component: KubernetesFlag.Component, given: Set<String>
    ) -> [(flag: String, value: String)] {
        switch component {
        case .apiServer:
            var values: [(flag: String, value: String)] = [
                ("--allow-privileged", "false"), ("--enable-bootstrap-token-auth", "false"),
                ("--kubelet-preferred-address-types", "Hostname,InternalDNS,InternalIP,ExternalDNS,ExternalIP"),
                ("--service-cluster-ip-range", "10.0.0.0/24"),
            ]
            if !given.contains("--authorization-config") { values.append(("--authorization-mode", "AlwaysAllow")) }
            // Without this file, the flags only describe the front proxy certificate that the server may generate.
            guard given.contains("--requestheader-client-ca-file") else { return values }
            for name in ["allowed-names", "username-headers", "uid-headers", "group-headers", "extra-headers-prefix"] {
                values.append(("--requestheader-\(name)", ""))
            }
            return values
        case .controllerManager: return [("--controllers", "*"), ("--configure-cloud-routes", "true")]
        case .scheduler, .etcd: return []
        }
    }
}
