import APIClient
import APIErrors
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import SeededRandomness
import Testing
import Wire

@Suite("The policy")
struct PolicyTests {
    private func balance(_ world: RebalancingWorld, seconds: Int = 300) async throws -> Bool {
        try await world.run(seconds: seconds) { $0.status.phase == "Balanced" && $0.isClean }
    }

    @Test("keeps workloads available through faults, and terminates")
    func withFaults() async throws {
        for seed in Seeds.of(1...20) {
            let world: RebalancingWorld = try await .even(
                seed: seed, nodes: 5, workloads: 6, replicas: 2, surges: seed % 2 == 0)
            world.rebalance()
            world.faultsPermille = 10
            try await world.run(seconds: 120)
            world.endFaults()
            try await world.run(seconds: 60)
            world.rebalance { $0.maxEvictionsPerHour = 1000 }
            try await world.run(seconds: 2)
            let isBalanced: Bool = try await balance(world, seconds: 900)
            #expect(isBalanced, "seed \(seed): \(world.status.message)")
            #expect(world.violations == [], "seed \(seed)")
        }
    }

    @Test("packs 36 single replicas from twelve nodes onto at most five in five minutes, and none is ever unavailable")
    func singleReplicas() async throws {
        let world: RebalancingWorld = try await .even(nodes: 12, workloads: 36)
        world.rebalance()
        #expect(try await balance(world))
        #expect(world.nodesInUse <= 5 && world.outages == [] && world.violations == [])
        #expect(world.status.freedNodes == 12 - world.nodesInUse && world.status.evictions == world.evictions)
    }

    @Test("keeps room for the loss of a node by default, as the command does")
    func defaults() async throws {
        let world: RebalancingWorld = try await .even(nodes: 4, workloads: 4)
        world.rebalance { $0.options = nil }
        #expect(try await balance(world))
        #expect(world.nodesInUse == 2 && world.status.nodeLoss?.survives == true)
    }

    @Test("finishes after a crash before or after any write", arguments: [true, false])
    func crashes(surges: Bool) async throws {
        for point in Seeds.points(from: 1) {
            let world: RebalancingWorld = try await .even(nodes: 3, workloads: 1, replicas: 3, surges: surges)
            let crashPoint: Int = world.points + point
            world.crashPoint = crashPoint
            world.rebalance()
            try await world.run(seconds: 300) { $0.nodesInUse == 2 && $0.status.phase == "Balanced" && $0.isClean }
            #expect(world.nodesInUse == 2 && world.isClean && world.violations == [], "point \(point)")
            if world.points < crashPoint { return }
        }
    }

    @Test("keeps its nodes closed for the replacement of a pod that an earlier leader has evicted")
    func inheritedEviction() async throws {
        let world: RebalancingWorld = try await .even(nodes: 3, workloads: 1, replicas: 3, surges: false)
        world.rebalance()
        #expect(try await world.run(seconds: 30) { $0.evictions == 1 })
        world.crash()
        try await world.run(seconds: 4)
        #expect(!world.markedNodes.tainted.isEmpty && world.status.moves.count == 1)
        #expect(try await balance(world))
        #expect(world.evictions == 1 && world.status.freedNodes == 1)
    }

    @Test("loses no last pod if a scale-down comes before or after any write", arguments: [true, false])
    func scaleDowns(surges: Bool) async throws {
        for point in Seeds.points(from: 1) {
            let world = try RebalancingWorld(nodes: 3)
            try await world.add(ModelWorkload("web", allowsSurge: surges), on: ["n0", "n1"])
            try await world.add(ModelWorkload("base", cpu: "7"), on: ["n2"])
            let scaleDownPoint: Int = world.points + point
            world.scaleDownPoint = scaleDownPoint
            world.rebalance()
            try await world.run(seconds: 60)
            #expect(world.outages == [] && world.violations == [], "point \(point)")
            if world.points < scaleDownPoint { return }
        }
    }

    @Test("has a permission for each value of allow")
    func permissions() {
        #expect(PlanOptions.Permission.allCases.map(\.rawValue) == MartletSchedulingV1.PlanOptions.permissions)
    }

    @Test("pauses after one move if no new pod can start, whoever leads", arguments: [true, false])
    func failingImages(surges: Bool) async throws {
        let world: RebalancingWorld = try await .even(nodes: 4, workloads: 4, replicas: 2, surges: surges)
        for workload in world.workloads { workload.hasFailingImage = true }
        world.rebalance()
        #expect(try await world.run(seconds: 100) { $0.status.phase == "Paused" })
        world.crash()
        try await world.run(seconds: 100)
        #expect(
            world.status.message.contains("ImagePullBackOff") && world.isClean && world.evictions == (surges ? 0 : 1))
    }

    @Test("pauses if a replacement restarts, and keeps the old pod if that is during the probation", arguments: [1, 8])
    func restarts(seconds: Int) async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 2)
        for workload in world.workloads { workload.crashDelay = .seconds(seconds) }
        world.rebalance()
        #expect(try await world.run(seconds: 100) { $0.status.phase == "Paused" && $0.isClean })
        let reason: String? = world.stored.status.conditions.first?.reason
        #expect(reason == (seconds == 1 ? "ReplacementNotAvailable" : "ReplacementFailed"))
        #expect(world.evictions == (seconds == 1 ? 0 : 1))
    }

    @Test("waits for a replacement as long as its Deployment does", arguments: [(1800, 1), (100, 0)])
    func deadline(seconds: Int, evictions: Int) async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 2)
        for workload in world.workloads { workload.changeSpec { $0.progressDeadlineSeconds = seconds } }
        world.startPermille = 0
        try await world.run(seconds: 3)
        world.rebalance()
        try await world.run(seconds: 700)
        world.startPermille = 1000
        try await world.run(seconds: 20)
        #expect(world.evictions == evictions && world.isClean)
    }

    @Test("evicts nothing from a node if a webhook denies one of its evictions")
    func deniedEviction() async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 4)
        for node in ["n0", "n1"] { world.workloads.last { $0.nodes == [node] }?.refusal = 403 }
        world.rebalance()
        try await world.run(seconds: 60)
        #expect(world.evictions == 0 && world.status.phase == "Waiting" && world.isClean)
    }

    @Test("undoes a surge and its taint when it is switched off", arguments: [false, true])
    func switchedOff(hasLeader: Bool) async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 2)
        world.rebalance { $0.probation = "1h" }
        try await world.run(seconds: 10)
        #expect(!world.isClean)
        if !hasLeader { world.crash() }
        world.rebalance("Off")
        #expect(try await world.run(seconds: 30) { $0.isClean && $0.status.moves.isEmpty })
        #expect(world.evictions == 0 && world.outages == [])
    }

    @Test("runs only the reviewed moves")
    func reviewedPlan() async throws {
        let world: RebalancingWorld = try await .even(nodes: 4, workloads: 4)
        world.rebalance("Plan")
        try await world.run(seconds: 2)
        let move = try #require(world.status.moves.first)
        world.rebalance { $0.plan = MartletSchedulingV1.ReviewedPlan { $0.moves = [move] } }
        #expect(try await world.run(seconds: 100) { $0.status.phase == "Completed" })
        #expect(world.evictions == 1 && world.status.freedNodes == 1)
    }

    @Test("begins moves only in a window", arguments: [("* * * * *", 1), ("0 0 30 6 *", 0)])
    func windows(schedule: String, evictions: Int) async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 2)
        let window = MartletSchedulingV1.RebalanceWindow {
            $0.schedule = schedule
            $0.duration = "1h"
        }
        world.rebalance { $0.windows = [window] }
        try await world.run(seconds: 60)
        #expect(world.evictions == evictions)
    }

    @Test(
        "moves pods off a cordoned node only if the policy says so, also beside a drain", arguments: [true, false],
        [true, false])
    func cordon(isWanted: Bool, drains: Bool) async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 4)
        world.rebalance("Off") { $0.surgeOnCordon = isWanted }
        if drains { world.drain("n0") } else { world.change(node: "n0") { $0.spec.unschedulable = true } }
        try await world.run(seconds: 60)
        #expect(world.nodesInUse == (isWanted || drains ? 1 : 2) && world.isClean && world.outages == [])
    }

    @Test("begins no more moves in an hour than the limit allows, whoever leads")
    func hourlyLimit() async throws {
        let world: RebalancingWorld = try await .even(nodes: 6, workloads: 6)
        world.rebalance { $0.maxEvictionsPerHour = 2 }
        for _ in 0..<3 {
            try await world.run(seconds: 60)
            world.crash()
        }
        #expect(world.evictions == 2 && world.status.message.contains("maxEvictionsPerHour leaves 0 moves"))
    }

    @Test("makes no plan until the strategy that the policy names is active", arguments: ["spread", "bin-packing"])
    func waitsForTheStrategy(active: String) {
        var policy = MartletSchedulingV1.SchedulingPolicy()
        policy.spec.strategy = "bin-packing"
        policy.spec.rebalance = MartletSchedulingV1.RebalanceSpec { $0.mode = "Apply" }
        policy.status.active = MartletSchedulingV1.ActiveStrategy { $0.id = active }
        var progress = RebalanceProgress(nil)
        _ = progress.follow(RebalanceRequest(policy), owners: [:], now: .zero)
        #expect((progress.duePlan(changes: 0, now: .zero) != nil) == (active == "bin-packing"))
    }
}

@Suite("martlet rebalance")
struct RebalanceTests {
    @Test("frees the nodes of its plan, and lists those that were empty before", arguments: [true, false])
    func frees(surges: Bool) async throws {
        let world: RebalancingWorld = try await .even(nodes: 4, workloads: 4, replicas: 2, surges: surges)
        try world.addNode("spare")
        let command: ModelCommand = world.start { $0.cordonsFreedNodes = true }
        try await world.finish()
        let expected: Set<String> = Set(command.plan?.plan.freedNodes ?? []).union(["spare"])
        #expect(command.hasSucceeded && expected.count == 3 && Set(command.result?.freedNodes ?? []) == expected)
        #expect(world.markedNodes.leaving == expected && world.outages == [])
    }

    @Test("returns a pod whose replacement the scheduler cannot place, and opens its node again")
    func unschedulable() async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 2)
        let before: [[String]] = world.workloads.map { $0.pods.map(\.metadata.uid) }
        let command: ModelCommand = world.start()
        try await world.run(seconds: 1)
        world.set(taint: "reserved", true, on: try #require(command.plan?.pods.first?.to))
        try await world.finish()
        #expect(!command.hasSucceeded && command.hasSaid("has no node") && command.result?.freedNodes == [])
        #expect(world.workloads.map { $0.activePods.map(\.metadata.uid) } == before)
    }

    @Test("does not succeed if the scheduler puts all replicas into one zone", arguments: [true, false])
    func lostZone(surges: Bool) async throws {
        let world = try RebalancingWorld(nodes: 4, zones: 2)
        let web = try await world.add(ModelWorkload("web", allowsSurge: surges), on: ["n0", "n1"])
        for node in ["n2", "n3"] { try await world.add(ModelWorkload("on-\(node)", allowsSurge: false), on: [node]) }
        let command: ModelCommand = world.start { $0.plan.maxEvictions = 1 }
        try await world.run(seconds: 1)
        let move: MoveReport.Pod = try #require(command.plan?.pods.first)
        for node in [move.to, move.from == "n0" ? "n1" : "n0"] { world.set(taint: "reserved", true, on: node) }
        try await world.finish()
        #expect(!command.hasSucceeded && command.hasSaid("on one node or in one zone"))
        #expect((web.nodes == ["n0", "n1"]) == surges)
    }

    @Test("repeats a surge without the node that has broken a rule, and opens that node again")
    func retry() async throws {
        let world = try RebalancingWorld(nodes: 4, zones: 2)
        let web = try await world.add(ModelWorkload("web"), on: ["n0", "n1"])
        for node in ["n2", "n3"] { try await world.add(ModelWorkload("on-\(node)", allowsSurge: false), on: [node]) }
        let command: ModelCommand = world.start { $0.plan.maxEvictions = 1 }
        try await world.run(seconds: 1)
        let move: MoveReport.Pod = try #require(command.plan?.pods.first)
        let (sibling, wrong) = move.from == "n0" ? ("n1", "n3") : ("n0", "n2")
        for node in [move.to, sibling] { world.set(taint: "reserved", true, on: node) }
        #expect(try await world.run(seconds: 30) { $0.markedNodes.taintedByCommand[wrong] != nil })
        world.set(taint: "reserved", false, on: move.to)
        #expect(try await world.run(seconds: 30) { $0.markedNodes.taintedByCommand[wrong] == nil } && !command.isOver)
        try await world.finish()
        #expect(command.hasSucceeded && web.nodes == [sibling, move.to] && world.outages == [])
    }

    @Test("frees its node although the scheduler prefers every node of the sibling's zone")
    func manyWrongNodes() async throws {
        let world = try RebalancingWorld(nodes: 1)
        for number in 1...8 { try world.addNode("n\(number)", zone: "z1") }
        try world.addNode("n9")
        let web = try await world.add(ModelWorkload("web"), on: ["n0", "n1"])
        for number in 1...9 {
            try await world.add(ModelWorkload("on-\(number)", allowsSurge: false), on: ["n\(number)"])
        }
        let command: ModelCommand = world.start { $0.plan.maxEvictions = 1 }
        try await world.run(seconds: 1)
        for node in ["n1", "n9"] { world.set(taint: "reserved", true, on: node) }
        let wrong: [String] = (2...8).map { "n\($0)" }
        #expect(
            try await world.run(seconds: 120) { world in
                wrong.allSatisfy { world.markedNodes.taintedByCommand[$0] != nil }
            })
        world.set(taint: "reserved", false, on: "n9")
        try await world.finish()
        #expect(command.hasSucceeded && web.nodes == ["n1", "n9"] && world.outages == [])
    }

    @Test("never taints a node outside its selector, even if a replacement gets it")
    func excluded() async throws {
        let world = try RebalancingWorld(nodes: 2)
        try world.addNode("n2", zone: "z1")
        let web = try await world.add(ModelWorkload("web"), on: ["n0"])
        for node in ["n1", "n2"] { try await world.add(ModelWorkload("on-\(node)", allowsSurge: false), on: [node]) }
        let pool = MetaV1.LabelSelector { $0.matchLabels = ["topology.kubernetes.io/zone": "z0"] }
        let options = MartletSchedulingV1.PlanOptions { $0.nodeSelector = pool }
        let command: ModelCommand = world.start { $0.plan.options = options }
        try await world.run(seconds: 1)
        world.set(taint: "reserved", true, on: try #require(command.plan?.pods.first).to)
        #expect(try await world.run(seconds: 60) { _ in web.nodes.contains("n2") })
        #expect(try await !world.run(seconds: 60) { $0.markedNodes.taintedByCommand["n2"] != nil })
        try await world.finish()
        #expect(command.isOver && !command.hasSucceeded && web.nodes == ["n0"] && world.outages == [])
    }

    @Test("keeps replicas together that were together before its first move")
    func crowded() async throws {
        let world = try RebalancingWorld(nodes: 2)
        let web = try await world.add(ModelWorkload("web", cpu: "100m"), on: ["n0", "n0"])
        try await world.add(ModelWorkload("pinned", allowsSurge: false), on: ["n1"])
        let command: ModelCommand = world.start { $0.plan.options?.surviveNodeLoss = false }
        try await world.finish()
        #expect(command.hasSucceeded && web.nodes == ["n1", "n1"])
    }

    @Test("neither lists nor cordons a node that the replacement of an evicted pod needs")
    func needed() async throws {
        let world: RebalancingWorld = try await .even(nodes: 3, workloads: 1, replicas: 3, surges: false)
        let command: ModelCommand = world.start { $0.cordonsFreedNodes = true }
        try await world.run(seconds: 1)
        let source: String = try #require(command.plan?.pods.first?.from)
        for node in ["n0", "n1", "n2"] where node != source { world.set(taint: "reserved", true, on: node) }
        try await world.finish()
        #expect(!command.hasSucceeded && command.result?.freedNodes == [])
        #expect(try await world.run(seconds: 60) { $0.isFullyAvailable })
    }

    @Test("is ended by the next run after a kill before or after any write")
    func killed() async throws {
        for point in Seeds.points(from: 1) {
            let world: RebalancingWorld = try await .even(nodes: 3, workloads: 3)
            world.crashPoint = world.points + point
            let first: ModelCommand = world.start()
            try await world.run(seconds: 100) { _ in first.isOver }
            if first.hasSucceeded { return }
            try await world.run(seconds: 5)
            world.start()
            try await world.finish("point \(point)")
            #expect(world.outages == [], "point \(point)")
        }
    }

    @Test("keeps its taints while it runs, and loses them to the scheduler after a kill")
    func taints() async throws {
        let world: RebalancingWorld = try await .even(nodes: 3, workloads: 3)
        let command: ModelCommand = world.start(probation: 500)
        try await world.run(seconds: 1)
        let closed: Set<String> = Set(world.markedNodes.taintedByCommand.keys)
        try await world.run(seconds: 100) { Set($0.markedNodes.taintedByCommand.keys) != closed }
        #expect(!closed.isEmpty && Set(world.markedNodes.taintedByCommand.keys) == closed)
        #expect(world.markedNodes.taintedByCommand.values.count(where: \.isEmpty) == closed.count - 1)
        command.isKilled = true
        #expect(try await world.run(seconds: 35) { $0.markedNodes.taintedByCommand.isEmpty })
    }

    @Test("keeps a move that balances only if it has helped", arguments: [true, false])
    func balances(helps: Bool) async throws {
        let world = try RebalancingWorld(nodes: 4, zones: 2)
        let web = try await world.add(ModelWorkload("web"), on: ["n0", "n2"])
        let command: ModelCommand = world.start { $0.plan.options?.balance = true }
        try await world.run(seconds: 1)
        for node in helps ? [] : ["n1", "n3"] { world.set(taint: "reserved", true, on: node) }
        try await world.finish()
        #expect(command.hasSucceeded == helps && command.hasSaid("does not help") != helps)
        #expect((web.nodes == ["n0", "n2"]) != helps && world.evictions == (helps ? 1 : 0))
    }

    @Test("separates replicas among the nodes in use, although the scheduler prefers an empty one")
    func separates() async throws {
        let world = try RebalancingWorld(nodes: 4)
        let web = try await world.add(ModelWorkload("web"), on: ["n0", "n0", "n1"])
        try await world.add(ModelWorkload("other", cpu: "4"), on: ["n2"])
        let command: ModelCommand = world.start { $0.plan.options?.balance = true }
        try await world.finish()
        #expect(command.hasSucceeded && web.nodes == ["n0", "n1", "n2"])
    }

    @Test("evicts a pod that cannot surge to balance, and stops if that has not helped", arguments: [true, false])
    func balancesByEviction(helps: Bool) async throws {
        let world = try RebalancingWorld(nodes: 3)
        let web = try await world.add(ModelWorkload("web", allowsSurge: false), on: ["n0", "n0", "n0"])
        let command: ModelCommand = world.start { $0.plan.options?.balance = true }
        try await world.run(seconds: 1)
        for node in helps ? [] : ["n1", "n2"] { world.set(taint: "reserved", true, on: node) }
        try await world.finish()
        #expect(command.hasSucceeded == helps && command.hasSaid("does not help") != helps)
        #expect(web.nodes == (helps ? ["n0", "n1", "n2"] : ["n0", "n0", "n0"]) && world.evictions == (helps ? 2 : 1))
    }

    @Test("moves pods to the cheaper empty node of its plan, and to no other")
    func prices() async throws {
        let world = try RebalancingWorld(nodes: 4)
        let web = try await world.add(ModelWorkload("web"), on: ["n0"])
        for (node, price) in [("n0", "9"), ("n1", "8"), ("n2", "1"), ("n3", "8")] {
            world.change(node: node) { $0.metadata.labels["price"] = price }
        }
        world.pricing.label = "price"
        let command: ModelCommand = world.start()
        try await world.finish()
        #expect(web.nodes == ["n2"] && command.result?.freedNodes == ["n0", "n1", "n3"])
    }
}
