import StoreCore
import Testing

@testable import EtcdStorage

@Suite("Writes that share a key")
struct SharedKeyQueuesTests {
    @Test("go on after a refusal, and fail together if etcd does not respond", arguments: [false, true])
    func waiters(isDown: Bool) async throws {
        let queues = SharedKeyQueues()
        let failure: StoreError = isDown ? .outcomeUnknown : .tooLarge
        var waiting: [Task<Bool, Never>] = []
        let first: Bool? = try? await queues.holding([[1]]) { () async throws(StoreError) -> Bool in
            waiting = (0..<3).map { _ in Task { (try? await queues.holding([[2], [1]]) { true }) ?? false } }
            while queues.waiterCount < 3 { await Task.yield() }
            throw failure
        }
        #expect(first == nil)
        for task in waiting { #expect(await task.value == !isDown) }
        let isFree: Bool = try await queues.holding([[1], [2]]) { true }
        #expect(isFree)
    }
}
