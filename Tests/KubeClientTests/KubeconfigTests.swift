import Foundation
import Synchronization
import Testing
import Transport

@testable import KubeClient

@Suite("A kubeconfig file")
struct KubeconfigTests {
    let text = """
        apiVersion: v1
        kind: Config
        current-context: here
        contexts:
        - name: there
          context: {cluster: other, user: other}
        - name: here
          context: {cluster: local, user: admin}
        clusters:
        - name: local
          cluster:
            server: https://127.0.0.1:6443/some/prefix/
            certificate-authority-data: Q0E=
        users:
        - name: admin
          user:
            client-certificate-data: Q0VSVA==
            client-key-data: S0VZ
            token: secret
        """

    @Test("tells where the cluster is and who we are, by its current context")
    func reads() async throws {
        let config = try Kubeconfig(yaml: Array(text.utf8), folder: "")
        #expect(config.host == "127.0.0.1" && config.port == 6443)
        #expect(config.pathPrefix == "/some/prefix")
        #expect(config.tls?.serverCAsPEM == Array("CA".utf8))
        #expect(config.tls?.certificateChainPEM == Array("CERT".utf8))
        #expect(config.tls?.privateKeyPEM == Array("KEY".utf8))
        #expect(try await config.credentials.current().authorization == "Bearer secret")
    }

    @Test("can have a password in its URL, and entries without names")
    func unusual() async throws {
        let yaml: String = "{clusters: [{cluster: {server: 'https://a:%62@host:1/p@q'}}], users: [{user: {token: t}}]}"
        let config = try Kubeconfig(yaml: Array(yaml.utf8), folder: "")
        #expect(config.authority == "host:1" && config.pathPrefix == "/p@q")
        #expect(try await config.credentials.current().authorization == "Basic YTpi")
    }

    @Test("gives a webhook only the credentials for its host")
    func webhookUsers() async throws {
        let path: String = NSTemporaryDirectory() + "/\(UUID().uuidString)"
        let users: String = "\n- {name: a.b.svc, user: {token: a}}\n- {name: '*.c.svc', user: {token: c}}"
        let withLogin: String = text.replacing("https://127", with: "https://a:b@127")
        try (withLogin + users).write(toFile: path, atomically: false, encoding: .utf8)
        let file = try WebhookUsers(path: path)
        try FileManager.default.removeItem(atPath: path)
        let tokens: [(String, String?)] = [
            ("a.b.svc:443", "a"), ("a.b.svc", "a"), ("a.b.svc:8443", nil), ("x.y.c.svc:443", "c"), ("c.svc", nil),
            ("a.b.svc.example.org", nil), ("127.0.0.1:6443", "secret"), ("127.0.0.1:6444", nil),
        ]
        for (authority, token) in tokens {
            let header: String? = try await file.identity(for: authority)?.headers["authorization"]
            #expect(header == token.map { "Bearer \($0)" })
        }
        #expect(file.withheld != nil)
        #expect(try await WebhookUsers(path: "/dev/null").identity(for: "a.b.svc") == nil)
    }

    @Test(
        "is refused with the place that is wrong",
        arguments: [
            ("current-context: here", "current-context: nowhere", "contexts: no entry \"nowhere\" with a context"),
            ("current-context: here", "", "current-context: not set"),
            ("https://127", "127", "does not begin with https://"),
            (":6443", ":many", "has no port that is a number"),
            ("https://127", "https://a:hidden@[127", "server: the URL has no valid host"),
            ("token: secret", "token: 12345", "token: not text; put its value between quotes"),
            ("clusters:", "clusters: none\nothers:", "clusters: not a list"),
            ("contexts:", "contexts: [", "yaml: line "),
            ("Q0E=", "x$x", "certificate-authority-data: not base64"),
            ("client-key-data: S0VZ", "client-key: /no/such", "client-key: cannot read /no/such"),
            ("server:", "insecure-skip-tls-verify: true\n    server:", "insecure-skip-tls-verify"),
            ("server:", "proxy-url: socks5://a:1\n    server:", "proxy-url: the proxy has the scheme socks5"),
            ("token: secret", "auth-provider: {name: oidc}", "auth-provider: oidc is not supported"),
            ("token: secret", "as-groups: [a]", "need a user in as"),
            ("token: secret", "token: secret\n    username: a", "username: the user also has a token"),
            ("client-key-data: S0VZ", "", "client-certificate and client-key go together"),
        ])
    func refuses(_ part: String, _ wrong: String, _ reason: String) {
        let broken = text.replacing(part, with: wrong)
        let error = #expect(throws: KubeconfigError.self) {
            try Kubeconfig(yaml: Array(broken.utf8), folder: "")
        }
        #expect(error?.description.contains(reason) == true)
    }

    @Test("is read as editors save it", arguments: ["a mark", "CR LF", "UTF-16", "JSON", "flow"])
    func saved(_ form: String) throws {
        let json = """
            {"current-context": "here", "contexts": [{"name": "here", "context":
            {"cluster": "local", "user": ""}}], "users": null,
            "clusters": [{"name": "local", "cluster": {"server": "https://127.0.0.1:6443"}}]}
            """
        let bytes: [UInt8] =
            switch form {
            case "a mark": Array("\u{feff}\(text)".utf8)
            case "CR LF": Array(text.replacing("\n", with: "\r\n").utf8)
            case "UTF-16": "\u{feff}\(text)".utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
            case "JSON": Array(json.utf8)
            default: Array(json.replacing("\"", with: "").utf8)
            }
        #expect(try Kubeconfig(yaml: bytes, folder: "").port == 6443)
    }

    @Test("may name a file with a token, which is read again when the token is rejected")
    func tokenFile() async throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("kubeconfig-\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { #expect(throws: Never.self) { try FileManager.default.removeItem(at: folder) } }
        func write(_ text: String, to name: String) throws {
            try Data(text.utf8).write(to: folder.appendingPathComponent(name), options: .atomic)
        }
        try write("first\n", to: "token")
        try write(text.replacing("token: secret", with: "tokenFile: token"), to: "config")
        let config = try Kubeconfig(path: folder.appendingPathComponent("config").path)
        let first = try await config.credentials.current()
        #expect(first.authorization == "Bearer first")
        try write("second\n", to: "token")
        #expect(try await config.credentials.current(replacing: first).authorization == "Bearer second")
    }

    @Test(
        "sends a request once more after a 401, if it has a new credential and the request may be repeated",
        arguments: [
            (401, "new", true, ["old", "new"]), (401, "old", true, ["old"]), (401, "new", false, ["old"]),
            (403, "new", true, ["old"]),
        ])
    func repeats(status: Int, renewed: String, mayRepeat: Bool, tokens: [String]) async throws {
        let issued = Mutex(["old", renewed])
        let config = try Kubeconfig(yaml: Array(text.utf8), folder: "").with(
            Credentials { (ClientCredential(token: issued.withLock { $0.removeFirst() }), nil) })
        var sent: [String] = []
        let last: Int = try await config.send(
            HTTPClientRequest(.get, "/api"), mayRepeat: mayRepeat, status: { _ in status },
            transmit: { request, _ in
                sent.append("\(request.target) \(request.headers.values("authorization").joined())")
                return sent.count
            })
        #expect(sent == tokens.map { "/some/prefix/api Bearer \($0)" })
        #expect(last == tokens.count)
    }

    @Test("has no credentials without TLS, also for another user")
    func plainHTTP() async throws {
        let config = try Kubeconfig(yaml: Array(text.replacing("https:", with: "http:").utf8), folder: "")
        for config in [config, config.with(Credentials { (ClientCredential(token: "other"), nil) })] {
            #expect(try await config.credentials.current() == ClientCredential())
        }
    }

    @Test("that names no namespace gets the namespace of the pod, as in client-go")
    func namespaceInPod() throws {
        let folder: String = NSTemporaryDirectory() + "/\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { #expect(throws: Never.self) { try FileManager.default.removeItem(atPath: folder) } }
        func write(_ text: String, to name: String) throws {
            try text.write(toFile: "\(folder)/\(name)", atomically: false, encoding: .utf8)
        }
        func namespace(_ file: String?, _ variables: [String: String]) throws -> String {
            try Kubeconfig.load(
                path: file.map { "\(folder)/\($0)" }, context: nil, KubeconfigOverrides(), environment: variables,
                accountFolder: folder
            ).namespace ?? ""
        }
        try write(text, to: "unset")
        try write(text.replacing("user: admin}", with: "user: admin, namespace: default}"), to: "set")
        try write("runners\n", to: "namespace")
        try write("CA", to: "ca.crt")
        let pod: [String: String] = ["KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": "443"]
        let named: [String: String] = pod.merging(["POD_NAMESPACE": "named"]) { $1 }
        #expect(try namespace("unset", named) == "", "without a token, it is not a pod")
        try write("secret", to: "token")
        #expect(try namespace("unset", ["POD_NAMESPACE": "named"]) == "")
        #expect(try namespace("set", named) == "default")
        for file in ["unset", nil] {
            #expect(try namespace(file, pod) == "runners")
            #expect(try namespace(file, named) == "named")
        }
    }

    @Test("may name an IPv6 address, and no port")
    func servers() throws {
        let six = try ServerURL("https://[::1]:6443")
        #expect(six.host == "::1" && six.port == 6443 && six.path == "")
        #expect(try ServerURL("https://[::1]").port == 443)
        #expect(try ServerURL("http://api.example.com/").host == "api.example.com")
        #expect(try ServerURL("HTTPS://a/b/") == ServerURL("https://a:443/b"))
    }
}
