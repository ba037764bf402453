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
    /// Runs until the commands have ended and nothing of them is left. No workload may lack a pod meanwhile.
    private func finish(_ world: RebalancingWorld, _ note: String = "", at location: SourceLocation = #_sourceLocation)
        async throws
    {
        try await world.run(seconds: 300) {
            !$0.isFullyAvailable || $0.commands.allSatisfy { $0.result != nil } && $0.isClean
        }
        #expect(world.isFullyAvailable && world.violations == [], "\(note)", sourceLocation: location)
        #expect(world.isClean && world.commands.allSatisfy { $0.result != nil }, "\(note)", sourceLocation: location)
    }

    @Test("end the moves of a run that was killed before or after any write", arguments: [["n0"], []], [false, true])
    func killed(nodes: [String], rollsOut: Bool) async throws {
        for seed in 1...max(1, RebalancingTests.seeds / 4) {
            for point in Seeds.points(from: 1) {
                let world = try await RebalancingWorld.even(seed: 100 * seed + UInt64(point), nodes: 2, workloads: 4)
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
                #expect(next.hasSucceeded && world.nodesInUse == 1, "\(note)")
            }
        }
    }

    @Test("leave nothing behind when they are interrupted in any second", arguments: [["n0"], []])
    func interrupted(nodes: [String]) async throws {
        for seconds in Seeds.points(from: 1) {
            let world = try await RebalancingWorld.even(seed: UInt64(seconds), nodes: 2, workloads: 4)
            let command: ModelCommand = world.startCommand(draining: nodes)
            if try await world.run(seconds: seconds, until: { _ in command.result != nil }) { break }
            command.isInterrupted = true
            try await finish(world, "after \(seconds) s")
            #expect(command.result?.failure == "the command was interrupted")
        }
    }

    @Test("do not collide if two run at once", arguments: [["n0"], []], [0, 2, 4])
    func twoRuns(nodes: [String], seconds: Int) async throws {
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 6)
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
            let left: Int = world.workloads[0].pods.count { old.contains($0.metadata.uid) && !$0.isTerminating }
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

    @Test("evict pods that fit nowhere one at a time, down to the last one")
    func withoutRoom() async throws {
        let world = try await RebalancingWorld.even(nodes: 1, workloads: 1, replicas: 4)
        let command: ModelCommand = world.startCommand(draining: ["n0"])
        var times: [Timestamp] = []
        try await world.run(seconds: 300) {
            while times.count < $0.evictions { times.append($0.now) }
            return command.result != nil
        }
        #expect(times.count == 3 && zip(times, times.dropFirst()).allSatisfy { $1 - $0 >= .seconds(10) })
        #expect(command.result?.pods.count { !$0.hasLeft } == 1)
    }

    @Test(
        "keep the majority of a quorum, unless the plan has listed its downtime",
        arguments: [(1, 1), (2, 1), (3, 2), (4, 3), (5, 3)])
    func quorum(replicas: Int, readyMin: Int) {
        let workload = UnplacedWorkload(servingAtFirst: replicas)
        #expect(workload.readyMin(replicas: replicas, needsMajority: true, mayGoDown: false, now: .zero) == readyMin)
        #expect(workload.readyMin(replicas: replicas, needsMajority: true, mayGoDown: true, now: .zero) == 0)
    }

    @Test("drain a workload that stays incomplete")
    func incomplete() async throws {
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 1, replicas: 6)
        let workload: ModelWorkload = world.workloads[0]
        workload.hasFailingImage = true
        workload.changeSpec { $0.replicas = 7 }
        try await world.run(seconds: 5)
        let command: ModelCommand = world.startCommand(draining: ["n1"])
        try await world.run(seconds: 300) { _ in command.result != nil }
        #expect(command.hasSucceeded && workload.availablePods(now: world.now).count == 4)
    }

    @Test("keep a pod whose replacement is created without its sidecar")
    func lostSidecar() async throws {
        let world = try await RebalancingWorld.even(nodes: 2, workloads: 1)
        let old: CoreV1.Pod = world.workloads[0].pods[0]
        world.workloads[0].change(pod: old.metadata.name) {
            $0.spec.containers.append(CoreV1.Container { $0.name = "proxy" })
        }
        let command: ModelCommand = world.startCommand(draining: [old.spec.nodeName])
        try await finish(world)
        #expect(command.result?.pods.map { $0.reason.hasSuffix("lacks the container proxy") } == [true])
        #expect(world.workloads[0].pods.map(\.metadata.uid) == [old.metadata.uid])
    }

    @Test("wait for a webhook that answers 429", arguments: [false, true])
    func busyWebhook(surges: Bool) async throws {
        let world = try await RebalancingWorld.even(nodes: 2, workloads: 1, replicas: 2, surges: surges)
        world.denied = ["w0"]
        let command: ModelCommand = world.startCommand(draining: ["n0"])
        try await world.run(seconds: 90)
        #expect(command.result == nil && world.removals == 0)
        world.denied = []
        try await world.run(seconds: 60) { _ in command.result != nil }
        #expect(command.hasSucceeded && world.violations == [])
    }

    @Test("keep a single replica whose replacement restarts, has no room or may not be evicted, and say why")
    func stays() async throws {
        for reason in ["has restarted", "fits on no other node", "cannot be evicted", "exceeded quota"] {
            let world = try await RebalancingWorld.even(nodes: reason.hasPrefix("fits") ? 1 : 2, workloads: 1)
            let workload: ModelWorkload = world.workloads[0]
            if reason == "has restarted" { workload.crashDelay = .seconds(1) }
            workload.hasFullQuota = reason == "exceeded quota"
            if reason == "cannot be evicted" { world.denied = [workload.name] }
            let command: ModelCommand = world.startCommand(draining: [workload.pods[0].spec.nodeName])
            try await finish(world, reason)
            let staying = command.result?.pods.filter { !$0.hasLeft }.map(\.reason) ?? []
            #expect(staying.count == 1 && staying[0].contains(reason), "\(reason): \(staying)")
        }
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

    @Test(
        "predict whether an autoscaler would count the extra pod as a reason to scale",
        arguments: [(1, 64, true), (1, 40, false), (4, 64, false), (4, 65, true), (5, 90, false)])
    func autoscaler(replicas: Int, percent: Int, scales: Bool) throws {
        let text = """
            apiVersion: autoscaling/v2
            kind: HorizontalPodAutoscaler
            spec:
              scaleTargetRef: {kind: Deployment, name: web}
              maxReplicas: 5
              metrics: [{type: Resource, resource: {name: memory, target: {averageUtilization: 80}}}]
            status:
              currentMetrics: [{type: Resource, resource: {name: memory, current: {averageUtilization: \(percent)}}}]
            """
        let object: Message = try ObjectCodec.decode(Array(text.utf8), .yaml, default: nil).object
        let observed = ObservedAutoscaling(AutoscalingV2.HorizontalPodAutoscaler(unchecked: object))
        #expect(observed.endOfRisk(replicas: replicas) == (scales ? .max : .min))
    }
}
