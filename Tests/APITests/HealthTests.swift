@testable import Registry
@testable import API
import Testing

@Suite("Whether the server is well")
struct HealthTests {
    @Test("passes with ok, and names its checks where asked to")
    func passing() {
        var report = HealthReport(endpoint: "livez", results: [("ping", nil), ("log", nil)])
        #expect(text(report) == "200 ok")
        report.isVerbose = true
        #expect(text(report) == "200 [+]ping ok\n[+]log ok\nlivez check passed\n")
    }

    @Test("fails with the checks that fail, unless they are excluded, and keeps the reason back")
    func failing() {
        var report = HealthReport(
            endpoint: "readyz", results: [("ping", nil), ("etcd", "no leader")])
        #expect(text(report) == "500 [+]ping ok\n[-]etcd failed: reason withheld\nreadyz check failed\n")
        #expect(
            text(HealthReport.response(ofSingle: "no leader"))
                == "500 internal server error: no leader\n")
        report.excluded = ["etcd", "other"]
        report.isVerbose = true
        #expect(
            text(report) == """
                200 [+]ping ok
                [+]etcd excluded: ok
                warn: some health checks cannot be excluded: no matches for "other"
                readyz check passed

                """)
    }

    private func text(_ report: HealthReport) -> String { text(report.response) }

    private func text(_ response: APIResponse) -> String {
        guard case .bytes(let bytes) = response.body else { return "no text" }
        return "\(response.status) \(String(decoding: bytes, as: UTF8.self))"
    }

    @Test("checks can be asked for one by one; a server that stops is alive but not ready")
    func single() async throws {
        let world = try await World()
        #expect(try await world.must(.get("/readyz/informer-sync")).text == "ok")
        #expect(try await world.ask(.get("/readyz/nonsense")).status == 404)
        #expect(try await world.must(.get("/readyz")).text == "ok")
        world.server.beginShutdown()
        let answer = try await world.ask(.get("/readyz"))
        #expect(answer.status == 500)
        #expect(answer.text.contains("[-]shutdown failed: reason withheld"))
        #expect(
            try await world.ask(.get("/readyz/shutdown")).text
                == "internal server error: process is shutting down\n")
        #expect(try await world.must(.get("/readyz?exclude=shutdown")).text == "ok")
        #expect(try await world.must(.get("/livez")).text == "ok")
    }

    @Test("the root lists the paths that are answered")
    func paths() async throws {
        let world = try await World()
        let root = try await world.must(.get("/"))
        #expect(root.text.hasPrefix("{\n  \"paths\": [\n    \"/.well-known/openid-configuration\",\n"))
        for path in ["/api/v1", "/apis/apps/v1", "/readyz/etcd", "/metrics", "/version"] {
            #expect(root.text.contains("\"\(path)\""))
        }
    }

    @Test("the keys of tokens are at the server, or where the administrator says")
    func tokenKeys() async throws {
        for (url, expected) in [
            (nil, "https://192.0.2.1:6443/openid/v1/jwks"), ("https://keys.test/all", "https://keys.test/all"),
        ] {
            let world = try await World(keysURL: url)
            let document = try await world.must(.get("/.well-known/openid-configuration"))
            #expect(document["jwks_uri"] == expected && document["issuer"] == "tests")
        }
    }
}
