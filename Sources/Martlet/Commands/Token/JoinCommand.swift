import ControlPlane
import Encodings
import KubeClient
import Kubernetes
import PKI
import Wire

/// The command with which a new node joins: where the API server is, and by which CA the node recognizes it.
struct JoinCommand: Equatable {
    private let server: String
    /// SHA-256 of the CAs' public keys.
    private let authorityHashes: [String]

    /// - Parameter clusterInfo: The ConfigMap `kube-public/cluster-info`, which new nodes read too.
    /// - Throws: ``TokenError`` if other machines can't reach the server that it names.
    init(clusterInfo: CoreV1.ConfigMap) throws(TokenError) {
        let (url, authorities) = try Self.cluster(clusterInfo)
        let server: ServerURL
        do throws(KubeconfigError) { server = try ServerURL(url) } catch { throw Self.unreadable("\(error)") }
        guard AdvertisedAddress.isReachable(server.host) else {
            throw TokenError(
                """
                nodes can't join: the server is reached from its own machine only, at \(server.authority). Start it with \
                an address for others, as in: martlet serve --listen 0.0.0.0:6443
                """)
        }
        self.server = server.authority
        do throws(PKIError) {
            authorityHashes = try Certificate.all(pem: authorities).map { certificate throws(PKIError) in
                SHA256.hexDigest(try certificate.publicKey.der())
            }
        } catch { throw Self.unreadable("certificate-authority-data: \(error)") }
        guard !authorityHashes.isEmpty else { throw Self.unreadable("certificate-authority-data: no certificate") }
    }

    /// Returns the URL of the server and its CAs in PEM.
    private static func cluster(_ clusterInfo: CoreV1.ConfigMap) throws(TokenError) -> (String, [UInt8]) {
        let kubeconfig: Value
        do throws(YAMLError) {
            kubeconfig = try Value(yaml: Array((clusterInfo.data["kubeconfig"] ?? "").utf8))
        } catch { throw unreadable("\(error)") }
        guard case .map(let root) = kubeconfig, case .list(let clusters)? = root["clusters"],
            case .map(let entry)? = clusters.first, case .map(let cluster)? = entry["cluster"],
            case .string(let server)? = cluster["server"]
        else { throw unreadable("it names no server") }
        guard case .string(let data)? = cluster["certificate-authority-data"], let authorities = Base64.decode(data)
        else { throw unreadable("it names no CA") }
        return (server, authorities)
    }

    private static func unreadable(_ reason: String) -> TokenError {
        TokenError("the kubeconfig in the ConfigMap kube-public/cluster-info can't be used: \(reason)")
    }

    /// The words for a shell.
    func text(_ token: JoinToken) -> String {
        let hashes = authorityHashes.map { " --discovery-token-ca-cert-hash sha256:\($0)" }.joined()
        return "kubeadm join \(server) --token \(token.text)\(hashes)"
    }
}
