import APIClient
import APIErrors
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import SeededRandomness
import Testing
import Wire

@Suite("A drain")
struct DrainTests {
    static func spread(_ name: String, isRequired: Bool = true) -> String {
        let rule: String = isRequired ? "DoNotSchedule" : "ScheduleAnyway"
        return "topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, "
            + "whenUnsatisfiable: \(rule), labelSelector: {matchLabels: {app: \(name)}}}],"
    }

    private static func apart(_ name: String) -> String {
        "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
            + "[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: \(name)}}}]}},"
    }

    /// Six nodes in two zones, with workloads of all kinds that have a pod on `n0`.
    private func randomWorld(seed: UInt64) async throws -> RebalancingWorld {
        var random = SeededRandom(seed: seed)
        let world = try RebalancingWorld(seed: seed, nodes: 6, zones: 2)
        for name in (0..<4).map({ "w\($0)" }) {
            let replicas: Int = 1 + random.below(3)
            let rule: String = random.pick(["", "", Self.spread(name), Self.apart(name), "priority: 10,"])
            let workload = try ModelWorkload(name, allowsSurge: random.chance(permille: 700), spec: rule)
            try await world.add(workload, on: (0..<replicas).map { "n\($0)" })
            if replicas > 1, random.chance(permille: 400) { workload.minAvailable = replicas - 1 }
        }
        let wide = try ModelWorkload("wide", cpu: "100m")
        try await world.add(wide, on: ["n0", "n0", "n0", "n1", "n1", "n2"].dropLast(random.below(4)))
        try wide.setRollingUpdate(maxSurge: random.below(2) * 3, maxUnavailable: 1 + random.below(6))
        return world
    }

    private func skew(of workload: ModelWorkload) -> Int {
        let first: Int = workload.nodes.count { ["n0", "n2", "n4"].contains($0) }
        return abs(2 * first - workload.nodes.count)
    }

    @Test("ends beside other drains, and keeps proven pods, budgets and required spreads", arguments: 1...3)
    func concurrent(runs: Int) async throws {
        for seed in Seeds.of(1...30) {
            let world: RebalancingWorld = try await randomWorld(seed: seed)
            world.interleavingPermille = 300
            for number in 0..<runs { world.drain("n\(number)") }
            try await world.finish("seed \(seed)")
            try await world.run(seconds: 60) { $0.isFullyAvailable }
            let planned: Set<String> = Set(world.commands.flatMap { $0.plan?.downtime ?? [] })
            #expect(world.commands.allSatisfy { $0.hasSucceeded }, "seed \(seed)")
            #expect(world.outages.isSubset(of: planned), "seed \(seed)")
            #expect(world.outages == Set(world.commands.flatMap { $0.result?.downtime ?? [] }), "seed \(seed)")
            for workload in world.workloads
            where !workload.deployment.spec.template.spec.topologySpreadConstraints.isEmpty {
                #expect(skew(of: workload) <= 1, "seed \(seed): \(workload.nodes)")
            }
        }
    }

    @Test("keeps a single replica that three drains pass on", arguments: 0...4)
    func threeDrains(delay: Int) async throws {
        let world = try RebalancingWorld(seed: UInt64(delay + 1), nodes: 4)
        try await world.add(ModelWorkload("web"), on: ["n0"])
        for _ in 0..<3 {
            world.drain(world.workloads[0].activePods.last?.spec.nodeName ?? "")
            try await world.run(seconds: 3 + delay)
        }
        try await world.finish()
        #expect(world.outages == [] && world.commands.allSatisfy { $0.hasSucceeded })
    }

    @Test("stays harmless through kills, lost requests, rollouts, scaling and failing nodes, and a last run ends")
    func faults() async throws {
        for seed in Seeds.of(1...30) {
            let world: RebalancingWorld = try await randomWorld(seed: seed)
            for workload in world.workloads { workload.minAvailable = nil }
            world.interleavingPermille = 200
            world.faultsPermille = 15
            for node in ["n0", "n1", "n0", "n1"] {
                world.drain(node)
                try await world.run(seconds: 15)
            }
            world.endFaults()
            world.crash()
            try await world.run(seconds: 60)
            let last: ModelCommand = world.drain("n0", "n1")
            try await world.finish("seed \(seed)")
            #expect(last.hasSucceeded, "seed \(seed)")
        }
    }

    @Test("is ended by the next run after a kill before or after any write", arguments: [true, false])
    func killed(surges: Bool) async throws {
        for point in Seeds.points(from: 1) {
            let world: RebalancingWorld = try await .even(nodes: 2, workloads: 2, replicas: 2, surges: surges)
            world.crashPoint = world.points + point
            let first: ModelCommand = world.drain("n0")
            try await world.run(seconds: 100) { _ in first.isOver }
            if first.hasSucceeded { return }
            try await world.run(seconds: 1)
            let second: ModelCommand = world.drain("n0")
            try await world.finish("point \(point)")
            #expect(second.hasSucceeded && world.outages == [], "point \(point)")
        }
    }

    @Test("leaves nothing behind when it is interrupted in any second", arguments: 1...8)
    func interrupted(seconds: Int) async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 4)
        let drain: ModelCommand = world.drain("n0")
        try await world.run(seconds: seconds)
        drain.isInterrupted = true
        try await world.finish()
        #expect(world.outages == [])
    }

    @Test("leaves the move of an active run to that run and its probation")
    func activeRun() async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 2)
        world.drain("n0", probation: 60)
        try await world.run(seconds: 5)
        world.drain("n0", probation: 1)
        try await world.run(seconds: 40)
        #expect(world.evictions == 0)
        try await world.finish()
    }

    @Test("keeps a pod in its zone although another zone has more room", arguments: [true, false])
    func zones(isRequired: Bool) async throws {
        let world = try RebalancingWorld(nodes: 4, zones: 2)
        try await world.add(ModelWorkload("other", cpu: "2"), on: ["n2"])
        let web = try await world.add(
            ModelWorkload("web", spec: Self.spread("web", isRequired: isRequired)), on: ["n0", "n1"])
        world.drain("n0")
        try await world.finish()
        try await world.run(seconds: 5)
        #expect(web.nodes == ["n1", "n2"] && world.outages == [])
    }

    @Test(
        "moves as many pods at once as the Deployment allows, but not all",
        arguments: [(1, 0, 1), (3, 0, 3), (0, 1, 1), (0, 4, 4), (2, 4, 4), (9, 0, 7), (0, 9, 7)])
    func pace(maxSurge: Int, maxUnavailable: Int, expected: Int) async throws {
        let world = try RebalancingWorld(nodes: 2)
        let web = try await world.add(ModelWorkload("web", cpu: "100m"), on: Array(repeating: "n0", count: 8))
        try web.setRollingUpdate(maxSurge: maxSurge, maxUnavailable: maxUnavailable)
        world.startPermille = 0
        let drain: ModelCommand = world.drain("n0")
        try await world.run(seconds: 30)
        #expect(web.nodes.count { $0 == "n1" } == expected)
        world.startPermille = 400
        try await world.run(seconds: 300) { _ in
            #expect(web.readyPods.count >= (maxSurge > 0 ? 8 : 8 - expected))
            return drain.isOver
        }
        try await world.finish()
        let named: [Substring] = drain.output.compactMap { $0.split(separator: "replaced by ").dropFirst().first }
        #expect(drain.hasSucceeded && named.count >= expected && Set(named).count == named.count)
    }

    @Test("succeeds if a replacement tolerates the cordon and returns, and lists it", arguments: [false, true])
    func returningReplacement(allowsDowntime: Bool) async throws {
        let world = try RebalancingWorld(nodes: 1)
        try await world.add(ModelWorkload("web", spec: "tolerations: [{operator: Exists}],"), on: ["n0"])
        let drain: ModelCommand = world.drain("n0", allowsDowntime: allowsDowntime)
        try await world.finish()
        #expect(drain.hasSucceeded && drain.result?.pods.map(\.isLate) == [false, true])
    }

    @Test("does not wait for a surge that has no room, if another pod is proven")
    func impossibleSurge() async throws {
        let world = try RebalancingWorld(nodes: 3)
        try await world.add(ModelWorkload("proxy", spec: Self.apart("proxy")), on: ["n0", "n1", "n2"]).minAvailable = 2
        let drain: ModelCommand = world.drain("n0", probation: 30)
        #expect(try await world.run(seconds: 20) { _ in drain.hasSucceeded })
    }

    @Test("waits for the node that an autoscaler adds, and says why")
    func autoscaler() async throws {
        let world: RebalancingWorld = try await .even(nodes: 1, workloads: 1)
        let drain: ModelCommand = world.drain("n0")
        try await world.run(seconds: 900)
        #expect(drain.hasSaid("has no node") && drain.hasSaid("--allow-downtime") && !drain.isOver)
        #expect(drain.plan?.downtime == [] && drain.plan?.waitsFor.contains(world.workloads[0].title) == true)
        try world.addNode("new")
        try await world.finish()
        #expect(drain.hasSucceeded && world.outages == [])
    }

    @Test(
        "lists the downtime of pods that are confined to its node, and ends",
        arguments: [
            "nodeSelector: {kubernetes.io/hostname: n0},", "nodeSelector: {topology.kubernetes.io/zone: z0},",
            "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: "
                + "[{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n0, gone]}]}]}}},",
            "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
                + "[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},",
        ], [1, 3])
    func confined(spec: String, replicas: Int) async throws {
        let world = try RebalancingWorld(nodes: 2, zones: 2)
        try await world.add(ModelWorkload("web", cpu: "100m", spec: spec), on: Array(repeating: "n0", count: replicas))
        let drain: ModelCommand = world.drain("n0")
        #expect(try await world.run(seconds: 200) { _ in drain.hasSucceeded })
        #expect(drain.plan?.downtime.contains("Deployment default/web") == true && drain.plan?.waitsFor == [])
    }

    @Test("lists no Service that another workload keeps serving", arguments: [false, true])
    func servedElsewhere(allowsDowntime: Bool) async throws {
        let world = try RebalancingWorld(nodes: 2)
        let pin: String = "nodeSelector: {kubernetes.io/hostname: n0},"
        let web = try await world.add(
            ModelWorkload("web", cpu: "100m", spec: pin), on: Array(repeating: "n0", count: 10))
        try await world.add(ModelWorkload("other"), on: ["n1"])
        world.services = [PodName("default", "all"): ["tier": "all"]]
        let drain: ModelCommand = world.drain("n0", allowsDowntime: allowsDowntime)
        #expect(try await world.run(seconds: 300) { _ in drain.hasSucceeded })
        #expect(drain.plan?.downtime == [web.title] && drain.result?.downtime == [web.title])
    }

    @Test("expects no wait for a pod that requires the node of one that moves after it")
    func follower() async throws {
        let world = try RebalancingWorld(nodes: 2)
        let rule: String =
            "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
            + "[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}},"
        try await world.add(ModelWorkload("db", cpu: "100m"), on: ["n0"])
        try await world.add(ModelWorkload("app", spec: rule), on: ["n0"])
        let drain: ModelCommand = world.drain("n0")
        #expect(try await world.run(seconds: 200) { _ in drain.hasSucceeded })
        #expect(drain.plan?.downtime == [] && drain.plan?.waitsFor == [])
    }

    @Test("begins the probation again after a restart")
    func restart() async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 1)
        world.workloads[0].crashDelay = .seconds(5)
        let drain: ModelCommand = world.drain(world.workloads[0].nodes[0], probation: 10)
        try await world.finish()
        #expect(drain.hasSucceeded && world.outages == [] && world.workloads[0].activePods.allSatisfy(\.hasRestarted))
    }

    @Test("keeps a pod whose replacement a more important pod of the node would preempt")
    func preemption() async throws {
        for seed in Seeds.each(1...10) {
            let world = try RebalancingWorld(seed: seed, nodes: 2)
            try await world.add(ModelWorkload("base", cpu: "4", spec: "priority: 10,"), on: ["n1"])
            let api = try await world.add(ModelWorkload("api", cpu: "2", spec: "priority: 10,"), on: ["n0", "n0"])
            try await world.add(ModelWorkload("wiki", cpu: "2"), on: ["n0"])
            let drain: ModelCommand = world.drain("n0")
            try await world.run(seconds: 120)
            #expect(api.nodes == ["n1", "n1"] && world.outages == [] && !drain.isOver, "seed \(seed)")
        }
    }

    @Test("reports the downtime of a pod that a replacement has preempted")
    func victim() async throws {
        let world = try RebalancingWorld(nodes: 2)
        let low = try await world.add(ModelWorkload("low", cpu: "6"), on: ["n1"])
        try await world.add(ModelWorkload("high", cpu: "6", spec: "priority: 10,"), on: ["n0"])
        let drain: ModelCommand = world.drain("n0")
        try await world.finish()
        #expect(drain.plan?.downtime == [] && drain.result?.downtime == [low.title])
    }

    @Test(
        "keeps a pod whose replacement lacks its sidecar, until downtime is allowed", arguments: [false, true],
        [false, true])
    func lostSidecar(surges: Bool, failsAfterDryRun: Bool) async throws {
        let world = try RebalancingWorld(nodes: 2)
        let web = try ModelWorkload("web", allowsSurge: surges)
        web.injectsSidecar = true
        try await world.add(web, on: ["n0", "n0", "n1"])
        web.injectsSidecar = false
        web.injectsInDryRuns = failsAfterDryRun
        let first: ModelCommand = world.drain("n0")
        try await world.run(seconds: 60)
        #expect(first.hasSaid("lack the container proxy") && world.evictions == (failsAfterDryRun && !surges ? 1 : 0))
        first.isInterrupted = true
        try await world.finish()
        let second: ModelCommand = world.drain("n0", allowsDowntime: true)
        try await world.finish()
        #expect(first.result?.hasProtectedPods == true && second.hasSucceeded)
    }

    @Test("evicts no second pod if only the first replacement shows that the sidecar is missing")
    func lostSidecarBehindQuota() async throws {
        let world = try RebalancingWorld(nodes: 2)
        let web = try ModelWorkload("web")
        web.injectsSidecar = true
        try await world.add(web, on: ["n0", "n0", "n1"])
        web.injectsSidecar = false
        web.rejectsDryRuns = true
        world.drain("n0")
        try await world.run(seconds: 60)
        #expect(world.evictions == 1)
    }

    @Test("repeats an eviction while it is refused", arguments: [403, 429, 500], [false, true])
    func refused(status: Int, allowsDowntime: Bool) async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 1, replicas: 2)
        world.workloads[0].refusal = status
        let drain: ModelCommand = world.drain("n0", allowsDowntime: allowsDowntime)
        try await world.run(seconds: 200)
        #expect(drain.hasSaid("a webhook says no"))
        world.workloads[0].refusal = nil
        try await world.finish()
        #expect(drain.hasSucceeded)
    }

    @Test("reports the downtime of a pod that an operator removes after a refusal", arguments: [false, true])
    func removedByOperator(allowsDowntime: Bool) async throws {
        let world = try RebalancingWorld(nodes: 2)
        let broker = try await world.add(ModelWorkload("broker", allowsSurge: false), on: ["n0"])
        broker.refusal = 403
        let drain: ModelCommand = world.drain("n0", allowsDowntime: allowsDowntime)
        try await world.run(seconds: 5)
        broker.hasFullQuota = true
        broker.remove(pod: broker.pods[0].metadata.name)
        try await world.run(seconds: 5)
        #expect(drain.hasSucceeded && drain.result?.downtime == [broker.title])
    }

    @Test("evicts the only pods of two workloads one after the other if they share a Service")
    func sharedService() async throws {
        let world = try RebalancingWorld(nodes: 2)
        for name in ["a", "b"] { try await world.add(ModelWorkload(name, allowsSurge: false), on: ["n0"]) }
        world.services = [PodName("default", "all"): ["tier": "all"]]
        let drain: ModelCommand = world.drain("n0")
        try await world.run(seconds: 100) { world in
            #expect(world.workloads.contains { !$0.readyPods.isEmpty })
            return drain.isOver
        }
        #expect(drain.hasSucceeded && drain.plan?.downtime == world.workloads.map(\.title))
    }

    @Test(
        "takes the endpoint of a Service that selects a label from run time only if the plan has listed it",
        arguments: [false, true])
    func primary(isListed: Bool) async throws {
        let world: RebalancingWorld = try await .even(nodes: 2, workloads: 1, replicas: 2)
        let web: ModelWorkload = world.workloads[0]
        let old: CoreV1.Pod = try #require(web.pods.first { $0.spec.nodeName == "n0" })
        world.services = [PodName("default", "primary"): ["role": "primary"]]
        let drain: ModelCommand = world.drain("n0")
        if !isListed { try await world.run(seconds: 1) }
        web.change(pod: old.metadata.name) { $0.metadata.labels["role"] = "primary" }
        try await world.run(seconds: 100)
        #expect(drain.hasSucceeded == isListed && drain.plan?.downtime == (isListed ? ["Service default/primary"] : []))
    }

    @Test("spends at most a tenth of its timeout on the probations of a workload")
    func timeout() async throws {
        let world = try RebalancingWorld(nodes: 2)
        try await world.add(ModelWorkload("web"), on: Array(repeating: "n0", count: 6))
        world.startPermille = 1000
        let drain: ModelCommand = world.drain("n0", probation: 30, timeout: 60)
        #expect(try await world.run(seconds: 60) { _ in drain.hasSucceeded })
        #expect(drain.plan?.shortenedProbation == .seconds(1) && world.outages == [])
    }

    @Test("gives the extra pod of a surge of version 0.5.0 to its ReplicaSet")
    func earlierSurge() async throws {
        let world: RebalancingWorld = try await .even(nodes: 3, workloads: 1, replicas: 2)
        let web: ModelWorkload = world.workloads[0]
        let (old, extra, set) = (web.pods[0].metadata, web.pods[1].metadata.name, web.sets[0])
        let record = "\(old.name) \(old.uid) n0 \(extra) n1 \(set.metadata.name) \(set.metadata.uid)"
        web.change(pod: extra) {
            $0.metadata.ownerReferences = set.deploymentReference.map { [$0] } ?? []
            $0.metadata.labels[DetachedPod.label] = "command"
            $0.metadata.annotations = ["scheduling.martlet.dev/move": record, DetachedPod.leaseAnnotation: "other 1"]
        }
        web.changeSpec { $0.replicas = 1 }
        world.drain(try #require(Set(["n0", "n1", "n2"]).subtracting(web.nodes).first))
        try await world.finish()
        #expect(web.activePods.map(\.metadata.annotations) == [[:]] && world.outages == [])
    }
}
