@testable import API
import Authentication
import Registry
import Testing
import Wire

@Suite("A pod's token that is in use")
struct TokenRevocationTests {
    private let pod = "/api/v1/namespaces/a/pods/p"
    private let account = "/api/v1/namespaces/a/serviceaccounts/default"

    /// Creates the pod, and returns whether its token is accepted.
    private func token(_ world: World) async throws -> @Sendable () async -> Bool {
        var claims = ServiceAccountClaims()
        claims.issuer = "tests"
        claims.expiresAt = world.time.now.seconds + 3600
        claims.namespace = "a"
        claims.account = .init(name: "default", uid: try await world.must(.get(account))["metadata.uid"] ?? "")
        claims.pod = .init(name: "p", uid: try await world.pod("p", node: "n1")["metadata.uid"] ?? "")
        let payload = claims.payload
        let authenticator = Authenticator(
            serviceAccounts: ServiceAccountTokens(
                issuers: ["tests"], audiences: [], verify: { _ in payload },
                lookup: { try world.server.registry.found($0, namespace: $1, name: $2) }))
        return { (try? await authenticator.bearer(of: "t", for: [], now: world.time.now).get()) != nil }
    }

    @Test(
        "is revoked at once with its pod or service account, even if the name is used again", arguments: [true, false])
    func deletion(ofPod: Bool) async throws {
        let world = try await World()
        let isAccepted = try await token(world)
        #expect(await isAccepted())
        try await world.must(.delete(ofPod ? pod + "?gracePeriodSeconds=0" : account))
        #expect(await !isAccepted())
        if ofPod {
            try await world.pod("p")
        } else {
            try await world.must(.post("/api/v1/namespaces/a/serviceaccounts", #"{"metadata":{"name":"default"}}"#))
        }
        #expect(await !isAccepted())
    }

    @Test("is revoked a minute after the pod's grace period")
    func gracePeriod() async throws {
        let world = try await World()
        let isAccepted = try await token(world)
        try await world.must(.delete(pod))
        world.time.advance(by: .seconds(90))
        #expect(await isAccepted())
        world.time.advance(by: .seconds(1))
        #expect(await !isAccepted())
    }
}
