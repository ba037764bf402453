import PKI
import Posix
import Registry

/// The settings that should be equal on all members, as values that can be published. A difference is reported, and
/// does not affect readiness: settings change one member at a time.
struct SharedSettings: Sendable {
    private static let values: [String] = [
        "allocate-node-cidrs", "allow-privileged", "anonymous-auth", "authorization-mode", "cloud-provider",
        "cluster-cidr",
        "control-plane-endpoint", "default-not-ready-toleration-seconds", "default-unreachable-toleration-seconds",
        "enable-bootstrap-token-auth", "etcd-compaction-interval", "event-ttl", "load-balancer-cidr",
        "node-cidr-mask-size", "node-load-balancers", "oidc-client-id", "oidc-groups-claim", "oidc-groups-prefix",
        "oidc-issuer-url",
        "oidc-username-claim", "oidc-username-prefix", "quota-backend-bytes", "service-account-issuer",
        "service-account-max-token-expiration", "service-cluster-ip-range", "service-node-port-range",
    ]
    private static let unorderedLists: [String] = [
        "api-audiences", "controllers", "disable", "disable-admission-plugins", "enable-admission-plugins",
        "feature-gates", "oidc-required-claim", "requestheader-allowed-names", "runtime-config",
    ]
    private static let files: [String] = [
        "admission-control-config-file", "audit-policy-file", "authorization-policy-file",
        "kubelet-certificate-authority", "oidc-ca-file",
    ]
    private static let reloadedFiles: [String] = [
        "authentication-config", "authorization-config", "client-ca-file", "requestheader-client-ca-file",
    ]
    /// Only their presence is compared: they may differ by member, and a digest would help to guess a weak credential.
    private static let privateFiles: [String] = [
        "audit-log-path", "audit-webhook-config-file", "authentication-token-webhook-config-file",
        "authorization-webhook-config-file", "token-auth-file",
    ]

    private let flags: [String: String]
    private var atStart: [String: String] = [:]

    /// The names of all compared flags, without dashes.
    static var names: [String] { values + unorderedLists + files + reloadedFiles + privateFiles }

    /// - Parameter authorityPEM: Nil if the server has no CA of its own.
    init(flags: [String: String], authorityPEM: [UInt8]?) {
        self.flags = flags
        for name in Self.values { atStart["--" + name] = flags[name] }
        for name in Self.unorderedLists {
            atStart["--" + name] = flags[name]?.split(separator: ",").sorted().joined(separator: ",")
        }
        for name in Self.files { atStart["--" + name] = flags[name].map(Self.digest(ofFile:)) }
        for name in Self.privateFiles { atStart["--" + name] = flags[name].map { $0.isEmpty ? "" : "set" } }
        atStart["pki/ca.crt"] = authorityPEM.map(Self.digest(of:))
    }

    /// Returns the values by flag or file name. An empty value means that a flag is not set.
    func current(_ keys: SharedKeys) -> [String: String] {
        var settings = atStart
        for name in Self.reloadedFiles { settings["--" + name] = flags[name].map(Self.digest(ofFile:)) }
        settings[EncryptionFile.flag] = keys.encryption.summary
        settings["service account signing key"] = keys.tokenKeys.first.map { String($0.prefix(12)) }
        return settings
    }

    private static func digest(ofFile path: String) -> String {
        guard !path.isEmpty else { return "" }
        // A pipe can be read only once.
        guard Files.isFile(path) else { return "unreadable" }
        do throws(FileError) { return digest(of: try Files.read(path)) } catch { return "unreadable" }
    }

    private static func digest(of bytes: [UInt8]) -> String { "sha256:" + SHA256.hexDigest(bytes).prefix(12) }
}
