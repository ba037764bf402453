import Wire

/// What a command line sets on top of a kubeconfig's context.
///
/// - Source: DirectClientConfig in tools/clientcmd/client_config.go of client-go.
struct KubeconfigOverrides: Sendable {
    /// The names of the entries that replace those of the context.
    var clusterName: String?
    var userName: String?
    var namespace: String?
    /// Fields of the cluster and of the user, with absolute paths.
    var cluster = ValueMap()
    var user = ValueMap()

    /// The fields of the file that an override makes void.
    private static let displaced: [String: [String]] = [
        "server": ["tls-server-name"],
        "certificate-authority": ["certificate-authority-data", "insecure-skip-tls-verify"],
        "insecure-skip-tls-verify": ["certificate-authority", "certificate-authority-data"],
        "client-certificate": ["client-certificate-data"],
        "client-key": ["client-key-data"],
        "token": ["tokenFile"],
    ]

    /// Whether a command needs no kubeconfig.
    var namesServer: Bool { cluster["server"] != nil }

    func applied(toCluster entry: KubeconfigEntry) -> KubeconfigEntry { Self.merge(cluster, into: entry) }

    func applied(toUser entry: KubeconfigEntry) -> KubeconfigEntry { Self.merge(user, into: entry) }

    private static func merge(_ fields: ValueMap, into entry: KubeconfigEntry) -> KubeconfigEntry {
        var entry: KubeconfigEntry = entry
        for key in fields.entries.flatMap({ displaced[$0.key] ?? [] }) { entry.fields[key] = nil }
        for field in fields.entries { entry.fields[field.key] = field.value }
        return entry
    }
}
