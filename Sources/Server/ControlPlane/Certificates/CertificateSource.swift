import KubeClient
import PKI
import Posix
import Transport

/// A file with certificates that this process uses.
struct CertificateSource: Hashable, Sendable {
    /// When the process reads the file again. Until then, the certificates in use are the old ones.
    enum Reload: Sendable { case atStart, withListener, always }

    /// A label of the metrics. For CAs, it is `ca` or ends with `-ca`.
    var use: String
    var path: String
    var reload: Reload = .atStart
    var isKubeconfig: Bool = false

    var isAuthority: Bool { use == "ca" || use.hasSuffix("-ca") }

    func read() throws -> [Certificate] {
        guard isKubeconfig else { return try certificates(in: Files.read(path)) }
        guard let tls = try Kubeconfig(path: path).tls else { return [] }
        return try certificates(in: isAuthority ? tls.serverCAsPEM : tls.certificateChainPEM)
    }

    private func certificates(in pem: [UInt8]) throws(PKIError) -> [Certificate] {
        try isAuthority ? Certificate.all(pem: pem) : Certificate.chain(pem: pem)
    }

    // MARK: All sources

    private static let pemFlags: [String: String] = [
        "tls-cert-file": "serving", "client-ca-file": "client-ca", "requestheader-client-ca-file": "front-proxy-ca",
        "proxy-client-cert-file": "front-proxy-client", "kubelet-client-certificate": "kubelet-client",
        "kubelet-certificate-authority": "kubelet-ca", "etcd-certfile": "etcd-client", "etcd-cafile": "etcd-ca",
        "oidc-ca-file": "oidc-ca", "root-ca-file": "root-ca",
    ]

    private static let kubeconfigFlags: [String: String] = [
        "kubeconfig": "apiserver", "authentication-kubeconfig": "apiserver", "authorization-kubeconfig": "apiserver",
        "audit-webhook-config-file": "audit-webhook", "authorization-webhook-config-file": "authorization-webhook",
        "authentication-token-webhook-config-file": "token-webhook",
    ]

    /// - Parameter flags: Values by the names of the flags, without dashes.
    static func all(flags: [String: String]) -> [CertificateSource] {
        flags.filter { !$0.value.isEmpty }.flatMap { flag, path -> [CertificateSource] in
            if let use = pemFlags[flag] {
                return [CertificateSource(use: use, path: path, reload: flag.hasPrefix("etcd-") ? .always : .atStart)]
            }
            if let peer = kubeconfigFlags[flag] {
                return ["client", "ca"].map { CertificateSource(use: "\(peer)-\($0)", path: path, isKubeconfig: true) }
            }
            let isSigner = flag.hasPrefix("cluster-signing-") && flag.hasSuffix("-cert-file")
            return isSigner ? [CertificateSource(use: "signing-ca", path: path)] : []
        }
    }

    static func all(_ settings: Settings, pki: String) -> [CertificateSource] {
        var sources = settings.certificates.sources
        if case .ownAuthority = settings.trust {
            let admin = settings.dataDirectory + "/admin.kubeconfig"
            sources.append(CertificateSource(use: "ca", path: pki + "/ca.crt"))
            sources.append(CertificateSource(use: "admin", path: admin, reload: .withListener, isKubeconfig: true))
            if !settings.certificates.hasServing {
                sources.append(CertificateSource(use: "serving", path: pki + "/server.crt", reload: .withListener))
            }
            if settings.frontProxy?.identity == nil {
                sources.append(CertificateSource(use: "front-proxy-ca", path: pki + "/front-proxy-ca.crt"))
            }
        }
        return sources + all(flags: settings.flags)
    }
}
