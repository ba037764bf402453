import Kubernetes
@testable import Moves
import SchedulerEngine
import SeededRandomness
import Testing
import Wire

@Suite("The pace of martlet drain")
struct TimeoutTests {
    /// Four of twelve pods are on each node.
    private func world(seed: UInt64 = 1, maxSurge: Int) async throws -> RebalancingWorld {
        let workload = try ModelWorkload("w0", replicas: 12, cpu: "500m", allowsSurge: maxSurge > 0, maxSurge: maxSurge)
        return try await RebalancingWorld(seed: seed, nodes: 3, [workload])
    }

    @Test("surges one pod of a workload at a time, even in two runs", arguments: [1, 2])
    func oneAtATime(runs: Int) async throws {
        let world = try await world(maxSurge: 3)
        for _ in 0..<runs { world.startCommand(draining: ["n0"]) }
        var most = 0
        try await world.run(seconds: 200) { world in
            most = max(most, world.workloads[0].pods.count { !$0.metadata.isBeingDeleted })
            return !world.isFullyAvailable || world.commands.allSatisfy { $0.result != nil }
        }
        try await finish(world)
        #expect(most == 13 && world.removals == 4 && world.commands.allSatisfy { $0.hasSucceeded })
    }

    @Test("ends its surges after a kill at any write")
    func killed() async throws {
        for point in Seeds.points(from: 1) {
            let world = try await world(seed: UInt64(point), maxSurge: 3)
            world.crashPoint = point
            world.startCommand(draining: ["n0"])
            try await world.run(seconds: 200) { !$0.isFullyAvailable || $0.commands.allSatisfy { $0.result != nil } }
            guard world.points >= point else { break }
            try await world.run(seconds: 1)
            let next = world.startCommand(draining: ["n0"])
            try await finish(world, "point \(point)")
            #expect(next.hasSucceeded, "point \(point): \(next.output)")
        }
    }

    enum Delay: CaseIterable { case probation, noNodeNames, noRoom, noStart }

    @Test("finishes within the timeout", arguments: Delay.allCases, [0, 1, 3])
    func timeout(delay: Delay, maxSurge: Int) async throws {
        let world = try await world(maxSurge: maxSurge)
        world.forbidsNodeNames = delay == .noNodeNames
        world.workloads[0].hasFailingImage = delay == .noStart
        for node in world.nodes where delay == .noRoom { world.change(node: node.name) { $0.isUnschedulable = true } }
        let command = world.startCommand(draining: ["n0"], probation: 30, timeout: 60)
        try await world.run(seconds: 60) {
            command.result != nil || $0.workloads[0].availablePods(now: $0.now).count < 8
        }
        #expect(command.hasSucceeded, "\(command.output)")
        #expect(try await world.run(seconds: 30) { $0.isClean })
    }

    @Test("causes no downtime to meet the timeout", arguments: [1, 3])
    func lastPods(replicas: Int) async throws {
        let world = try await RebalancingWorld.even(nodes: 1, workloads: 1, replicas: replicas)
        let command = world.startCommand(draining: ["n0"], timeout: 60)
        try await finish(world)
        #expect(!command.hasSucceeded && world.removals == 0 && command.plan?.conditions.count == 2)
    }

    @Test("says that the timeout may be too short for the only replica, and then that it was")
    func shortTimeout() async throws {
        let workload = try ModelWorkload("w0", replicas: 1, cpu: "500m", allowsSurge: true, minReadySeconds: 20)
        let world = try await RebalancingWorld(seed: 1, nodes: 2, [workload])
        let command = world.startCommand(draining: workload.pods.map(\.spec.nodeName), timeout: 10)
        try await finish(world)
        #expect(command.plan?.conditions.map { $0.contains("starts within --timeout") } == [true])
        #expect(command.result?.pods.map { $0.reason.hasPrefix("--timeout was too short") } == [true])
    }

    @Test("keeps the last proven pod while its replacement is in its probation", arguments: [1, 2])
    func overdueProbation(replicas: Int) async throws {
        let workload = try ModelWorkload("w0", replicas: replicas, cpu: "500m", allowsSurge: true, minReadySeconds: 20)
        let world = try await RebalancingWorld(seed: 1, nodes: 3, [workload])
        try await world.run(seconds: 25)
        world.forbidsNodeNames = true
        let command = world.startCommand(draining: workload.pods.map(\.spec.nodeName), probation: 30, timeout: 40)
        try await world.run(seconds: 60) { command.result != nil || workload.availablePods(now: $0.now).isEmpty }
        #expect(!workload.availablePods(now: world.now).isEmpty && command.hasSucceeded, "\(command.output)")
    }

    @Test(
        "reserves the grace periods",
        arguments: [(600, 30, 1, 30, 300), (60, 30, 1, 12, 25), (300, 30, 4, 20, 150), (100, Int.max, 2, 5, 10)])
    func deadline(timeout: Int, grace: Int, rounds: Int, probation: Int, evictsAfter: Int) {
        let deadline = PodDeadline(timeout: .seconds(timeout), graceSeconds: grace, rounds: rounds)
        #expect(deadline.probation(.seconds(30), after: .zero).components.seconds == Int64(probation))
        #expect(deadline.probation(.seconds(99), after: .seconds(timeout)) == .seconds(timeout) / 10 / rounds)
        #expect(deadline.evictsAfter == .seconds(evictsAfter))
    }
}
