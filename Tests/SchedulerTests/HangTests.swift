import APIClient
import FakeAPI
import Foundation
import Kubernetes
import Logging
@testable import Scheduler
@testable import StrategyHost
import Synchronization
import Testing
import Waiting
import Wire

@Suite("A strategy that does not answer")
struct HangTests {
    func isSilent(_ calls: StrategyCalls, _ detector: inout HangDetector) -> Bool {
        detector.check(at: calls.current, usage: ProcessUsage(isActive: false, cpuTime: .zero))
    }

    @Test("is noticed when the same call is seen for a second")
    func detection() {
        let calls = StrategyCalls()
        var detector = HangDetector()
        for _ in 0..<10 {
            calls.begin(.active)
            #expect(!isSilent(calls, &detector))
            calls.end()
        }
        for _ in 0..<10 { #expect(!isSilent(calls, &detector)) }
        calls.begin(.shadow)
        for _ in 0..<4 { #expect(!isSilent(calls, &detector)) }
        #expect(isSilent(calls, &detector))
        #expect(calls.current?.role == .shadow)
    }

    @Test("is given more time while it waits for a core", arguments: [(250, 1), (25, 10), (0, 30)])
    func busyMachine(cpuMillisecondsPerCheck: Int, seconds: Int) {
        let calls = StrategyCalls()
        calls.begin(.active)
        #expect(calls.usage?.isActive == true)
        var detector = HangDetector()
        let checks = (0..<1000).first { check in
            let usage = ProcessUsage(isActive: true, cpuTime: .milliseconds(check * cpuMillisecondsPerCheck))
            return detector.check(at: calls.current, usage: usage)
        }
        #expect(checks.map { HangDetector.interval * $0 } == .seconds(seconds))
    }

    /// Counts how many there are.
    final class Guest {
        static let count = Atomic<Int>(0)
        init() { Guest.count.add(1, ordering: .relaxed) }
        deinit { Guest.count.subtract(1, ordering: .relaxed) }
    }

    @Test("is left behind, and its thread ends when it returns after all")
    func thread() async throws {
        let thread = WatchedThread { Guest() }
        #expect(await thread.perform({ _ in 7 }, unless: { false }) == 7)
        let mayReturn = Mutex(false)
        let isStuck = Mutex(false)
        let answer = await thread.perform { _ in
            isStuck.withLock { $0 = true }
            while !mayReturn.withLock({ $0 }) { sched_yield() }
            return 8
        } unless: {
            await eventually { isStuck.withLock { $0 } }
        }
        #expect(answer == nil)
        #expect(Guest.count.load(ordering: .relaxed) == 1)
        thread.end()
        mayReturn.withLock { $0 = true }
        try await wait(while: { Guest.count.load(ordering: .relaxed) > 0 })
    }

    /// A directory with the strategy that misbehaves, as it was just built.
    func pluginDirectory() throws -> String {
        let files = FileManager.default
        let path = files.temporaryDirectory.appendingPathComponent("martlet-\(UUID())").path
        try files.createDirectory(atPath: path, withIntermediateDirectories: true)
        let program = URL(fileURLWithPath: try files.destinationOfSymbolicLink(atPath: "/proc/self/exe"))
        let name = "libmartlet-misbehaving.so"
        let copy = "\(path)/\(name)"
        try files.copyItem(
            atPath: program.deletingLastPathComponent().appendingPathComponent(name).path, toPath: copy)
        try files.setAttributes([.posixPermissions: 0o755], ofItemAtPath: copy)
        return path
    }

    @Test(
        "leaves its pods to the scores of spread, as one that fails does, and the policy says so",
        arguments: [
            (
                "hang", PluginHost.builtInID,
                "does not answer, so the built-in strategy has taken over; choose another "
                    + "strategy, or install a library that works"
            ),
            ("score", "misbehaving", "fails to answer; the pod gets the scores of spread"),
        ])
    func replacement(fault: String, active: String, complaint: String) async throws {
        let directory = try pluginDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let time = ManualTime()
        let api = FakeAPI(time: time)
        let scheduler = Scheduler(
            client: api, time: time, pluginDirectory: directory, logger: Logger(label: "test"))
        _ = try await api.create(
            MartletSchedulingV1.SchedulingPolicy {
                $0.metadata.name = "default"
                $0.spec.strategy = "misbehaving"
                $0.spec.config = RawJSON(bytes: Array(#"{"do":"\#(fault)"}"#.utf8))
            })
        _ = try await api.create(
            CoreV1.Node {
                $0.metadata.name = "n1"
                $0.status.allocatable = ["cpu": Quantity(4), "pods": Quantity(10)]
            })
        let task = Task { await scheduler.run() }
        // Time stands still until the strategy is loaded, which has a time limit too.
        #expect(
            await eventually {
                api.all(MartletSchedulingV1.SchedulingPolicy.self).allSatisfy { $0.status.active?.id == "misbehaving" }
            })
        for number in 1...3 {
            _ = try await api.create(
                CoreV1.Pod {
                    $0.metadata.name = "web-\(number)"
                    $0.metadata.namespace = "default"
                })
        }
        #expect(
            await eventually {
                // Who answers must not be taken for silent because a test's time flies.
                if fault == "hang" { time.advance(by: HangDetector.interval) }
                return api.all(CoreV1.Pod.self).allSatisfy { $0.spec.nodeName == "n1" }
                    && api.all(CoreV1.Event.self).contains { $0.reason == "StrategyNotUsed" }
                    && api.all(MartletSchedulingV1.SchedulingPolicy.self)
                        .allSatisfy { $0.status.active?.id == active }
            })
        let status = try #require(api.all(MartletSchedulingV1.SchedulingPolicy.self).first?.status)
        #expect(status.active?.id == active)
        #expect(status.conditions.first?.status == "False")
        #expect(status.conditions.first?.message == "strategy misbehaving \(complaint)")
        task.cancel()
        await task.value
    }
}
