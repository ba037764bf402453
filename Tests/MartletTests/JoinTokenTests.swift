import Authentication
import CommandSupport
import Encodings
import Kubernetes
import PKI
import Testing
import Wire

@testable import martlet

@Suite("martlet token")
struct JoinTokenTests {
    private static func token() throws -> JoinToken {
        var token = try JoinToken("abcdef.0123456789abcdef")
        token.expiresAt = Timestamp(seconds: 1_000_000_000)
        token.description = "for \"rack 1\""
        return token
    }

    @Test("makes the Secret that the server takes as a token, and reads it back")
    func secret() throws {
        for token in [try Self.token(), .random()] {
            let stored = token.object
            #expect(try JoinToken(stored) == token)
            let known = try #require(BootstrapToken(stored))
            #expect(known.authenticates && known.signs)
            #expect(known.expiresAt == token.expiresAt)
        }
        #expect(JoinToken.random() != JoinToken.random())
    }

    @Test("shows tokens as kubeadm does")
    func shown() throws {
        var token = try Self.token()
        #expect(
            token.row(now: Timestamp(seconds: 1_000_000_000 - 86_399)) == [
                "abcdef.0123456789abcdef", "23h", "2001-09-09T01:46:40Z", "authentication,signing", "for \"rack 1\"",
                "system:bootstrappers:kubeadm:default-node-token",
            ])
        #expect(token.row(now: Timestamp(seconds: 1_000_000_100))[1] == "<invalid>")
        #expect(
            token.json == #"""
                {
                    "kind": "BootstrapToken",
                    "apiVersion": "output.kubeadm.k8s.io/v1alpha3",
                    "token": "abcdef.0123456789abcdef",
                    "description": "for \"rack 1\"",
                    "expires": "2001-09-09T01:46:40Z",
                    "usages": [
                        "authentication",
                        "signing"
                    ],
                    "groups": [
                        "system:bootstrappers:kubeadm:default-node-token"
                    ]
                }
                """#)
        (token.expiresAt, token.description, token.usages, token.groups) = (nil, "", [], [])
        #expect(
            token.row(now: Timestamp(seconds: 0)).dropFirst() == ["<forever>", "<never>", "<none>", "<none>", "<none>"])
    }

    @Test(
        "refuses what is no token",
        arguments: [
            "", "abcdef", "abcdef.", "ABCDEF.0123456789abcdef", "abcdef.0123456789abcdef.", "abcdef.0123456789abcdeé",
        ])
    func form(text: String) {
        #expect(
            throws: CommandError(
                #"the bootstrap token \#(goQuoted(text)) was not of the form "\\A([a-z0-9]{6})\\.([a-z0-9]{16})\\z""#)
        ) { try JoinToken(text) }
    }

    @Test("refuses usages and groups that the server would not take")
    func limits() throws {
        var token = try Self.token()
        token.groups = ["system:masters"]
        #expect(
            throws: CommandError(
                #"bootstrap group "system:masters" is invalid (must match \Asystem:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]\z)"#
            )
        ) { try token.check() }
        (token.usages, token.groups) = (["signing"], [JoinToken.defaultGroup])
        #expect(throws: CommandError(#"token groups cannot be specified unless --usages includes "authentication""#)) {
            try token.check()
        }
        token.usages = ["sign"]
        #expect(
            throws: CommandError(
                "invalid bootstrap token usage string: sign, valid usage options: signing,authentication")
        ) { try token.check() }
    }

    // MARK: The command for a new node

    private static let authority = try? CertificateAuthority.makeSelfSigned(
        commonName: "ca", nowSeconds: 0, validSeconds: 1_000)

    private static func clusterInfo(server: String) throws -> CoreV1.ConfigMap {
        let pem = try #require(authority).certificate.pem()
        return CoreV1.ConfigMap {
            $0.data["kubeconfig"] =
                "clusters: [{cluster: {server: '\(server)', certificate-authority-data: \(Base64.encode(pem))}}]"
        }
    }

    @Test(
        "tells a new node where the server is, and the hash of its CA's key",
        arguments: [
            ("https://192.0.2.1:6443", "192.0.2.1:6443"), ("https://[2001:db8::1]:6443", "[2001:db8::1]:6443"),
            ("https://api.example.com", "api.example.com:443"),
        ])
    func join(server: String, authority: String) throws {
        let key = try #require(Self.authority).certificate.publicKey.der()
        #expect(
            try JoinCommand(clusterInfo: Self.clusterInfo(server: server)).text(Self.token())
                == "kubeadm join \(authority) --token abcdef.0123456789abcdef "
                + "--discovery-token-ca-cert-hash sha256:\(SHA256.hexDigest(key))")
    }

    @Test(
        "says what to do if only the server's own machine reaches it",
        arguments: ["https://127.0.0.1:6443", "https://[::1]:6443", "https://localhost:6443"])
    func loopback(server: String) throws {
        let error = #expect(throws: CommandError.self) {
            try JoinCommand(clusterInfo: Self.clusterInfo(server: server))
        }
        #expect(error?.description.hasSuffix("martlet serve --listen 0.0.0.0:6443") == true)
    }

    @Test(
        "says why an operator's own cluster-info can't be used",
        arguments: ["", "[", "clusters: []", "clusters: [{cluster: {server: x}}]"])
    func operators(kubeconfig: String) {
        let map = CoreV1.ConfigMap { $0.data = ["kubeconfig": kubeconfig] }
        #expect(throws: CommandError.self) { try JoinCommand(clusterInfo: map) }
    }
}
