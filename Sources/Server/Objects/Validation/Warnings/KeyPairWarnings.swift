import APIErrors
import Encodings
internal import Kubernetes
internal import Wire

/// Warnings about TLS secrets.
///
/// Checks that the PEM data holds a certificate and a private key. Whether the two match takes cryptography, and is
/// checked by the registry.
enum KeyPairWarnings {
    static func secret(_ secret: CoreV1.Secret) -> [Diagnostic] {
        guard secret.type == "kubernetes.io/tls" else { return [] }
        let problem =
            problem(ofCertificate: PEMText(secret.data["tls.crt"] ?? [], isLenient: false).labels)
            ?? problem(ofKey: PEMText(secret.data["tls.key"] ?? [], isLenient: false).labels)
        return problem.map { [Diagnostic(.suspicious, field: "data", text: "tls: \($0)")] } ?? []
    }

    private static func problem(ofCertificate labels: [String]) -> String? {
        if labels.contains("CERTIFICATE") { return nil }
        if labels.isEmpty { return "failed to find any PEM data in certificate input" }
        if labels.count == 1, labels[0].hasSuffix("PRIVATE KEY") {
            return "failed to find certificate PEM data in certificate input, but did find a "
                + "private key; PEM inputs may have been switched"
        }
        return "failed to find \"CERTIFICATE\" PEM block in certificate input after skipping PEM "
            + "blocks of the following types: [\(labels.joined(separator: " "))]"
    }

    private static func problem(ofKey labels: [String]) -> String? {
        if labels.contains(where: { $0 == "PRIVATE KEY" || $0.hasSuffix(" PRIVATE KEY") }) {
            return nil
        }
        if labels.isEmpty { return "failed to find any PEM data in key input" }
        if labels == ["CERTIFICATE"] {
            return "found a certificate rather than a key in the PEM for the private key"
        }
        return "failed to find PEM block with type ending in \"PRIVATE KEY\" in key input after "
            + "skipping PEM blocks of the following types: [\(labels.joined(separator: " "))]"
    }
}
