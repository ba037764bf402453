import Encodings
import Kubernetes
import PKI
import Wire

/// The ConfigMap that tells new nodes where the API server is, and which CA it has. The bootstrap signer signs it with
/// each bootstrap token.
enum ClusterInfo {
    static let namespace = "kube-public"
    static let name = "cluster-info"
    private static let key = "kubeconfig"
    /// SHA-256 of the kubeconfig that Martlet wrote. An operator's own kubeconfig differs, and stays.
    private static let annotation = "martlet.dev/written-kubeconfig"

    /// - Parameters:
    ///   - servers: URLs of the API servers that are up. The first is used if the stored one is not among them.
    ///   - authority: The PEM certificate of the CA.
    static func object(servers: [String], authority: String) -> BuiltInObject {
        let kubeconfigs = servers.map { kubeconfig(server: $0, authority: authority) }
        var new = CoreV1.ConfigMap {
            ($0.metadata.namespace, $0.metadata.name) = (namespace, name)
        }
        revise(&new, kubeconfigs)
        return BuiltInObject(new, revise: { revise(&$0, kubeconfigs) })
    }

    private static func revise(_ map: inout CoreV1.ConfigMap, _ kubeconfigs: [String]) {
        if let current = map.data[key] {
            let isOwn = digest(current) == map.metadata.annotations[annotation]
            if !isOwn || kubeconfigs.contains(current) { return }
        }
        guard let wanted = kubeconfigs.first else { return }
        map.data[key] = wanted
        map.metadata.annotations[annotation] = digest(wanted)
    }

    private static func digest(_ text: String) -> String { SHA256.hexDigest(Array(text.utf8)) }

    private static func kubeconfig(server: String, authority: String) -> String {
        """
        apiVersion: v1
        clusters:
        - cluster:
            certificate-authority-data: \(Base64.encode(Array(authority.utf8)))
            server: \(server)
          name: ""
        contexts: null
        current-context: ""
        kind: Config
        users: null

        """
    }
}
