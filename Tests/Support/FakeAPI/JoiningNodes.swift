public import Kubernetes
import Wire

extension CoreV1.Secret {
    /// The token `ID.0123456789abcdef`.
    public init(bootstrapToken id: String, expiration: String = "", signs: Bool = true) {
        self.init {
            ($0.metadata.namespace, $0.metadata.name) = ("kube-system", "bootstrap-token-\(id)")
            $0.type = "bootstrap.kubernetes.io/token"
            $0.data = [
                "token-id": Array(id.utf8), "token-secret": Array("0123456789abcdef".utf8),
                "usage-bootstrap-signing": Array("\(signs)".utf8), "expiration": Array(expiration.utf8),
            ]
        }
    }
}

/// Certificate signing requests in PEM.
public enum ExampleRequests {
    /// O=system:nodes, CN=system:node:n1
    public static let node = """
        -----BEGIN CERTIFICATE REQUEST-----
        MIHsMIGSAgEAMDAxFTATBgNVBAoMDHN5c3RlbTpub2RlczEXMBUGA1UEAwwOc3lz
        dGVtOm5vZGU6bjEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAREXu8sur1PNhkM
        FEy6889vSwy7r+u3KB99OX1BHLKfaCsyiHrjRQJmKir2Lk46C15FSsyn6lf5hS6b
        lIsu+02XoAAwCgYIKoZIzj0EAwIDSQAwRgIhAIV0tqBDFPFV+MmnH5nribTjAMRy
        Oix1ZtMsRTjcr24jAiEA+HNhYMFSXDWQOu6JDvQ3dOzvm3dpeW4RR81nWHHT8cQ=
        -----END CERTIFICATE REQUEST-----

        """
}
