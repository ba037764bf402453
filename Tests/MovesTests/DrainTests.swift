@testable import Controllers
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import SeededRandomness
import Testing
import Wire

@Suite("The ways of martlet drain")
struct DrainTests {
    private func drain(_ world: RebalancingWorld, probation: Int = 3) -> ModelCommand {
        world.startCommand(draining: [world.workloads[0].pods[0].spec.nodeName], probation: probation)
    }

    private func staying(_ command: ModelCommand) -> [String] {
        command.result?.pods.filter { !$0.hasLeft }.map(\.reason) ?? []
    }

    @Test("creates no pod with a node, and shows the target as a forecast", arguments: [1, 4])
    func withoutNodeNames(replicas: Int) async throws {
        let world = try await RebalancingWorld.even(nodes: 2, workloads: 1, replicas: replicas)
        world.forbidsNodeNames = true
        let command = drain(world)
        try await finish(world)
        #expect(command.hasSucceeded && world.evictions == (replicas + 1) / 2)
        #expect(command.plan?.pods.allSatisfy { $0.method == .surge && !["", $0.from].contains($0.to) } == true)
    }

    @Test("lets the ReplicaSet surge if the other pods have the lowest deletion cost")
    func lowestDeletionCost() async throws {
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 1, replicas: 3)
        for pod in world.workloads[0].pods {
            world.workloads[0].change(pod: pod.metadata.name) {
                $0.metadata.annotations[CoreV1.Pod.deletionCostAnnotation] = "\(Int32.min)"
            }
        }
        let command = drain(world)
        try await world.run(seconds: 60) { command.result != nil || !$0.isFullyAvailable }
        #expect(command.hasSucceeded && world.evictions == 1 && world.violations == [])
    }

    @Test("waits for the node that an autoscaler adds")
    func autoscaler() async throws {
        let world = try await RebalancingWorld.even(nodes: 1, workloads: 3)
        let command = drain(world)
        try await world.run(seconds: 150) { !$0.isFullyAvailable }
        #expect(world.workloads.allSatisfy { $0.pods.count == 2 })
        world.addNode("new")
        try await finish(world)
        #expect(command.hasSucceeded)
    }

    @Test("tries again if the node of the ReplicaSet's pod fails")
    func failingNode() async throws {
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 1)
        world.forbidsNodeNames = true
        let command = drain(world, probation: 30)
        try await world.run(seconds: 15)
        world.set(
            Taint("node.kubernetes.io/not-ready", "", .noSchedule), true, on: world.workloads[0].pods[1].spec.nodeName)
        try await finish(world)
        #expect(command.hasSucceeded && command.output.contains { $0.contains("has failed") })
    }

    @Test("stays harmless through lost requests, crashes, rollouts and scaling")
    func faults() async throws {
        for seed in Seeds.of(1...48, short: 1...4) {
            let world = try await RebalancingWorld.even(seed: seed, nodes: 4, workloads: 4, replicas: 2)
            world.forbidsNodeNames = seed % 4 > 0
            world.faultsPermille = 20
            for _ in 0..<6 {
                if world.commands.allSatisfy({ $0.result != nil }) { world.startCommand(draining: ["n0", "n1"]) }
                try await world.run(seconds: 8)
            }
            world.faultsPermille = 0
            #expect(
                world.workloads.flatMap(\.lostPods) == world.workloads.flatMap(\.lostToUnseenEvictions), "seed \(seed)")
            for workload in world.workloads { (workload.hasFailingImage, workload.hasFullQuota) = (false, false) }
            try await world.run(seconds: 900) { $0.commands.allSatisfy { $0.result != nil } }
            let last = world.startCommand(draining: ["n0", "n1"])
            try await world.run(seconds: 900) { last.result != nil && $0.isFullyAvailable }
            #expect(last.hasSucceeded, "seed \(seed): \(staying(last))")
            #expect(
                world.workloads.flatMap(\.pods).allSatisfy {
                    $0.metadata.isBeingDeleted || $0.metadata.controllerReference?.kind == "ReplicaSet"
                })
        }
    }

    @Test("evicts pods that get no node one at a time, unless the node cannot be emptied", arguments: [1, 2])
    func withoutRoom(nodes: Int) async throws {
        let world = try await RebalancingWorld.even(nodes: nodes, workloads: 1, replicas: 3 * nodes)
        for node in world.nodes { world.change(node: node.name) { $0.isUnschedulable = true } }
        let command = drain(world)
        var times: [Timestamp] = []
        try await world.run(seconds: 400) {
            while times.count < $0.evictions { times.append($0.now) }
            return command.result != nil
        }
        #expect(times.count == 3 * (nodes - 1) && zip(times, times.dropFirst()).allSatisfy { $1 - $0 >= .seconds(10) })
        #expect(staying(command).count { $0.contains("no node") && $0.contains("downtime") } == 3 - times.count)
    }

    @Test("surges the pods of a workload that stays incomplete")
    func incomplete() async throws {
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 1, replicas: 6)
        let workload = world.workloads[0]
        workload.hasFailingImage = true
        workload.changeSpec { $0.replicas = 7 }
        try await world.run(seconds: 5)
        let command = world.startCommand(draining: ["n1"])
        try await world.run(seconds: 300) { _ in command.result != nil }
        #expect(command.plan?.pods.count { $0.method == .surge } == 2)
        // Their replacements cannot start either.
        #expect(command.hasSucceeded && workload.availablePods(now: world.now).count == 4)
    }

    @Test("keeps a pod whose replacement lacks its sidecar", arguments: [false, true], [false, true])
    func lostSidecar(forbidsNodeNames: Bool, failsAfterDryRun: Bool) async throws {
        let workload = try ModelWorkload("w0", replicas: 1, cpu: "1", allowsSurge: true)
        workload.injectsSidecar = true
        let world = try await RebalancingWorld(seed: 1, nodes: 2, [workload])
        let old = workload.pods[0]
        world.forbidsNodeNames = forbidsNodeNames
        workload.injectsSidecar = false
        workload.injectsInDryRuns = failsAfterDryRun
        let command = drain(world)
        try await finish(world)
        #expect(command.plan?.pods.map(\.method) == [failsAfterDryRun ? .surge : .stay])
        #expect(staying(command).map { $0.contains("lack") && $0.contains("the container proxy") } == [true])
        #expect(workload.pods.map(\.metadata.uid) == [old.metadata.uid])
    }

    @Test("evicts no second pod if only the first replacement shows that the sidecar is missing")
    func lostSidecarBehindQuota() async throws {
        let workload = try ModelWorkload("w0", replicas: 4, cpu: "1", allowsSurge: true)
        workload.injectsSidecar = true
        let world = try await RebalancingWorld(seed: 1, nodes: 2, [workload])
        workload.injectsSidecar = false
        workload.rejectsDryRuns = true
        let command = drain(world)
        try await world.run(seconds: 300) { _ in command.result != nil }
        #expect(world.evictions == 1 && staying(command).map { $0.contains("lacks the container proxy") } == [true])
    }

    @Test("waits for a webhook that answers 429", arguments: [false, true], [false, true])
    func busyWebhook(surges: Bool, forbidsNodeNames: Bool) async throws {
        let world = try await RebalancingWorld.even(nodes: 2, workloads: 1, replicas: 2, surges: surges)
        world.forbidsNodeNames = forbidsNodeNames
        world.denied = ["w0"]
        let command = drain(world)
        try await world.run(seconds: 400)
        #expect(command.result == nil && world.removals == 0)
        world.denied = []
        try await world.run(seconds: 60) { _ in command.result != nil }
        #expect(command.hasSucceeded && world.violations == [])
    }

    @Test("lets a later run undo a surge whose eviction is never allowed")
    func abandonedBehindWebhook() async throws {
        let world = try await RebalancingWorld.even(nodes: 2, workloads: 1)
        world.forbidsNodeNames = true
        world.denied = ["w0"]
        _ = drain(world)
        try await world.run(seconds: 20)
        world.crash()
        try await world.run(seconds: 1)
        #expect(world.workloads[0].pods.count == 2)
        world.startCommand()
        try await finish(world)
    }

    @Test(
        "keeps a single replica that cannot surge, and says why",
        arguments: ["has restarted", "no node", "exceeded quota"])
    func stays(reason: String) async throws {
        let world = try await RebalancingWorld.even(nodes: reason == "no node" ? 1 : 2, workloads: 1)
        if reason == "has restarted" { world.workloads[0].crashDelay = .seconds(1) }
        world.workloads[0].hasFullQuota = reason == "exceeded quota"
        let command = drain(world)
        try await finish(world)
        #expect(
            staying(command).map { $0.contains(reason) && $0.contains("downtime") } == [true], "\(staying(command))")
    }

    @Test("takes a Service's last endpoint only if the plan has listed it", arguments: 0...2, [false, true])
    func primary(method: Int, isListed: Bool) async throws {
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 1, replicas: 3, surges: method < 2)
        world.forbidsNodeNames = method == 1
        world.services[PodName("default", "primary")] = ["role": "primary"]
        let name = world.workloads[0].pods[0].metadata.name
        func promote() { world.workloads[0].change(pod: name) { $0.metadata.labels["role"] = "primary" } }
        if isListed { promote() }
        let command = drain(world)
        try await world.run(seconds: 1)
        promote()
        try await world.run(seconds: 300) { _ in command.result != nil }
        #expect(command.result != nil)
        #expect(command.plan?.downtime == (isListed ? ["Service default/primary"] : []))
        #expect(staying(command).map { $0.contains("downtime of Service default/primary") } == (isListed ? [] : [true]))
    }

    @Test("evicts the only pods of two workloads one after the other if they share a Service")
    func sharedService() async throws {
        let world = try await RebalancingWorld.even(nodes: 3, workloads: 2, surges: false)
        world.services[PodName("default", "both")] = ["tier": "all"]
        try await world.run(seconds: 20)
        let command = world.startCommand(draining: world.workloads.map { $0.pods[0].spec.nodeName }, probation: 20)
        try await world.run(seconds: 120) { world in
            command.result != nil
                || !world.workloads.flatMap(\.pods).contains {
                    $0.isActive && $0.isAvailable(minReadySeconds: 15, now: world.now)
                }
        }
        #expect(command.hasSucceeded && command.plan?.downtime == ["Deployment default/w0", "Deployment default/w1"])
    }

    @Test(
        "keeps the majority of a StatefulSet that has one",
        arguments: [(2, 2, 1), (3, 3, 2), (3, 2, nil), (4, 3, nil), (5, 4, 3), (5, 2, 1)] as [(Int, Int, Int?)])
    func quorum(replicas: Int, ready: Int, readyMin: Int?) {
        var engine = SchedulerEngine()
        engine.upsert(NodeDescription(name: "a", labels: [:], allocatable: ResourceAmounts(pods: 9)))
        for number in 0..<ready {
            var pod = PodDescription(
                name: PodName("default", "db-\(number)"), uid: "\(number)", nodeName: "a",
                requests: PodRequests(exact: ResourceAmounts()))
            (pod.owner, pod.isReplica, pod.mobility.isReady, pod.mobility.ownerKind) = ("db", true, true, "StatefulSet")
            engine.upsert(pod, now: .zero)
        }
        let conditions = MoveConditions(
            options: PlanOptions(), owners: ["db": OwnerDescription(replicas: replicas)], nowSeconds: 0)
        let move = PodMove(pod: PodName("default", "db-0"), uid: "0", from: "a", to: "")
        var pods = UnplacedPods()
        let method = pods.decision(for: LeavingPod(move, after: [:], in: engine, conditions), nil, accepted: [])
        let needed = "an eviction would leave \(ready - 1) of \(replicas) pods ready, which may cause downtime"
        #expect(method == readyMin.map { .eviction(readyMin: $0) } ?? .needed(needed))
    }
}
