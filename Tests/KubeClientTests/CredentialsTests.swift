import Synchronization
import Testing

@testable import KubeClient

@Suite("A credential")
struct CredentialsTests {
    private final class Issuer: Sendable {
        let now = Mutex(Duration.zero)
        let count = Atomic(0)

        var credentials: Credentials {
            Credentials(uptime: { self.now.withLock { $0 } }) {
                (ClientCredential(token: "\(self.count.add(1, ordering: .relaxed).newValue)"), .seconds(100))
            }
        }
    }

    @Test("is issued once for many requests, and again when it is old, even after a long pause")
    func age() async throws {
        let issuer = Issuer()
        let credentials = issuer.credentials
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<20 {
                group.addTask {
                    let current = try await credentials.current()
                    #expect(current.authorization == "Bearer 1")
                }
            }
        }
        issuer.now.withLock { $0 = .seconds(99) }
        #expect(try await credentials.current().authorization == "Bearer 1")
        issuer.now.withLock { $0 = .seconds(86_400) }
        #expect(try await credentials.current().authorization == "Bearer 2")
    }

    @Test("is issued again after a rejection, but not for each one")
    func rejection() async throws {
        let issuer = Issuer()
        let credentials = issuer.credentials
        let first = try await credentials.current()
        let second = try await credentials.current(replacing: first)
        #expect(second != first)
        #expect(try await credentials.current(replacing: first) == second)
        #expect(try await credentials.current(replacing: second) == second)
        issuer.now.withLock { $0 = Credentials.renewalPause }
        #expect(try await credentials.current(replacing: second).authorization == "Bearer 3")
    }
}
