import APIClient
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import SeededRandomness
import Testing
import Wire

@Suite("martlet drain and martlet rebalance")
struct CommandTests {
    enum Use: CaseIterable {
        case rebalance
        case drain
        case drainWithoutNodeNames

        var nodes: [String] { self == .rebalance ? [] : ["n0"] }
    }

    @Test("end the moves of a run that was killed before or after any write", arguments: Use.allCases, [false, true])
    func killed(use: Use, rollsOut: Bool) async throws {
        let nodes = use.nodes
        for seed in Seeds.of(1...3) {
            for point in Seeds.points(from: 1) {
                let world = try await RebalancingWorld.even(seed: 100 * seed + UInt64(point), nodes: 2, workloads: 4)
                world.forbidsNodeNames = use == .drainWithoutNodeNames
                world.crashPoint = point
                world.startCommand(draining: nodes)
                try await world.run(seconds: 300) {
                    !$0.isFullyAvailable || $0.commands.allSatisfy { $0.result != nil }
                }
                guard world.points >= point else { break }
                if rollsOut {
                    for workload in world.workloads {
                        workload.changeSpec { $0.template.metadata.annotations["restarted"] = "1" }
                    }
                }
                try await world.run(seconds: 1 + point % 3 * 8) { !$0.isFullyAvailable }
                if rollsOut {
                    try await world.run(seconds: 60) {
                        !$0.isFullyAvailable || $0.workloads.allSatisfy { $0.sets.count == 1 }
                    }
                }
                let next: ModelCommand = world.startCommand(draining: nodes)
                let note = "seed \(seed), point \(point)"
                try await finish(world, note)
                #expect(next.hasSucceeded && world.nodesInUse == 1, "\(note): \(next.output)")
            }
        }
    }

    @Test("leave nothing behind when they are interrupted in any second", arguments: Use.allCases)
    func interrupted(use: Use) async throws {
        for seconds in Seeds.points(from: 1) {
            let world = try await RebalancingWorld.even(seed: UInt64(seconds), nodes: 2, workloads: 4)
            world.forbidsNodeNames = use == .drainWithoutNodeNames
            let command: ModelCommand = world.startCommand(draining: use.nodes)
            if try await world.run(seconds: seconds, until: { _ in command.result != nil }) { break }
            command.isInterrupted = true
            try await finish(world, "after \(seconds) s")
            #expect(command.hasSucceeded || command.result?.failure == "the command was interrupted")
        }
    }

    @Test("do not collide if two run at once", arguments: Use.allCases, [0, 2, 4])
    func twoRuns(use: Use, seconds: Int) async throws {
        let nodes = use.nodes
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 6)
        world.forbidsNodeNames = use == .drainWithoutNodeNames
        world.startCommand(draining: nodes)
        try await world.run(seconds: seconds)
        world.startCommand(draining: nodes)
        try await finish(world)
        #expect(world.commands.allSatisfy { $0.hasSucceeded })
        #expect(world.removals == (nodes.isEmpty ? 4 : 2))
    }

    @Test("leave the move of an active run to that run and its probation", arguments: [false, true])
    func shorterProbation(isInterrupted: Bool) async throws {
        let world = try await RebalancingWorld.even(nodes: 2, workloads: 1)
        let nodes: [String] = [world.workloads[0].pods[0].spec.nodeName]
        world.startCommand(draining: nodes, probation: 60)
        try await world.run(seconds: 5)
        let extra: [String] = world.workloads[0].pods.map(\.metadata.uid)
        let second: ModelCommand = world.startCommand(draining: nodes, probation: 1)
        try await world.run(seconds: 20)
        second.isInterrupted = isInterrupted
        try await world.run(seconds: 30)
        #expect(extra.count == 2 && world.workloads[0].pods.map(\.metadata.uid) == extra && world.removals == 0)
        try await finish(world)
        #expect(world.commands[0].hasSucceeded && second.hasSucceeded != isInterrupted && world.removals == 1)
    }

    @Test("keep the probation after an eviction by another run", arguments: [0, 1, 3, 10], [false, true])
    func foreignEviction(seconds: Int, isKilled: Bool) async throws {
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 1, replicas: 3, surges: false)
        let old: Set<String> = Set(world.workloads[0].pods.map(\.metadata.uid))
        var removedAt: [Timestamp] = []
        func note(_ world: RebalancingWorld) -> Bool {
            let left: Int = world.workloads[0].pods.count {
                old.contains($0.metadata.uid) && !$0.metadata.isBeingDeleted
            }
            while removedAt.count < old.count - left { removedAt.append(world.now) }
            return removedAt.count == 2
        }
        world.startCommand(draining: ["n0"], probation: 40)
        try await world.run(seconds: seconds, until: note)
        if isKilled { world.crash() }
        try await world.run(seconds: isKilled ? 1 : 0, until: note)
        let second: ModelCommand = world.startCommand(draining: ["n0", "n1"], probation: 40)
        try #require(try await world.run(seconds: 300, until: note))
        #expect(removedAt[1] - removedAt[0] >= .seconds(40))
        try await world.run(seconds: 300) { _ in second.result != nil }
        #expect(second.hasSucceeded && world.violations == [])
    }

    @Test("drain a node beside the policy that does the same")
    func besideThePolicy() async throws {
        let world = try await RebalancingWorld.even(nodes: 2, workloads: 4)
        world.rebalance("Off") { $0.surgeOnCordon = true }
        let command: ModelCommand = world.startCommand(draining: ["n0"])
        try await finish(world)
        #expect(command.hasSucceeded && world.removals == 2)
    }

    @Test("evict the pods that cannot surge one at a time for each workload", arguments: [["n0"], []])
    func evictions(nodes: [String]) async throws {
        let world = try await RebalancingWorld.even(
            nodes: nodes.isEmpty ? 3 : 2, workloads: 1, replicas: 4, surges: false)
        let command: ModelCommand = world.startCommand(draining: nodes)
        try await world.run(seconds: 300) {
            command.result != nil || $0.workloads[0].availablePods(now: $0.now).count < 3
        }
        #expect(command.hasSucceeded && world.violations == [] && world.markedNodes.taintedByCommand.isEmpty)
        #expect(world.nodesInUse == (nodes.isEmpty ? 2 : 1))
    }

    @Test("evict no further pod of a workload while an earlier drain's replacement starts", arguments: 1...6)
    func repeatedEvictions(seconds: Int) async throws {
        let world = try await RebalancingWorld.even(nodes: 2, workloads: 1, replicas: 6, surges: false)
        let first: ModelCommand = world.startCommand(draining: ["n0"])
        try await world.run(seconds: seconds)
        first.isInterrupted = true
        let second: ModelCommand = world.startCommand(draining: ["n0"])
        try await world.run(seconds: 300) {
            second.result != nil || $0.workloads[0].availablePods(now: $0.now).count < 5
        }
        #expect(second.hasSucceeded && world.nodesInUse == 1)
    }

    @Test("overlap the moves of unrelated workloads")
    func overlap() async throws {
        let world = try await RebalancingWorld.even(nodes: 40, workloads: 80)
        let command = world.startCommand(probation: 30)
        try await world.run(seconds: 250) { _ in command.result != nil }
        #expect(command.hasSucceeded && world.removals > 60 && world.violations == [])
    }

    @Test("restore the deletion cost of a pod that stays", arguments: [nil, "7"] as [String?])
    func deletionCost(own: String?) throws {
        let key = "controller.kubernetes.io/pod-deletion-cost"
        let move = PodMove(pod: PodName("default", "web-1"), uid: "1", from: "a", to: "b")
        let record = SurgeRecord(move: move, replacement: "web-2", setName: "web", setUID: "web", mover: .command)
        var pod = CoreV1.Pod()
        pod.metadata.annotations[key] = own
        for isMarked in [true, true, false] {
            var issues: [String] = []
            let body: [UInt8] = (isMarked ? record.marking(pod) : SurgeRecord.unmarking(pod)).body
            pod = CoreV1.Pod(unchecked: try ObjectPatch(.merge, body, issues: &issues).apply(to: pod.tree).object)
            #expect(pod.metadata.annotation(key) == (isMarked ? "-2147483648" : own))
        }
        #expect(pod.metadata.labels.isEmpty && pod.metadata.annotations.count == (own == nil ? 0 : 1))
    }
}
