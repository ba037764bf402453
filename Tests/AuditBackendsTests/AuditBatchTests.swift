import KubeClient
import Testing

@testable import AuditBackends

@Suite("Events for the audit webhook")
struct AuditBatchTests {
    private let start = ContinuousClock.now

    private func batches(_ change: (inout AuditSettings.Webhook) -> Void = { _ in }) throws -> AuditBatches {
        let kubeconfig = """
            {current-context: c, contexts: [{name: c, context: {cluster: c}}],
             clusters: [{name: c, cluster: {server: "https://logs.example.com/audit"}}]}
            """
        var settings = AuditSettings.Webhook(server: try Kubeconfig(yaml: Array(kubeconfig.utf8), folder: ""))
        (settings.eventsMax, settings.batchEventsMax, settings.batchBytesMax) = (5, 3, 10)
        change(&settings)
        return AuditBatches(settings)
    }

    private func bytes(_ counts: Int...) -> [[UInt8]] { counts.map { Array(repeating: 0, count: $0) } }

    @Test("are sent when there are enough, or after a while")
    func due() throws {
        var batches = try batches()
        for _ in 1...4 { _ = batches.add([0], at: start) }
        let full = batches.next(at: start)
        #expect(full == bytes(1, 1, 1))
        let early = batches.next(at: start + .seconds(29))
        #expect(early == nil)
        let late = batches.next(at: start + .seconds(30))
        #expect(late == bytes(1) && !batches.isEmpty)
        for batch in [full, late] { batches.end(batch ?? []) }
        #expect(batches.isEmpty)
    }

    @Test("are sent in requests of a limited size, and at once at the end")
    func size() throws {
        var batches = try batches()
        for event in bytes(6, 6, 20) { _ = batches.add(event, at: start) }
        let sent = [batches.next(at: start), batches.next(at: start), batches.next(at: start)]
        #expect(sent == [bytes(6), bytes(6), bytes(20)])
        _ = batches.add([0], at: start)
        batches.flush()
        let last = batches.next(at: start)
        #expect(last == bytes(1))
    }

    @Test("are lost if too many wait for a server that does not answer")
    func limit() throws {
        var batches = try batches()
        for _ in 1...5 { _ = batches.add([0], at: start) }
        let batch = batches.next(at: start) ?? []
        let isSixthAdded = batches.add([0], at: start)
        #expect(!isSixthAdded)
        batches.end(batch)
        let isAdded = batches.add([0], at: start)
        #expect(isAdded)
    }
}
