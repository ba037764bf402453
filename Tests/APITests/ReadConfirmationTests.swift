@testable import API
import Registry
import Testing

@Suite("A member that confirms no reads")
struct ReadConfirmationTests {
    @Test("probes every other second while it is healthy")
    func idle() {
        var confirmation = ReadConfirmation()
        var probes = 0
        for _ in 0..<100 where confirmation.tick() {
            probes += 1
            confirmation.recordProbe(failure: nil)
        }
        #expect(probes == 50 && confirmation.problem == nil)
    }

    @Test("is not cut off by any number of slow elections")
    func elections() {
        var confirmation = ReadConfirmation()
        for second in 1...100 where confirmation.tick() {
            #expect(confirmation.problem == nil)
            confirmation.recordProbe(failure: second % 9 == 0 ? nil : "no leader is known")
        }
    }

    @Test("is cut off if its only probe hangs, and stays so until one succeeds")
    func hanging() {
        var confirmation = ReadConfirmation()
        let probes = (0..<30).count { _ in confirmation.tick() }
        #expect(probes == 1)
        #expect(confirmation.problem == "no read has been confirmed for 30 s: the store does not respond")
        confirmation.recordProbe(failure: "the disk is full")
        #expect(confirmation.problem == "no read has been confirmed for 30 s: the disk is full")
        confirmation.recordProbe(failure: nil)
        #expect(confirmation.problem == nil)
    }

    @Test("is live but not ready, ends watches after their pending events, and rejects new ones")
    func watches() async throws {
        let world = try await World()
        let watch = Call.get("/api/v1/configmaps?watch=true")
        guard case .watch(let feed) = await world.respond(watch).body else { throw WorldError(what: "no watch") }
        try await world.configMap("pending")
        for _ in 0..<ReadConfirmation.ticksMax { _ = world.server.registry.tickConfirmation() }
        guard case .bytes = feed.next(), case .end = feed.next() else { throw WorldError(what: "the watch goes on") }
        let rejected = await world.respond(watch)
        #expect(rejected.status == 429 && rejected.closesConnection)
        #expect(try await world.ask(.get("/readyz")).status == 500)
        try await world.must(.get("/livez"))
        try await world.must(.get("/api/v1/configmaps?resourceVersion=0"))

        await world.server.registry.probeRead()
        try await world.must(.get("/readyz"))
        #expect(await world.respond(watch).status == 200)
    }
}
