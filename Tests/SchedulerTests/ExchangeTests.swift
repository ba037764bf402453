import APIClient
import APIErrors
import FakeAPI
import Foundation
import Kubernetes
import Logging
@testable import Scheduler
import StrategyHost
import Synchronization
import Testing
import Wire

@Suite("The exchange of strategies")
struct ExchangeTests {
    let time = ManualTime()

    /// A directory with strategies as they were just built.
    func plugins(_ ids: String...) throws -> String {
        let files = FileManager.default
        let path = files.temporaryDirectory.appendingPathComponent("martlet-\(UUID())").path
        try files.createDirectory(atPath: path, withIntermediateDirectories: true)
        let built = URL(fileURLWithPath: try files.destinationOfSymbolicLink(atPath: "/proc/self/exe"))
            .deletingLastPathComponent()
        for id in ids {
            let library = "libmartlet-\(id).so"
            try files.copyItem(atPath: built.appendingPathComponent(library).path, toPath: "\(path)/\(library)")
            try files.setAttributes([.posixPermissions: 0o755], ofItemAtPath: "\(path)/\(library)")
        }
        return path
    }

    /// - Parameter mayBeSilent: Whether a strategy may answer as late as the test likes.
    func start(_ api: any APIClient, _ directory: String, mayBeSilent: Bool = true) -> Task<Void, Never> {
        let scheduler = Scheduler(
            client: api, time: mayBeSilent ? TimeForStrategies(time: time) : time, pluginDirectory: directory,
            logger: Logger(label: "test"))
        return Task { await scheduler.run() }
    }

    func createNodes(_ api: FakeAPI) async throws {
        for number in 1...10 {
            _ = try await api.create(
                CoreV1.Node {
                    $0.metadata.name = "n\(number)"
                    $0.status.allocatable = ["cpu": Quantity(64), "pods": Quantity(100)]
                })
        }
    }

    func pod(_ name: String) -> CoreV1.Pod {
        CoreV1.Pod { ($0.metadata.name, $0.metadata.namespace) = (name, "default") }
    }

    @Test("loses no pod and binds none twice, while pods come")
    func losesNothing() async throws {
        let directory = try plugins("spread", "bin-packing")
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let api = FakeAPI(time: time)
        try await createNodes(api)
        _ = try await api.create(
            MartletSchedulingV1.SchedulingPolicy {
                $0.metadata.name = "default"
                $0.spec.strategy = "spread"
            })
        let counter = BindingCounter()
        let task = start(InterceptedAPI(api: api, didCreate: counter.record), directory)
        for number in 0..<300 {
            _ = try await api.create(pod("web-\(number)"))
            guard number % 3 == 0 else { continue }
            var policy = try #require(api.all(MartletSchedulingV1.SchedulingPolicy.self).first)
            policy.spec.strategy = number % 2 == 0 ? "bin-packing" : "spread"
            // The scheduler writes the status meanwhile.
            do throws(APIError) { _ = try await api.update(policy) } catch { #expect(error.isConflict) }
        }
        #expect(await eventually { api.all(CoreV1.Pod.self).allSatisfy { !$0.spec.nodeName.isEmpty } })
        task.cancel()
        await task.value
        #expect(counter.bindings.withLock { $0.count } == 300)
        #expect(counter.bindings.withLock { $0.values.allSatisfy { $0 == 1 } })
    }

    @Test("waits for a strategy that is loaded, and decisions do not")
    func slowStrategy() async throws {
        let directory = try plugins("spread", "misbehaving")
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let api = FakeAPI(time: time)
        try await createNodes(api)
        _ = try await api.create(
            MartletSchedulingV1.SchedulingPolicy {
                $0.metadata.name = "default"
                $0.spec.strategy = "spread"
            })
        let task = start(api, directory, mayBeSilent: false)
        func policy() -> MartletSchedulingV1.SchedulingPolicy? {
            api.all(MartletSchedulingV1.SchedulingPolicy.self).first
        }
        #expect(await eventually { policy()?.status.active?.id == "spread" })
        let stalling = #"{"spec":{"strategy":"misbehaving","config":{"do":"stall"}}}"#
        _ = try await api.patch(
            ResourceAddress(MartletSchedulingV1.SchedulingPolicy.messageType, name: "default"),
            Patch(.merge, json: stalling), WriteOptions())
        for number in 0..<10 { _ = try await api.create(pod("web-\(number)")) }
        #expect(await eventually { api.all(CoreV1.Pod.self).allSatisfy { !$0.spec.nodeName.isEmpty } })
        #expect(policy()?.status.conditions.first?.status == "True")

        #expect(
            await eventually {
                time.advance(by: HangDetector.interval)
                return policy()?.status.conditions.first?.status == "False"
            })
        #expect(policy()?.status.active?.id == "spread")
        #expect(
            policy()?.status.conditions.first?.message
                == "strategy misbehaving does not answer while it is loaded, so it is not used; choose another strategy, "
                + "or install a library that works")
        task.cancel()
        // A retry may have begun to load the strategy again, and only time ends that.
        let clock = Task { await time.advance(until: { Task.isCancelled }) }
        await task.value
        clock.cancel()
    }

    @Test("is reported although the API fails at first")
    func statusAfterErrors() async throws {
        let api = FakeAPI(time: time)
        _ = try await api.create(MartletSchedulingV1.SchedulingPolicy { $0.metadata.name = "default" })
        for _ in 0..<3 { api.failNext("update", "schedulingpolicies", with: .timeout()) }
        let task = start(api, "/nowhere")
        #expect(
            await time.advance(until: { api.all(MartletSchedulingV1.SchedulingPolicy.self).first?.status.active != nil }
            ))
        task.cancel()
        await task.value
    }

    @Test("loads a new version of the active strategy as the shadow alone, until it is promoted")
    func newVersionAsShadow() async throws {
        let directory = try plugins("spread", "bin-packing")
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let api = FakeAPI(time: time)
        try await createNodes(api)
        _ = try await api.create(
            MartletSchedulingV1.SchedulingPolicy { ($0.metadata.name, $0.spec.strategy) = ("default", "bin-packing") })
        let task = start(api, directory)
        func status() -> MartletSchedulingV1.SchedulingPolicyStatus? {
            api.all(MartletSchedulingV1.SchedulingPolicy.self).first?.status
        }
        func change(_ spec: String) async throws {
            _ = try await api.patch(
                ResourceAddress(MartletSchedulingV1.SchedulingPolicy.messageType, name: "default"),
                Patch(.merge, json: #"{"spec":\#(spec)}"#), WriteOptions())
        }
        try #require(await eventually { status()?.active?.id == "bin-packing" })
        let old = status()?.active?.sha256
        let file = URL(fileURLWithPath: "\(directory)/libmartlet-bin-packing.so")
        try (Data(contentsOf: file) + [0]).write(to: file, options: .atomic)
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: file.path)

        for shadow in ["bin-packing", "spread", ""] {
            try await change(#"{"shadow":"\#(shadow)"}"#)
            try #require(await eventually { status()?.shadow?.id ?? "" == shadow })
            #expect(status()?.active?.sha256 == old)
        }
        try await change(#"{"shadow":"bin-packing","promoteAfter":"1s"}"#)
        try #require(await eventually { status()?.shadow != nil })
        _ = try await api.create(pod("web"))
        #expect(await time.advance(until: { status()?.shadow == nil && status()?.active?.sha256 != old }))
        #expect(status()?.active?.id == "bin-packing")
        task.cancel()
        await task.value
    }

    @Test("keeps pods waiting for a filter that the new leader cannot load", arguments: [true, false])
    func missingFilter(hasFilter: Bool) async throws {
        let id: String = hasFilter ? "filtering" : "misbehaving"
        let directory = try plugins(id)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let api = FakeAPI(time: time)
        try await createNodes(api)
        _ = try await api.create(
            MartletSchedulingV1.SchedulingPolicy { ($0.metadata.name, $0.spec.strategy) = ("default", id) })
        func active() -> MartletSchedulingV1.ActiveStrategy? {
            api.all(MartletSchedulingV1.SchedulingPolicy.self).first?.status.active
        }
        let first = start(api, directory)
        #expect(await eventually { active()?.id == id })
        first.cancel()
        await first.value
        // The second of these leaders reads the status that the first has written.
        for name in ["one", "two"] {
            _ = try await api.create(pod(name))
            let leader = start(api, "/nowhere")
            func isDecided(_ pod: CoreV1.Pod) -> Bool { !pod.spec.nodeName.isEmpty || !pod.status.conditions.isEmpty }
            #expect(await eventually { api.all(CoreV1.Pod.self).allSatisfy(isDecided) && active()?.id == "built-in" })
            #expect(api.all(CoreV1.Pod.self).allSatisfy { $0.spec.nodeName.isEmpty == hasFilter })
            #expect(active()?.hasFilter == hasFilter)
            leader.cancel()
            await leader.value
        }
    }

    @Test("happens by itself when the shadow has worked long enough, and the policy says so")
    func promotion() async throws {
        let directory = try plugins("spread", "bin-packing")
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let api = FakeAPI(time: time)
        try await createNodes(api)
        _ = try await api.create(
            MartletSchedulingV1.SchedulingPolicy {
                $0.metadata.name = "default"
                ($0.spec.strategy, $0.spec.shadow, $0.spec.promoteAfter) = ("spread", "bin-packing", "24h")
                $0.spec.rebalance = MartletSchedulingV1.RebalanceSpec { $0.maxEvictionsPerHour = 7 }
            })
        for number in 0..<20 { _ = try await api.create(pod("web-\(number)")) }
        let task = start(api, directory)
        func status() -> MartletSchedulingV1.SchedulingPolicyStatus? {
            api.all(MartletSchedulingV1.SchedulingPolicy.self).first?.status
        }
        try #require(await eventually { api.all(CoreV1.Pod.self).allSatisfy { !$0.spec.nodeName.isEmpty } })
        // Counters are reported at intervals.
        time.advance(by: .seconds(60))
        try #require(await eventually { status()?.shadow?.decisions == 20 })
        #expect(status()?.active?.id == "spread")
        #expect((status()?.shadow?.differences ?? 0) > 0)
        #expect(status()?.shadow?.lastDifference?.pod.hasPrefix("default/web-") == true)

        time.advance(by: .seconds(24 * 3600))
        // A promotion that conflicts with a write of the status is repeated later.
        try #require(await time.advance(until: { status()?.active?.id == "bin-packing" }))
        let spec = try #require(api.all(MartletSchedulingV1.SchedulingPolicy.self).first).spec
        #expect(spec.strategy == "bin-packing")
        #expect(spec.shadow.isEmpty)
        #expect(spec.promoteAfter == nil)
        #expect(spec.rebalance?.maxEvictionsPerHour == 7)
        let message = "strategy bin-packing, the shadow, has taken over from spread after 24h without a fault"
        #expect(
            await eventually {
                status()?.conditions.contains { $0.type == "Promoted" && $0.message == message } == true
            })
        #expect(await eventually { api.all(CoreV1.Event.self).contains { $0.reason == "StrategyPromoted" } })
        task.cancel()
        await task.value
    }
}

/// A test's time, in which no strategy is taken for silent while the test moves it on.
struct TimeForStrategies: TimeSource {
    let time: ManualTime

    var now: Timestamp { time.now }
    var uptime: Duration { time.uptime }

    func sleep(for duration: Duration) async throws {
        let isForEver = duration == HangDetector.interval
        try await time.sleep(for: isForEver ? .seconds(Int32.max) : duration)
    }

    func wait(until deadline: Duration) async throws { try await time.wait(until: deadline) }
}

/// Counts the successful bindings of each pod.
private final class BindingCounter: Sendable {
    let bindings = Mutex<[String: Int]>([:])

    func record(_ created: ResourceAddress) {
        if created.subresource == "binding" { bindings.withLock { $0[created.name ?? "", default: 0] += 1 } }
    }
}
