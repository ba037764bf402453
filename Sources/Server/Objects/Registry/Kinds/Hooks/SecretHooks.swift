import APIErrors
import Kubernetes
import PKI
import Wire

struct SecretHooks: KindHooks {
    /// Says why servers cannot use a TLS secret. The rules have reported a certificate or a key that is missing.
    func warnings(about object: Message) -> [Diagnostic] {
        let secret = CoreV1.Secret(unchecked: object)
        guard secret.type == "kubernetes.io/tls" else { return [] }
        do throws(PKIError) {
            let certificate = try Certificate(leafOf: secret.data["tls.crt"] ?? [])
            return try certificate.problem(withKey: secret.data["tls.key"] ?? []).map {
                [Diagnostic(.suspicious, field: "data", text: "tls: \($0)")]
            } ?? []
        } catch {
            return []
        }
    }
}
