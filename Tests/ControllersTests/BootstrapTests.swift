import APIClient
import Authentication
import FakeAPI
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("Bootstrap tokens")
struct BootstrapTests {
    private let now = Timestamp(seconds: 1_790_000_000)
    /// Ten minutes later.
    private let soon = "2026-09-21T14:23:20Z"

    private func token(_ id: String, expiration: String = "", signs: Bool = true) throws -> BootstrapToken {
        try #require(BootstrapToken(CoreV1.Secret(bootstrapToken: id, expiration: expiration, signs: signs)))
    }

    /// Computed with Python: hmac.new(secret, header + b"." + payload, "sha256")
    @Test("sign the kubeconfig for new nodes as kubeadm does")
    func signature() throws {
        #expect(
            BootstrapSigner.signature(of: "kind: Config\n", by: try token("abcdef"))
                == "eyJhbGciOiJIUzI1NiIsImtpZCI6ImFiY2RlZiJ9..3ZR7IfHD4V0NLYjj9trDyCFIZSwMzkyMpnxx9vCiSPI")
    }

    @Test("sign while they are valid and meant for it; other signatures are removed")
    func signatures() throws {
        var map = CoreV1.ConfigMap { $0.data = ["kubeconfig": "{}", "jws-kubeconfig-gone00": "a..b", "own": "x"] }
        let tokens = try [
            token("abcdef"), token("soon00", expiration: soon), token("late00", expiration: "2020-01-01T00:00:00Z"),
            token("mute00", signs: false),
        ]
        let decision = BootstrapSigner.decide(map, tokens, now: now)
        #expect(decision.requeueAfter == .seconds(600))
        guard case .update(let tree, _)? = decision.writes.first else { return #expect(Bool(false)) }
        map = try #require(CoreV1.ConfigMap(tree))
        #expect(map.data.keys.sorted() == ["jws-kubeconfig-abcdef", "jws-kubeconfig-soon00", "kubeconfig", "own"])
        #expect(BootstrapSigner.decide(map, tokens, now: now).writes.isEmpty)
    }

    @Test("are deleted when they expire, or if nobody can say when")
    func expiry() {
        #expect(TokenCleaner.decide(CoreV1.Secret(bootstrapToken: "abcdef"), now: now).requeueAfter == nil)
        let secret = CoreV1.Secret(bootstrapToken: "abcdef", expiration: soon)
        #expect(TokenCleaner.decide(secret, now: now).requeueAfter == .seconds(600))
        #expect(TokenCleaner.decide(secret, now: now + .seconds(600)).writes.count == 1)
        let unclear = CoreV1.Secret(bootstrapToken: "abcdef", expiration: "tomorrow")
        #expect(TokenCleaner.decide(unclear, now: now).writes.count == 1)
    }
}
