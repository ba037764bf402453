import ArgumentParser
import CommandSupport
import ControlPlane
import Transport

/// What a server asks of its clients' TLS.
struct TLSFlags: ParsableArguments {
    @Option(help: "Minimum TLS version: VersionTLS12 or VersionTLS13.")
    var tlsMinVersion = "VersionTLS12"
    @Option(
        help: ArgumentHelp(
            "Comma-separated cipher suites for TLS 1.2, such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256."
                + " Default: as in Kubernetes, the ECDHE suites with AES-GCM, ChaCha20 or AES-CBC and SHA-1."))
    var tlsCipherSuites: [String] = []

    func policy() throws(SettingError) -> TLSPolicy {
        var policy = TLSPolicy()
        switch tlsMinVersion.lowercased() {
        case "versiontls12": break
        case "versiontls13": policy.requiresTLS13 = true
        default: throw SettingError("--tls-min-version", "takes VersionTLS12 or VersionTLS13")
        }
        for name in tlsCipherSuites.flatMap({ $0.split(separator: ",") })
        where !policy.allow(cipherSuite: String(name)) {
            throw SettingError(
                "--tls-cipher-suites", "takes names such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, not \"\(name)\"")
        }
        return policy
    }
}
