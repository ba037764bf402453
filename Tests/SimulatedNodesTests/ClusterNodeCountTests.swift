import APIClient
import FakeAPI
import Kubernetes
import Logging
import Synchronization
import Testing
import Wire

@testable import SimulatedNodes

@Suite("The number of a cluster's simulated nodes")
struct ClusterNodeCountTests {
    let time = ManualTime()
    let api: FakeAPI

    init() { api = FakeAPI(time: time) }

    private func member(_ name: String, _ count: Int) -> ClusterNodeCount {
        ClusterNodeCount(member: name, count: count, client: api, time: time, logger: Logger(label: "test"))
    }

    private final class Counts: Sendable {
        let started = Mutex<[Int]>([])
    }

    @Test("is not recorded in a cluster without such nodes")
    func none() async {
        await member("a", 0).record()
        #expect(api.all(CoreV1.ConfigMap.self).isEmpty)
    }

    @Test("is the largest that a member asks for, and at most the limit")
    func largest() async throws {
        let counts = Counts()
        func expect(_ started: [Int]) async {
            #expect(await eventually { time.sleeperCount == 1 })
            time.advance(by: ClusterNodeCount.interval)
            #expect(await eventually { counts.started.withLock { $0 } == started })
        }
        await member("a", 2).record()
        await member("b/c", 5).record()
        let following = Task { await member("a", 2).follow { count in counts.started.withLock { $0.append(count) } } }
        await expect([5])
        await member("b/c", 0).record()
        await expect([5, 2])
        var edited = try #require(api.all(CoreV1.ConfigMap.self).first)
        #expect(edited.data == ["a": "2"])
        edited.data = ["a": "-1", "b": "many", "c": "\(Int.max)"]
        _ = try await api.update(edited)
        await expect([5, 2, NodeTemplate.countMax])
        following.cancel()
        await following.value
    }
}
