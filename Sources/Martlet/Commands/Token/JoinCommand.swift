import CommandSupport
import ControlPlane
import Encodings
import KubeClient
import Kubernetes
import PKI
import Wire

/// The command with which a new node joins: where the API server is, and by which CA the node recognizes it.
struct JoinCommand: Equatable {
    struct Authority: Equatable {
        /// `sha256:HEX` of its public key.
        let hash: String
        let pem: String
    }

    let server: ServerURL
    let authorities: [Authority]

    /// - Parameter clusterInfo: The ConfigMap `kube-public/cluster-info`, which new nodes read too.
    /// - Throws: ``CommandError`` if other machines can't reach the server that it names.
    init(clusterInfo: CoreV1.ConfigMap) throws(CommandError) {
        let (url, authorities) = try Self.cluster(clusterInfo)
        let server: ServerURL
        do throws(KubeconfigError) { server = try ServerURL(url) } catch { throw Self.unreadable("\(error)") }
        guard AdvertisedAddress.isReachable(server.host) else {
            throw CommandError(
                """
                nodes can't join: the server is reached from its own machine only, at \(server.authority). Start it with \
                an address for others, as in: martlet serve --listen 0.0.0.0:6443
                """)
        }
        self.server = server
        do throws(PKIError) { self.authorities = try Self.authorities(pem: authorities) } catch {
            throw Self.unreadable("certificate-authority-data: \(error)")
        }
        guard !self.authorities.isEmpty else { throw Self.unreadable("certificate-authority-data: no certificate") }
    }

    static func authorities(pem: [UInt8]) throws(PKIError) -> [Authority] {
        try Certificate.all(pem: pem).map { certificate throws(PKIError) in
            Authority(
                hash: "sha256:" + SHA256.hexDigest(try certificate.publicKey.der()),
                pem: String(decoding: try certificate.pem(), as: UTF8.self))
        }
    }

    /// Returns the URL of the server and its CAs in PEM.
    private static func cluster(_ clusterInfo: CoreV1.ConfigMap) throws(CommandError) -> (String, [UInt8]) {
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

    private static func unreadable(_ reason: String) -> CommandError {
        CommandError("the kubeconfig in the ConfigMap kube-public/cluster-info can't be used: \(reason)")
    }

    /// The words for a shell.
    func text(_ token: JoinToken) -> String { "kubeadm join \(server.authority) \(credentials(token))" }

    /// - Parameter address: Replaces the server's name.
    func setupText(_ token: JoinToken, address: String?) -> String {
        "martlet setup --join \(address.map { "\($0):\(server.port)" } ?? server.authority) \(credentials(token))"
    }

    private func credentials(_ token: JoinToken) -> String {
        "--token \(token.text)" + authorities.map { " --discovery-token-ca-cert-hash \($0.hash)" }.joined()
    }
}
