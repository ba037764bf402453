import CaseFiles
import SchedulerScript
import SeededRandomness
import Testing

@testable import SchedulerEngine

@Suite struct ABalancingPlan {
    /// Twelve nodes in three zones, with workloads in random places. A moved pod keeps its name, and is young.
    private struct Cluster {
        var contents = ClusterContents()
        /// Without noise.
        var usage: [PodName: UsedAmounts] = [:]
        /// Whether samples are averaged, as in continuous rebalancing.
        var smooths = false
        private var random: SeededRandom

        /// Freeing nodes may put replicas together, and a balancing separates them unless their constraint allows that.
        private let mayShareNodes: Bool

        init(seed: UInt64, mayShareNodes: Bool = false) {
            self.mayShareNodes = mayShareNodes
            random = SeededRandom(seed: seed)
            contents.nowSeconds = 100_000
            contents.nodes = (10..<22).map {
                NodeDescription(
                    name: "n\($0)",
                    labels: [NodeDescription.hostnameLabel: "n\($0)", NodeDescription.zoneLabel: "z\($0 % 3)"],
                    allocatable: ResourceAmounts(milliCPU: 8000, memoryBytes: 32 << 30, pods: 110))
            }
            for number in 0..<15 { addWorkload("w\(number)") }
            contents.sortByName()
        }

        private mutating func addWorkload(_ name: String) {
            var rules = InterPodRules()
            let constraint = SpreadConstraint(
                topologyKey: random.pick([NodeDescription.hostnameLabel, NodeDescription.zoneLabel]),
                skewMax: random.pick([1, 2]), selector: LabelSelector([LabelRequirement("app", .in, [name])]))
            switch random.below(4) {
            case 0: rules.spread = [constraint]
            case 1: rules.preferredSpread = [constraint]
            default: break
            }
            if mayShareNodes, !(rules.spread + rules.preferredSpread).contains(where: \.isOverNodes) {
                rules.spread.append(
                    SpreadConstraint(
                        topologyKey: NodeDescription.hostnameLabel, skewMax: 100, selector: constraint.selector))
            }
            let (replicas, milliCPU) = (2 + random.below(6), random.pick([50.0, 100, 300, 600, 1500]))
            contents.owners[name] = OwnerDescription(replicas: replicas, canSurge: true)
            let amounts = ResourceAmounts(milliCPU: 200, memoryBytes: 1 << 29)
            for number in 0..<replicas {
                var pod = PodDescription(
                    name: PodName("default", "\(name)-\(number)"), uid: "\(name)-\(number)", labels: ["app": name],
                    requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: name, isReplica: true,
                    interPodRules: rules)
                pod.mobility.isReady = true
                pod.mobility.ownerName = name
                pod.nodeName = contents.nodes[min(random.below(12), random.below(12))].name
                usage[pod.name] = UsedAmounts(milliCPU, 1e8)
                contents.pods.append(pod)
            }
        }

        /// Measures, plans, executes the plan, and lets time pass.
        ///
        /// - Parameter spike: The millicores that a pod uses in addition during its first 90 seconds.
        mutating func run(balancing: Bool, noisePercent: Int = 0, spike: Double = 0, seconds: Int64 = 300)
            -> ConsolidationPlan
        {
            var sample = UsageSample()
            for node in contents.nodes { sample.nodes[node.name] = .zero }
            for pod in contents.pods {
                let factor = Double(100 - noisePercent + random.below(2 * noisePercent + 1)) / 100
                var amounts: UsedAmounts = usage[pod.name, default: .zero] * factor
                if contents.nowSeconds - pod.createdAtSeconds < 90 { amounts.x += spike }
                sample.pods[pod.name] = amounts
                sample.nodes[pod.nodeName ?? "", default: .zero] += amounts
            }
            let earlier = contents.usage
            contents.setUsage(sample)
            if smooths { contents.usage.smooth(with: earlier, age: .seconds(seconds)) }
            var limits = ConsolidationLimits()
            limits.options.balances = balancing
            var simulation = PlacementSimulation(of: contents, strategy: BuiltInStrategy())
            let plan = simulation.consolidate(limits).plan
            for move in plan.moves {
                guard let index = contents.pods.firstIndex(where: { $0.name == move.pod }) else { continue }
                contents.pods[index].nodeName = move.to
                contents.pods[index].replaces = "moved"
                contents.pods[index].createdAtSeconds = contents.nowSeconds
                contents.pods[index].startedAtSeconds = contents.nowSeconds
            }
            contents.nowSeconds += seconds
            return plan
        }
    }

    @Test(arguments: try Case.load("balance"))
    func followsTheRules(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }

    /// No pod moves twice. So a plan may report that a pod has to share its target with a replica.
    @Test func leavesNothingElseForASecondPlan() {
        var moves = 0
        for seed in Seeds.of(1...100) {
            var cluster = Cluster(seed: seed)
            let first = cluster.run(balancing: true)
            moves += first.moves.count
            let second = cluster.run(balancing: true)
            let shared: [String] = first.imbalances.filter { $0.reason == .nodes }.compactMap(\.obstacle)
            let others = second.moves.filter {
                $0.balances != .nodes || !shared.contains("pod \($0.pod) moves already")
            }
            #expect(others == [], "seed \(seed)")
            if !second.moves.isEmpty { #expect(cluster.run(balancing: true).moves == [], "seed \(seed)") }
            let repaired = first.imbalances.filter { $0.obstacle == nil }.map { [$0.reason.rawValue, $0.subject] }
            #expect(
                !second.imbalances.contains { repaired.contains([$0.reason.rawValue, $0.subject]) }, "seed \(seed)")
        }
        if Seeds.areOwn { #expect(moves > 0) }
    }

    /// Three hours, in which each pod's usage varies in both directions. Packing fills nodes up to ten points below the
    /// limit, so it bears only the noise that stays within those.
    @Test(arguments: [(false, 20), (true, 6)]) func movesNoPodBackUnderNoise(alsoPacking: Bool, percent: Int) {
        var counts = [0, 0]
        for seed in Seeds.of(1...30) {
            var cluster = Cluster(seed: seed, mayShareNodes: alsoPacking)
            var left: [PodName: Set<String>] = [:]
            for round in 0..<36 {
                for move in cluster.run(balancing: !alsoPacking || round % 2 == 0, noisePercent: percent).moves {
                    #expect(left[move.pod]?.contains(move.to) != true, "seed \(seed), round \(round): \(move)")
                    left[move.pod, default: []].insert(move.from)
                    counts[round < 18 ? 0 : 1] += 1
                }
            }
        }
        if Seeds.areOwn { #expect(counts[1] * 10 < counts[0], "\(counts)") }
    }

    @Test func comesToRestWithSpikesAndNoise() {
        var counts = [0, 0]
        for seed in Seeds.of(1...10, short: 1...5) {
            var quiet = Cluster(seed: seed)
            _ = quiet.run(balancing: true, seconds: 60)
            #expect(quiet.run(balancing: true, spike: 3000).moves == [], "seed \(seed)")
            var noisy = Cluster(seed: seed)
            for minute in 0..<30 {
                counts[minute < 15 ? 0 : 1] +=
                    noisy.run(balancing: true, noisePercent: 20, spike: 3000, seconds: 60).moves.count
            }
        }
        if Seeds.areOwn { #expect(counts[1] * 20 < counts[0], "\(counts)") }
    }

    /// A node just below the limit can still exceed it by chance, but that starts no series of moves.
    @Test func restsWithAveragedSamples() {
        for seed in Seeds.of(1...8, short: 1...2) {
            var cluster = Cluster(seed: seed)
            cluster.smooths = true
            let minutes = (0..<60).filter { _ in
                !cluster.run(balancing: true, noisePercent: 20, spike: 3000, seconds: 60).moves.isEmpty
            }
            #expect(minutes.count { $0 >= 15 } <= 1, "seed \(seed): moves in the minutes \(minutes)")
        }
    }

    @Test func ignoresTheLoadAfterARestart() {
        for seed in Seeds.of(1...10) {
            var cluster = Cluster(seed: seed)
            _ = cluster.run(balancing: true)
            cluster.contents.pods[0].mobility.runningSinceSeconds = cluster.contents.nowSeconds
            let usual = cluster.run(balancing: true, seconds: 0).moves
            cluster.usage[cluster.contents.pods[0].name, default: .zero].x += 3000
            #expect(cluster.run(balancing: true).moves == usual, "seed \(seed)")
        }
    }

    /// Separating replicas takes no node that packing has freed, so each further packing lowers the nodes in use.
    @Test func andPackingComeToRestIfReplicasShareNodes() {
        // With seed 60, a pod gets its target only after another pod of its workload has left that.
        for seed in Seeds.of(1...100, short: Array(1...9) + [60]) {
            var cluster = Cluster(seed: seed)
            let plans: [ConsolidationPlan] = (0..<10).map { cluster.run(balancing: $0 % 2 == 0, seconds: 7200) }
            #expect(plans.dropFirst().flatMap(\.openedNodes) == [], "seed \(seed)")
            #expect(plans.suffix(2).flatMap(\.moves) == [], "seed \(seed)")
        }
    }

    @Test func andPackingComeToRestTogether() {
        for seed in Seeds.of(1...100) {
            var cluster = Cluster(seed: seed, mayShareNodes: true)
            _ = cluster.run(balancing: true)
            _ = cluster.run(balancing: false)
            cluster.contents.nowSeconds += 7200
            #expect(cluster.run(balancing: true).moves == [], "seed \(seed)")
        }
    }
}
