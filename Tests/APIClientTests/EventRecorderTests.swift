import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@Suite("An event recorder")
struct EventRecorderTests {
    private let time = ManualTime()
    private let api: FakeAPI
    private let recorder: EventRecorder

    init() {
        api = FakeAPI(time: time)
        recorder = EventRecorder(
            client: api, component: "tests", time: time, logger: Logger(label: "test"))
    }

    private func note(_ reason: String, about name: String = "web", _ message: String = "It was tested.") -> EventNote {
        let regarding = CoreV1.ObjectReference {
            $0.namespace = "default"
            $0.name = name
            $0.uid = "1f0e"
        }
        return EventNote(.normal, about: regarding, reason, message)
    }

    private var events: [CoreV1.Event] { api.all(CoreV1.Event.self) }

    @Test("writes events of one moment under names of their own, and counts repeated ones")
    func repeated() async {
        for reason in ["Tested", "Retested", "Tested"] { recorder.record(note(reason)) }
        let task = Task { await recorder.run() }
        #expect(await eventually { events.map(\.count).sorted() == [1, 2] })
        task.cancel()
    }

    @Test("combines events that differ only in their message, and writes only some about one object")
    func similar() async throws {
        for number in 1...40 { recorder.record(note("Created", about: "web", "Created pod \(number)")) }
        // Only events about objects with the same name are written in order.
        var last = note("Finished")
        last.regarding.uid = "other"
        recorder.record(last)
        let task = Task { await recorder.run() }
        #expect(await eventually { events.contains { $0.reason == "Finished" } })
        task.cancel()
        let own = events.filter { $0.reason == "Created" }
        #expect(own.count == 10)
        let combined = try #require(own.first { $0.count > 1 })
        #expect(combined.message == "(combined from similar events): Created pod 25")
        #expect(combined.count == 16)
    }

    @Test("keeps a burst that is larger than Kubernetes' queues, and the times of its events")
    func burst() async {
        let recorded = time.now.wholeSeconds
        for number in 0..<2100 { recorder.record(note("Tested", about: "web-\(number)")) }
        time.advance(by: .seconds(30))
        let task = Task { await recorder.run() }
        #expect(await eventually { events.count == 2100 })
        task.cancel()
        #expect(events.allSatisfy { $0.firstTimestamp == recorded })
    }

    @Test("drops the newest events when 16 MiB are waiting")
    func full() async {
        let long = String(repeating: "x", count: 16 << 10)
        for _ in 0..<1024 { recorder.record(note("Tested", long)) }
        recorder.record(note("Dropped", about: "other"))
        let task = Task { await recorder.run() }
        #expect(await eventually { !events.isEmpty })
        recorder.record(note("Kept", about: "other"))
        #expect(await eventually { events.contains { $0.reason == "Kept" } })
        task.cancel()
        #expect(!events.contains { $0.reason == "Dropped" })
    }

    @Test("writes a repeated event anew if somebody has deleted it")
    func deleted() async throws {
        let task = Task { await recorder.run() }
        recorder.record(note("Tested"))
        #expect(await eventually { events.count == 1 })
        try await api.delete(
            CoreV1.Event.self, namespace: "default", name: events[0].metadata.name)
        recorder.record(note("Tested"))
        #expect(await eventually { events.count == 1 })
        task.cancel()
    }

    @Test(
        "names events after their object, or its uid where the name is none for an event",
        arguments: [
            ("web", "web."),
            (String(repeating: "n", count: 245), "1f0e."),
            ("system:node", "1f0e."),
        ])
    func names(name: String, prefix: String) async throws {
        recorder.record(note("Tested", about: name))
        let task = Task { await recorder.run() }
        #expect(await eventually { !events.isEmpty })
        task.cancel()
        let event = try #require(events.first)
        #expect(event.metadata.name.hasPrefix(prefix))
        #expect(Syntax.dnsSubdomain(event.metadata.name).isEmpty)
    }
}
