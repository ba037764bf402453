import APIErrors
import Authentication
import Encodings
import Kubernetes
import Wire

extension BuiltInObject {
    /// Publishes for extension API servers: the CAs of client certificates, and how to recognize this server, which says
    /// in a request's header who the user is.
    ///
    /// Members may trust different CAs. Each adds its own, and removes none.
    ///
    /// - Parameters:
    ///   - authorities: PEM certificates.
    ///   - frontProxy: PEM certificates of the CAs of this server's own client certificate.
    ///   - proxies: How users are named.
    static func authenticationConfiguration(
        authorities: String, frontProxy: String, _ proxies: FrontProxies = .standard
    ) -> BuiltInObject {
        let bundles: [String: String] = ["client-ca-file": authorities, "requestheader-client-ca-file": frontProxy]
            .mapValues { certificates($0).joined() }.filter { !$0.value.isEmpty }
        var headers = [
            "requestheader-allowed-names": list(proxies.allowedNames),
            "requestheader-extra-headers-prefix": list(proxies.extraPrefixes),
            "requestheader-group-headers": list(proxies.groupFields),
            "requestheader-uid-headers": list(proxies.uidFields),
            "requestheader-username-headers": list(proxies.userFields),
        ]
        // A server without a front proxy CA has nothing to say about them.
        if frontProxy.isEmpty { headers = [:] }
        return BuiltInObject(
            CoreV1.ConfigMap {
                $0.metadata.namespace = "kube-system"
                $0.metadata.name = "extension-apiserver-authentication"
                $0.data = bundles.merging(headers) { own, _ in own }
            },
            revise: { [headers] stored in
                for (key, authorities) in bundles {
                    let known = certificates(stored.data[key] ?? "")
                    let missing = certificates(authorities).filter { !known.contains($0) }
                    let hasKey: Bool = stored.data[key]?.contains("PRIVATE KEY") == true
                    if !missing.isEmpty || hasKey { stored.data[key] = (known + missing).joined() }
                }
                stored.data.merge(headers) { _, own in own }
            })
    }

    /// A list of texts in JSON.
    private static func list(_ texts: [String]) -> String { "[\(texts.map(\.quoted).joined(separator: ","))]" }

    /// Splits a PEM text into different certificates, each with its final newline.
    private static func certificates(_ pem: String) -> [String] {
        var certificates: [String] = []
        for block in PEMText(Array(pem.utf8), isLenient: true).authorities {
            let text: String = PEMText.encode(block.bytes, label: "CERTIFICATE")
            if !certificates.contains(text) { certificates.append(text) }
        }
        return certificates
    }
}
