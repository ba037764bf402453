import SchedulerEngine
import SchedulerScript
import SeededRandomness
import StrategyHost
import Synchronization
import Testing

@Suite struct TheHostOfAStrategy {
    private let nodesAndPods = [
        "node a cpu=4 memory=8Gi", "node b cpu=8 memory=16Gi",
        "pod default/one cpu=1", "pod default/two cpu=1", "pod default/three cpu=1", "run",
        "pod default/four cpu=1", "run",
    ]
    /// What the built-in strategy decides.
    private let builtInAnswers = [
        "bind default/one b", "bind default/two b", "bind default/three a", "idle",
        "bind default/four b", "idle",
    ]

    @Test(arguments: [
        ("score", "fails to answer"),
        ("range", "gives scores that are not between 0 and 1000000"),
    ])
    func givesAPodWithoutAScoreTheScoresOfSpread(mode: String, complaint: String) throws {
        let host = host(try PluginDirectory("misbehaving").load("misbehaving", config: mode))
        #expect(try Script.play(nodesAndPods, host: host) == builtInAnswers)
        #expect(host.active.id == "misbehaving" && host.failedCalls?.count == 4)
        #expect(host.failure?.reason == "strategy misbehaving \(complaint)")
    }

    @Test func holdsOnlyThePodForWhichAFilterFails() throws {
        let host = host(try PluginDirectory("filtering").load("filtering", config: "filter"))
        let answers = try Script.play(nodesAndPods, host: host)
        #expect(!answers.contains { $0.hasPrefix("bind") })
        #expect(answers.count { $0.hasSuffix(": the filter of the scheduling strategy has failed") } == 4)
        #expect(host.failedCalls?.count == 4 && host.active.id == "filtering")
    }

    @Test func bindsNoPodWithoutTheFilterOfAStrategyThatCannotBeLoaded() throws {
        let host = host()
        host.fallBack(hasFilter: true)
        #expect(try !Script.play(nodesAndPods, host: host).contains { $0.hasPrefix("bind") })
        host.fallBack(hasFilter: false)
        #expect(try Script.play(nodesAndPods, host: host) == builtInAnswers)
    }

    @Test func retriesAPodWhoseFilterFailsBeforeAPreemption() throws {
        let host = host(try PluginDirectory("filtering").load("filtering", config: "filter"))
        let script = ["node a cpu=4", "pod default/low cpu=3 node=a", "pod default/high cpu=3 priority=10", "run"]
        let answers = try Script.play(script, host: host)
        #expect(answers.first == "reject default/high: the filter of the scheduling strategy has failed")
    }

    /// The filter accepts only the first node.
    @Test(arguments: [("a", true), ("b", false)])
    func preemptsOnlyWhereTheFilterAccepts(victimNode: String, preempts: Bool) throws {
        let host = host(try PluginDirectory("filtering").load("filtering", config: "narrow"))
        let pods = ["a", "b"].map { "pod default/on-\($0) cpu=3 priority=\($0 == victimNode ? 1 : 10) node=\($0)" }
        let script = ["node a cpu=4", "node b cpu=4"] + pods + ["pod default/high cpu=3 priority=10", "run"]
        #expect(try Script.play(script, host: host).contains { $0.hasPrefix("make room") } == preempts)
    }

    @Test func reportsAStrategyThatIsTooSlow() throws {
        let host = host(SlowStrategy())
        _ = try Script.play(nodesAndPods, host: host)
        #expect(host.failure?.reason == "strategy slow takes longer than 0.1 seconds to answer")
        #expect(host.active.id == "slow" && host.failedCalls?.count == 4)
    }

    @Test func keepsAStrategyAndItsShadowOnABusyMachine() throws {
        let directory = try PluginDirectory("bin-packing")
        let host = host(try directory.load("bin-packing"), step: .seconds(1))
        host.setShadow(try directory.load("bin-packing"))
        _ = try Script.play(nodesAndPods, host: host)
        #expect(host.failure == nil)
        #expect(host.shadow?.decisions == 4 && host.shadow?.failedCalls == 0)
    }

    @Test func usesAStrategyThatWasBuiltForVersion1_4() throws {
        let strategy = try PluginDirectory("released-1-4").load("released-1-4")
        #expect(strategy.reads == 256)
        let host = host(strategy)
        let nodes = ["node a cpu=4 label=slow:true", "node b cpu=4", "node c cpu=4"]
        let running = ["pod default/x node=a", "pod default/y node=a", "pod default/z node=b label=team:red"]
        let pods = ["pod default/one", "run", "pod default/two label=team:red", "run"]
        let answers = try Script.play(nodes + running + pods, host: host)
        #expect(answers == ["bind default/one b", "idle", "bind default/two c", "idle"])
        #expect(host.failure == nil && !host.readsDetails)
    }

    /// In a process of its own, because each scheduler that another test creates replaces the log.
    @Test func countsAndLogsForAStrategy() async {
        await #expect(processExitsWith: .success) { try TheHostOfAStrategy().checkCountersAndLog() }
    }

    func checkCountersAndLog() throws {
        let lines = Mutex<[String]>([])
        HostServices.shared.setLog { level, line, strategy in
            lines.withLock { $0.append("\(strategy) \(level): \(line)") }
        }
        var answers: UInt64 {
            HostServices.shared.counters.first { "\($0.key.strategy) \($0.key.name)" == "misbehaving answers" }?.value
                ?? 0
        }
        let before = answers
        let host = host(try PluginDirectory("misbehaving").load("misbehaving"))
        _ = try Script.play(nodesAndPods, host: host)
        #expect(answers >= before + 4)
        #expect(!HostServices.shared.counters.keys.contains { $0.name == "No name" })
        #expect(lines.withLock { $0 }.contains("misbehaving info: a new instance"))
    }

    @Test func letsAStrategyNarrowTheNodes() throws {
        let host = host(try PluginDirectory("filtering").load("filtering", config: "narrow"))
        let answers = try Script.play(
            [
                "node a cpu=4", "node b cpu=8", "pod default/one cpu=4", "pod default/two cpu=4", "run",
            ], host: host)
        #expect(answers[0] == "bind default/one a")
        #expect(
            answers[1] == "reject default/two: 0/2 nodes are available: 1 Insufficient cpu, "
                + "1 node(s) were turned down by the scheduling strategy. "
                + "no new claims to deallocate, preemption: 0/2 nodes are "
                + "available: 2 No preemption victims found for incoming pod.")
        #expect(host.failure == nil)
    }

    @Test func explainsWhichNodesAStrategyRejects() throws {
        let host = host(try PluginDirectory("filtering").load("filtering", config: "narrow"))
        let answers = try Script.play(
            ["node a cpu=1", "node b cpu=8", "pod default/one cpu=4", "placement default/one"], host: host)
        #expect(
            answers == [
                "a NodeResourcesFit: Insufficient cpu",
                "b Strategy: node(s) were turned down by the scheduling strategy",
            ])
    }

    @Test func keepsTheOrderIfAStrategyNamesAPodTwice() throws {
        let host = host(try PluginDirectory("curious").load("curious", config: "twice"))
        let rounds = (0..<3).flatMap { ["pod default/small-\($0) cpu=1", "pod default/large-\($0) cpu=2", "run"] }
        let answers = try Script.play(["node a cpu=10"] + rounds, host: host)
        #expect(answers == (0..<3).flatMap { ["bind default/small-\($0) a", "bind default/large-\($0) a", "idle"] })
        #expect(host.failure?.reason.contains("does not name each pod once") == true)
    }

    @Test func givesTheStrategyAndTheShadowTheirOwnLabels() throws {
        let directory = try PluginDirectory("affinity", "curious")
        let host = host(try directory.load("affinity"))
        host.setShadow(try directory.load("curious"))
        let team = (0..<200).map { "pod default/member-\($0) node=b label=team:red" }
        let answers = try Script.play(
            ["node a cpu=100 pods=300", "node b cpu=100 pods=300"] + team + [
                "pod default/web node=a label=app.kubernetes.io/part-of:shop",
                "pod default/db label=app.kubernetes.io/part-of:shop label=team:red", "run",
            ], host: host)
        #expect(answers == ["bind default/db a", "idle"])
        #expect(host.shadow?.decisions == 1 && host.shadow?.otherNode == 1)
    }

    @Test func comparesAShadowWithWhatIsDecided() throws {
        let directory = try PluginDirectory("spread", "bin-packing")
        let host = host(try directory.load("spread"))
        host.setShadow(try directory.load("bin-packing"))
        let nodes = ["node a cpu=4 memory=8Gi", "node b cpu=4 memory=8Gi"]
        let busy = ["pod default/x cpu=1 memory=2Gi node=a"]
        let pods = ["pod default/one cpu=1 memory=2Gi", "run"]
        #expect(try Script.play(nodes + busy + pods, host: host) == ["bind default/one b", "idle"])
        #expect(host.shadow?.id == "bin-packing")
        #expect(host.shadow?.decisions == 1 && host.shadow?.differences == 1)
        host.setShadow(try directory.load("spread"))
        #expect(try Script.play(nodes + busy + pods, host: host) == ["bind default/one b", "idle"])
        #expect(host.shadow?.decisions == 1 && host.shadow?.differences == 0)
    }

    @Test func reportsTheActiveStrategy() throws {
        let directory = try PluginDirectory("spread", "affinity")
        let host = host()
        #expect(host.active.id == "built-in")
        let spread = try directory.load("spread")
        host.activate(spread)
        #expect(host.active.id == "spread" && host.active.version == "1.1.0")
        #expect(host.active.sha256 == spread.sha256)
        #expect(host.active.sinceSeconds == 1_800_000_000)
        host.activate(try directory.load("affinity"))
        #expect(host.active.id == "affinity")
    }
}

@Suite struct ExchangingStrategiesUnderLoad {
    /// 3,000 pods come, go and are bound or not while the strategy changes before every decision.
    @Test(arguments: Seeds.each([1]))
    func losesAndDoublesNothing(seed: UInt64) throws {
        let directory = try PluginDirectory("spread", "bin-packing", "affinity")
        let ids = ["spread", "bin-packing", "affinity"]
        let strategies = try ids.map { try directory.load($0) }
        let host = host()
        var world = World(host, seed: seed)
        for number in 0..<3000 {
            world.addPod(number)
            host.activate(number % 4 == 3 ? nil : strategies[number % 4])
            world.decide()
        }
        world.settle()
        #expect(world.bound.count == 3000)
        #expect(world.boundTwice.isEmpty)
        #expect(world.overfull.isEmpty)
        #expect(host.failure == nil)
    }
}

/// A cluster of 60 nodes with room for 60 pods each, where one binding in ten fails.
private struct World: ~Copyable {
    private var engine: SchedulerEngine
    private var random: UInt64
    private var now = Duration.zero
    private(set) var bound: [PodName: String] = [:]
    private(set) var boundTwice: [PodName] = []
    private var podsOnNode: [String: Int] = [:]

    init(_ host: PluginHost, seed: UInt64) {
        engine = SchedulerEngine(.init(seed: seed), strategy: host)
        random = seed
        for number in 0..<60 {
            engine.upsert(
                NodeDescription(
                    name: "node-\(number)", labels: [NodeDescription.zoneLabel: "z\(number % 3)"],
                    allocatable: ResourceAmounts(milliCPU: 6000, memoryBytes: 12 << 30, pods: 60)))
        }
    }

    var overfull: [String] { podsOnNode.filter { $0.value > 60 }.map(\.key) }

    mutating func addPod(_ number: Int) {
        engine.upsert(pod(number, node: nil), now: now)
    }

    private func pod(_ number: Int, node: String?) -> PodDescription {
        let workload = "workload-\(number % 20)"
        let amounts = ResourceAmounts(milliCPU: SaturatingInt(50 + number % 5 * 10), memoryBytes: 100 << 20)
        return PodDescription(
            name: PodName("default", "pod-\(number)"), uid: "\(number)",
            labels: ["app": workload], nodeName: node,
            requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: workload,
            isReplica: true)
    }

    private mutating func chance(_ count: UInt64) -> Bool {
        random = random &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return (random >> 33) % count == 0
    }

    mutating func decide() {
        while case .bind(let placement) = engine.next(now: now) {
            if chance(10) {
                engine.finishBinding(of: placement, succeeded: false, now: now)
                continue
            }
            if bound.updateValue(placement.node, forKey: placement.pod) != nil {
                boundTwice.append(placement.pod)
            }
            podsOnNode[placement.node, default: 0] += 1
            // Every other binding is seen before the next decision.
            if chance(2), let number = Int(placement.uid) {
                engine.upsert(pod(number, node: placement.node), now: now)
            }
        }
    }

    /// Lets time pass until nobody waits any more.
    mutating func settle() {
        for _ in 0..<1000 where engine.counts.active + engine.counts.backingOff > 0 {
            now += .seconds(1)
            decide()
        }
    }
}
