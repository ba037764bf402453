import Etcd
import Kubernetes
import Store
import Synchronization
import TemporaryFiles
import Testing
import Transport
import Waiting
import Wire

@testable import EtcdStorage

@Suite("A request that waits for the copy of etcd")
struct WaitingTests {
    private final class End: Sendable { let isReached = Mutex(false) }

    private static let loops = HTTPClientLoops(threadCount: 1)
    private let directory = TemporaryDirectory()
    private let follower: EtcdFollower

    /// The client never connects: the tests set what a watch would.
    init() throws {
        let endpoint = try #require(EtcdEndpoint("unix://\(directory.path)/etcd"))
        let configuration = EtcdConfiguration(endpoints: [endpoint]) { () throws(HTTPClientError) in throw .cancelled }
        follower = EtcdFollower(
            EtcdClient(configuration, loops: Self.loops), EtcdObjects(), .init { _ in MetaV1.ObjectMeta() })
        follower.use(try Store.open(directory: directory.path), HistorySample(newest: nil, orAbsent: [], at: 0))
    }

    /// Calls `event` when a request waits or, on a busy machine, has timed out. Returns the request's result.
    private func outcome(after event: () -> Void) async throws -> Bool {
        let end = End()
        let waiting = Task { [follower] in
            defer { end.isReached.withLock { $0 = true } }
            return await follower.wait(for: 0, ofConnection: 1, mayBeOfOthers: false)
        }
        try await wait { follower.state.withLock { $0.waiters.isEmpty } && !end.isReached.withLock { $0 } }
        event()
        return await waiting.value
    }

    @Test("succeeds although the watch ends right after its revision has arrived")
    func replacedConnection() async throws {
        for _ in 0..<50 {
            var wasWaiting = false
            let hasArrived = try await outcome {
                wasWaiting = follower.state.withLock { state in
                    state.provenConnection = 1
                    return !state.waiters.isEmpty
                }
                follower.wakeWaiters()
                follower.state.withLock { $0.provenConnection = 0 }
            }
            #expect(hasArrived == wasWaiting)
        }
    }

    @Test("fails if the copy refuses changes")
    func refusal() async throws {
        #expect(try await outcome { follower.state.withLock { $0.refusal = "the disk is full" } } == false)
    }
}
