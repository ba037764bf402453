import APIErrors
import Foundation
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import SeededRandomness
import Testing
import Wire

@Suite("Rebalancing")
struct RebalancingTests {
    private func world(nodes: Int, workloads: Int, replicas: Int = 1, surges: Bool = true) async throws
        -> RebalancingWorld
    {
        try await .even(nodes: nodes, workloads: workloads, replicas: replicas, surges: surges)
    }

    private func expect(
        _ phase: String, of world: RebalancingWorld, _ note: String = "", at location: SourceLocation = #_sourceLocation
    ) async throws {
        let isReached: Bool = try await world.run(seconds: 900) { $0.status.phase == phase && $0.isClean }
        #expect(isReached, "\(note) \(world.status.phase): \(world.status.message)", sourceLocation: location)
        #expect(world.violations == [], "\(note)", sourceLocation: location)
    }

    @Test("keeps workloads available through faults, and terminates")
    func withFaults() async throws {
        var evictionsDuringFaults = 0
        for seed in Seeds.of(1...12, short: [1]) {
            let workloads = try (0..<8).map {
                try ModelWorkload(
                    "w\($0)", replicas: 1 + $0 % 3, cpu: "1", allowsSurge: $0 < 5, minReadySeconds: $0 % 2 * 4)
            }
            let world = try await RebalancingWorld(seed: seed, nodes: 9, workloads)
            world.rebalance { $0.maxEvictionsPerHour = 1000 }
            world.faultsPermille = 20
            try await world.run(seconds: 150)
            evictionsDuringFaults += world.removals
            world.faultsPermille = 0
            let rests: Bool = try await world.run(seconds: 900) {
                $0.status.phase != "Moving" && $0.status.moves.isEmpty && $0.markedNodes.tainted.isEmpty
            }
            #expect(rests, "seed \(seed), with lasting faults")
            for workload in workloads {
                workload.hasFailingImage = false
                workload.hasFullQuota = false
            }
            try await world.run(seconds: 900) { $0.isFullyAvailable && $0.isClean }
            world.skip(seconds: 25 * 3600)
            try await expect("Balanced", of: world, "seed \(seed)")
        }
        if Seeds.areAll { #expect(evictionsDuringFaults >= 3 * 12) }
    }

    @Test("packs 36 single replicas from twelve nodes onto at most five in five minutes, and none is ever unavailable")
    func singleReplicas() async throws {
        let world = try await world(nodes: 12, workloads: 36)
        #expect(world.nodesInUse == 12)
        world.rebalance { $0.probation = nil }
        try await world.run(seconds: 300) { !$0.isFullyAvailable || $0.status.phase == "Balanced" }
        #expect(world.isFullyAvailable)
        #expect(world.nodesInUse <= 5)
        try await expect("Balanced", of: world)
    }

    @Test("finishes after a crash before or after any write", arguments: [true, false])
    func crashes(surges: Bool) async throws {
        for point in Seeds.points(from: 1) {
            let world = try await world(nodes: 4, workloads: 2, replicas: 2, surges: surges)
            world.crashPoint = point
            world.rebalance()
            try await expect("Balanced", of: world, "point \(point)")
            #expect(world.nodesInUse == 2 && world.removals == 2, "point \(point)")
            if world.points < point { break }
        }
    }

    @Test(
        "removes no pod too many if a scale-down comes before or after any write", arguments: [true, false],
        Seeds.cases([2, 3]))
    func scaleDowns(surges: Bool, replicas: Int) async throws {
        for point in Seeds.points(from: 1) {
            let workloads = try (0..<2).map {
                try ModelWorkload("w\($0)", replicas: replicas, cpu: "1", allowsSurge: surges)
            }
            let world = try await RebalancingWorld(seed: UInt64(point), nodes: 2 * replicas, workloads)
            world.scaleDownPoint = point
            world.hasSlowControllers = true
            world.rebalance()
            try await world.run(seconds: 60) { $0.points >= point }
            try await world.run(seconds: 15)
            #expect(world.violations == [] && world.status.phase != "Paused", "point \(point): \(world.status.message)")
            if world.points < point { break }
        }
    }

    @Test("has a permission for each value of allow")
    func permissions() {
        #expect(PlanOptions.Permission.allCases.map(\.rawValue) == MartletSchedulingV1.PlanOptions.permissions)
    }

    @Test("pauses after one move if no new pod can start, whoever leads", arguments: [true, false])
    func failingImages(surges: Bool) async throws {
        let world = try await world(nodes: 6, workloads: 3, replicas: 2, surges: surges)
        for workload in world.workloads { workload.hasFailingImage = true }
        world.rebalance()
        try await expect("Paused", of: world)
        world.crash()
        // A workload that still lacks a pod keeps rebalancing paused for more than an hour.
        world.skip(seconds: surges ? 3000 : 100_000)
        try await world.run(seconds: 30)
        #expect(world.stored.status.conditions.map(\.reason) == ["ReplacementNotAvailable"])
        #expect(world.removals == (surges ? 0 : 1))
        for workload in world.workloads { workload.hasFailingImage = false }
        world.rebalance()
        try await expect("Balanced", of: world)
        #expect(world.stored.status.conditions.isEmpty)
    }

    @Test("keeps the old pods if replacements restart during their probation", arguments: [true, false])
    func probation(surges: Bool) async throws {
        let world = try await world(nodes: 6, workloads: 3, replicas: 2, surges: surges)
        for workload in world.workloads { workload.crashDelay = .seconds(10) }
        world.rebalance { $0.probation = nil }
        try await expect("Paused", of: world)
        #expect(world.status.message.contains("has restarted"))
        #expect(world.removals == (surges ? 0 : 1))
    }

    @Test("pauses if a replacement fails after its probation")
    func laterFailure() async throws {
        let world = try await world(nodes: 8, workloads: 8)
        for workload in world.workloads { workload.crashDelay = .seconds(8) }
        world.rebalance()
        try await expect("Paused", of: world)
        #expect(world.stored.status.conditions.map(\.reason) == ["ReplacementFailed"])
        #expect(world.removals <= 3)
    }

    @Test("waits for a replacement as long as its Deployment does", arguments: [(1800, 1), (100, 0)])
    func deadline(seconds: Int, removals: Int) async throws {
        let world = try await world(nodes: 2, workloads: 2)
        for workload in world.workloads { workload.changeSpec { $0.progressDeadlineSeconds = seconds } }
        world.rebalance()
        try await world.run(seconds: 30) { $0.status.moves.first?.phase == "Surging" }
        world.skip(seconds: 400)
        try await expect(removals == 0 ? "Paused" : "Balanced", of: world)
        #expect(world.removals == removals)
    }

    @Test("keeps the replacement if the cordoned node fails")
    func failingSource() async throws {
        let world = try await world(nodes: 2, workloads: 1)
        let old: CoreV1.Pod = world.workloads[0].pods[0]
        world.rebalance("Off") { $0.surgeOnCordon = true }
        world.change(node: old.spec.nodeName) { $0.isUnschedulable = true }
        try await world.run(seconds: 30) { $0.workloads[0].pods.count == 2 }
        let new: String = world.workloads[0].pods[1].metadata.name
        world.set(Taint("node.kubernetes.io/not-ready", "", .noSchedule), true, on: old.spec.nodeName)
        try await expect("Off", of: world)
        #expect(world.workloads[0].pods.map(\.metadata.name) == [new])
    }

    @Test("forgets a surge of an older member, whose extra pod the ReplicaSet deletes")
    func surgeOfOlderMember() {
        var message = MartletSchedulingV1.PodMove(move)
        message.phase = "Surging"
        message.startTime = .zero
        message.controllerUID = "web"
        #expect(RunningMove(message, now: .zero) == nil)
        var surging: PodMove = move
        surging.surges = true
        #expect(RunningMove(move: surging, owner: "web", startedAt: .zero).message.controllerUID.isEmpty)
    }

    @Test("evicts nothing from a node if a webhook denies one of its evictions, and does not insist")
    func deniedEviction() async throws {
        let world = try await world(nodes: 2, workloads: 6)
        let byNode = Dictionary(grouping: world.workloads) { $0.pods[0].spec.nodeName }
        world.denied = Set(byNode.values.compactMap { $0.last?.name })
        world.rebalance()
        try await world.run(seconds: 120)
        #expect(world.removals == 0 && world.denials == 2)
        #expect(world.status.phase == "Waiting" && world.status.message.contains("cannot be evicted"))
    }

    @Test("undoes a surge and its taint when it is switched off while no leader runs")
    func switchedOff() async throws {
        let world = try await world(nodes: 2, workloads: 2)
        world.rebalance()
        try await world.run(seconds: 60) { $0.status.moves.first?.replacement.isEmpty == false }
        #expect(world.markedNodes.tainted.count == 1)
        world.crash()
        world.rebalance("Off")
        try await expect("Off", of: world)
        #expect(world.workloads.flatMap(\.pods).map(\.metadata.name) == ["w0-1", "w1-1"])
    }

    @Test("runs only the reviewed moves")
    func reviewedPlan() async throws {
        let world = try await world(nodes: 4, workloads: 8)
        world.rebalance("Plan")
        try await world.run(seconds: 60) { $0.status.phase == "Planned" }
        let moves = Array(world.status.moves.prefix(3))
        world.rebalance { $0.plan = MartletSchedulingV1.ReviewedPlan { $0.moves = moves } }
        try await expect("Completed", of: world)
        world.crash()
        try await world.run(seconds: 30)
        #expect(world.removals == 3 && world.status.completedMoves == 3)
        let targets = world.workloads.flatMap(\.pods).compactMap { pod in
            pod.metadata.annotation(MoveAnnotation.replaces).map { [$0, pod.spec.nodeName] }
        }
        #expect(Set(targets) == Set(moves.map { [$0.uid, $0.to] }))
    }

    @Test(
        "begins moves only in a window",
        arguments: [("0 1 * * *", 1), ("0 22 * * *", 1), ("0 21 * * *", 0), ("0 2 * * *", 0), ("nightly", 0)])
    func windows(schedule: String, evictions: Int) async throws {
        // It is shortly after 01:00.
        let world = try await world(nodes: 2, workloads: 2)
        var window = MartletSchedulingV1.RebalanceWindow()
        window.schedule = schedule
        window.duration = "4h"
        world.rebalance { $0.windows = [window] }
        try await world.run(seconds: 60)
        #expect(world.removals == evictions)
        #expect(world.status.message.contains("window") == (evictions == 0))
    }

    @Test("moves pods off a cordoned node only if the policy says so", arguments: [true, false])
    func cordon(isWanted: Bool) async throws {
        let world = try await world(nodes: 2, workloads: 4)
        world.rebalance("Off") { $0.surgeOnCordon = isWanted }
        world.change(node: "n0") { $0.isUnschedulable = true }
        try await world.run(seconds: 60) { !$0.isFullyAvailable }
        #expect(world.isFullyAvailable && world.isClean)
        #expect(world.nodesInUse == (isWanted ? 1 : 2))
    }

    @Test("begins no more moves in an hour than the limit allows, whoever leads")
    func hourlyLimit() async throws {
        let world = try await world(nodes: 6, workloads: 6)
        world.rebalance { $0.maxEvictionsPerHour = 2 }
        for expected in [2, 2, 2, 4] {
            try await world.run(seconds: 60)
            #expect(world.removals == expected)
            world.crash()
            world.skip(seconds: 1200)
        }
    }

    @Test("makes no plan until the strategy that the policy names is active", arguments: ["spread", "bin-packing"])
    func waitsForTheStrategy(active: String) {
        var policy = MartletSchedulingV1.SchedulingPolicy()
        policy.spec.rebalance = MartletSchedulingV1.RebalanceSpec { $0.mode = "Apply" }
        policy.spec.strategy = "bin-packing"
        policy.status.active = MartletSchedulingV1.ActiveStrategy { $0.id = active }
        var progress = RebalanceProgress()
        progress.follow(RebalanceRequest(policy), owners: [:], now: .zero)
        let isDue: Bool = progress.duePlan(changes: 0, now: .zero) != nil
        #expect(isDue == (active == "bin-packing"))
    }

    private let move = PodMove(pod: PodName("default", "web-1"), uid: "web-1", from: "a", to: "b")

    private var begun: RebalanceProgress {
        var progress = RebalanceProgress()
        _ = progress.begin([(move, .possible(owner: "web", surges: false))], now: .zero)
        return progress
    }

    @Test("does not count an eviction that a budget rejects, and tries again")
    func rejectedByBudget() {
        var progress: RebalanceProgress = begun
        let cause = APIError.Cause(reason: "DisruptionBudget", message: "")
        let outcomes = progress.fail(
            move, with: .tooManyRequests("", retryAfterSeconds: 0, causes: [cause]), now: .zero)
        #expect(outcomes.isEmpty && progress.status.evictionsLastHour == 0)
        #expect(progress.consolidation.planned == [move])
    }

    @Test(
        "pauses if a replacement is late or on another node",
        arguments: [
            (MoveState.awaitsReplacement, 450, ""), (.awaitsReplacement, 451, "ReplacementNotAvailable"),
            (.restarted, 1, "ReplacementNotAvailable"),
            (.complete(replacement: "web-2", node: "c", isSourceFree: true), 1, "WrongNode"),
        ])
    func failure(state: MoveState, seconds: Int, reason: String) {
        var progress: RebalanceProgress = begun
        _ = progress.observe([move.uid: state], now: .zero + .seconds(seconds))
        #expect((progress.failures.pause?.reason ?? "") == reason)
        #expect(progress.consolidation.freedNodes == 0)
    }
}
