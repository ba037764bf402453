import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("The limits of a reconcile's writes")
struct CreationAllowanceTests {
    let api: FakeAPI
    let writer: Writer

    init() {
        let time = ManualTime()
        let logger = Logger(label: "test")
        api = FakeAPI(time: time)
        writer = Writer(
            client: api, informers: InformerSet(client: api, time: time, logger: logger),
            events: EventRecorder(client: api, component: "test", time: time, logger: logger), time: time)
    }

    func creation(_ number: Int, bytes: Int = 0) -> Write {
        let map = CoreV1.ConfigMap {
            $0.metadata.namespace = "default"
            $0.metadata.name = "map-\(number)"
            $0.data = ["a": String(repeating: "a", count: bytes)]
        }
        return .create(map.tree)
    }

    @Test(
        "creations past a limit, and the writes that need them, are postponed", arguments: [(0, 2000), (1 << 20, 16)])
    func postpones(bytes: Int, created: Int) async throws {
        let attempt = Attempt(ObjectKey(name: "a"), in: Workers(time: writer.time), Attempt.Results())
        try await writer.perform([creation(-1)])
        let first = try #require(api.all(CoreV1.ConfigMap.self).first)
        let creations = (0..<3000).map { number in Write.deferred { creation(number, bytes: bytes) } }
        try await Attempt.$current.withValue(attempt) {
            try await writer.perform([.delete(first.tree, DeleteOptions())].after(creations))
        }
        #expect(attempt.results.allowance.hasPostponed)
        #expect(api.all(CoreV1.ConfigMap.self).count == created + 1)
    }

    @Test("an object whose derivation exceeds the budget is not written, and the next is not built")
    func exceeds() async {
        let incomplete = Write.deferred {
            Budget.exceed(.steps)
            return creation(0)
        }
        let next = Write.deferred {
            Issue.record("built after a failure")
            return creation(1)
        }
        await #expect(throws: (any Error).self) {
            try await Budget().run { try await writer.perform([.together([incomplete, next])]) }
        }
        #expect(api.all(CoreV1.ConfigMap.self).isEmpty)
    }
}
