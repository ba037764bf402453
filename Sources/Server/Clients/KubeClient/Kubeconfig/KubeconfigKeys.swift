import Wire

/// The keys that a kubeconfig can have. Like kubectl, Martlet accepts a file with others.
///
/// - Source: tools/clientcmd/api/v1/types.go of k8s.io/client-go.
enum KubeconfigKeys {
    /// By the key of the map or the list that has them.
    private static let known: [String: Set<String>] = [
        "": ["apiVersion", "clusters", "contexts", "current-context", "extensions", "kind", "preferences", "users"],
        "clusters": ["cluster", "name"],
        "cluster": [
            "certificate-authority", "certificate-authority-data", "disable-compression", "extensions",
            "insecure-skip-tls-verify", "proxy-url", "server", "tls-server-name",
        ],
        "contexts": ["context", "name"],
        "context": ["cluster", "extensions", "namespace", "user"],
        "users": ["name", "user"],
        "user": [
            "as", "as-groups", "as-uid", "as-user-extra", "auth-provider", "client-certificate",
            "client-certificate-data", "client-key", "client-key-data", "exec", "extensions", "password", "token",
            "tokenFile", "username",
        ],
        "exec": ["apiVersion", "args", "command", "env", "installHint", "interactiveMode", "provideClusterInfo"],
        "env": ["name", "value"],
    ]
    /// A longer key may be a credential that has lost its own key.
    private static let shownBytesMax: Int = 30

    /// Returns a warning for each other key.
    static func unknown(in outline: Outline, of parent: String = "") -> [ConfigurationFile.Problem] {
        guard let keys = known[parent] else { return [] }
        return outline.elements.flatMap { unknown(in: $0, of: parent) }
            + outline.members.flatMap { key, value -> [ConfigurationFile.Problem] in
                guard !keys.contains(key) else { return unknown(in: value, of: key) }
                let name: String = key.utf8.count <= shownBytesMax ? " \"\(key)\"" : ""
                return [ConfigurationFile.Problem(line: value.line, message: "unknown field\(name) has no effect")]
            }
    }
}
