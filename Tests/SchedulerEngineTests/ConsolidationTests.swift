import CaseFiles
import SchedulerEngine
import SchedulerScript
import SeededRandomness
import Testing

@Suite struct AConsolidationPlan {
    @Test(arguments: try Case.load("consolidation") + Case.load("plan-rules"))
    func followsTheRules(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }

    @Test func canBeExecutedInOrderAndLeavesNothingForASecondRun() {
        var freed = 0
        var repeated = 0
        for seed in Seeds.of(1...60) {
            let cluster: ClusterContents = randomCluster(seed: seed)
            let plan: ConsolidationPlan = plan(for: cluster, ConsolidationLimits(), seed: seed)
            let after: ClusterContents = execute(plan, on: cluster, seed: seed)
            if let node = self.plan(for: after, ConsolidationLimits(), seed: seed).freedNodes.first {
                // A plan does not send a moved pod with a rule about zones to yet another zone. A second plan may.
                let guests: Set<PodName> = Set(plan.moves.filter { $0.to == node }.map(\.pod))
                let rules: [InterPodRules] = after.pods.filter { guests.contains($0.name) }.map(\.interPodRules)
                let keys: [String] = rules.flatMap { $0.antiAffinity.map(\.topologyKey) + $0.spread.map(\.topologyKey) }
                #expect(keys.contains(NodeDescription.zoneLabel), "seed \(seed): a second run frees \(node)")
                repeated += 1
            }
            freed += plan.freedNodes.count
        }
        guard Seeds.areOwn else { return }
        #expect(freed > (Seeds.areAll ? 200 : 0), "the clusters have nodes to free")
        #expect(repeated <= 3)
    }

    @Test func staysWithinItsLimits() {
        for seed in Seeds.of(1...20) {
            let cluster: ClusterContents = randomCluster(seed: seed)
            let limits = ConsolidationLimits(evictionsMax: Int(seed), evictionsPerNodeMax: 4)
            let plan: ConsolidationPlan = plan(for: cluster, limits, seed: seed)
            #expect(plan.moves.count <= limits.evictionsMax, "seed \(seed)")
            for moves in Dictionary(grouping: plan.moves, by: \.from).values {
                #expect(moves.count <= 4, "seed \(seed)")
            }
            _ = execute(plan, on: cluster, seed: seed)
        }
    }

    /// Twelve nodes are searched in all combinations, and sixteen one after the other.
    @Test(arguments: [12, 16]) func withPricesCanBeExecutedAndLowersTheCost(nodeCount: Int) {
        var opened = 0
        for seed in Seeds.each(1...5) {
            var cluster: ClusterContents = randomCluster(seed: seed)
            cluster.nodes.removeLast(cluster.nodes.count - nodeCount)
            let occupied: [String?] = cluster.nodes.dropFirst().map(\.name)
            cluster.pods.removeAll { !occupied.contains($0.nodeName) }
            let prices = Dictionary(uniqueKeysWithValues: cluster.nodes.enumerated().map { ($1.name, Double($0 + 1)) })
            var limits = ConsolidationLimits()
            limits.options.permissions = [.singleReplicas]
            var simulation = PlacementSimulation(of: cluster, strategy: BuiltInStrategy())
            let plan: ConsolidationPlan = simulation.consolidate(limits, prices: prices).plan
            let inUse = Set(execute(plan, on: cluster, seed: seed).pods.compactMap(\.nodeName))
            #expect(inUse == Set(plan.keptNodes.map(\.name)) && inUse.isDisjoint(with: plan.freedNodes), "seed \(seed)")
            func cost(_ nodes: [String]) -> Double { nodes.compactMap { prices[$0] }.reduce(0, +) }
            #expect(cost(plan.openedNodes) < cost(plan.freedNodes), "seed \(seed)")
            opened += plan.openedNodes.count
        }
        if Seeds.areOwn { #expect(opened > 0) }
    }

    /// The pods fill three nodes that cost 1 each to 95 %. Every other node has their size, and costs more.
    @Test func findsTheCheapestNodes() throws {
        for seed in Seeds.each(1...8) {
            var random = SeededRandom(seed: seed)
            var lines: [String] = (0..<10).map { "node n\($0) cpu=100" }
            for _ in 0..<3 {
                let sizes: [Int] = (0..<3).map { _ in 15 + random.below(12) }
                for size in sizes + [95 - sizes.reduce(0, +)] {
                    lines.append(
                        "pod default/p\(lines.count) cpu=\(size) owner=o\(lines.count) node=n\(3 + lines.count % 7)")
                }
            }
            lines.append("consolidate all" + (0..<10).map { " price=n\($0):\($0 < 3 ? 1 : 2)" }.joined())
            let kept: [Substring] = try Script.play(lines).filter { $0.hasPrefix("keep") }.map {
                $0.split(separator: " ")[1]
            }
            #expect(kept == ["n0", "n1", "n2"], "seed \(seed)")
        }
    }

    /// Also checks what holds for every plan.
    private func plan(for cluster: ClusterContents, _ limits: ConsolidationLimits, seed: UInt64) -> ConsolidationPlan {
        var sorted: ClusterContents = cluster
        sorted.sortByName()
        var limits: ConsolidationLimits = limits
        limits.options.permissions = [.singleReplicas]
        var simulation = PlacementSimulation(of: sorted, strategy: BuiltInStrategy())
        let plan: ConsolidationPlan = simulation.consolidate(limits).plan
        let before: ClusterUse = simulation.useBefore
        let after: ClusterUse = simulation.use
        #expect(Set(plan.moves.map(\.pod)).count == plan.moves.count, "seed \(seed): a pod moves twice")
        #expect(Set(plan.moves.map(\.from)) == Set(plan.freedNodes), "seed \(seed): a move frees no node")
        #expect(plan.keptNodes.map(\.name) == after.nodesInUse, "seed \(seed): a node stays without a reason")
        #expect(after.nodesInUse.count == before.nodesInUse.count - plan.freedNodes.count, "seed \(seed)")
        #expect(after.nodesInUse.count >= after.nodesMin, "seed \(seed)")
        #expect(after.redundancyLost(since: before) == [], "seed \(seed)")
        return plan
    }

    /// Checks each move with a scheduler's filters, and returns the cluster after all.
    private func execute(_ plan: ConsolidationPlan, on cluster: ClusterContents, seed: UInt64) -> ClusterContents {
        var engine = SchedulerEngine()
        for node in cluster.nodes { engine.upsert(node) }
        for pod in cluster.pods { engine.upsert(pod, now: .zero) }
        for move in plan.moves {
            guard var pod = engine.pod(named: move.pod)?.successor else { continue }
            #expect(pod.mobility.anchor == nil && pod.owner != nil, "seed \(seed): \(move.pod) must stay")
            engine.remove(pod: move.pod)
            engine.upsert(pod, now: .zero)
            let feasible: Set<String> = engine.feasibleNodes(for: move.pod)
            #expect(feasible.contains(move.to), "seed \(seed): \(move.pod) does not fit on \(move.to)")
            pod.nodeName = move.to
            engine.upsert(pod, now: .zero)
        }
        return engine.contents
    }

    /// Sixteen nodes of two sizes in three zones, and workloads with all kinds of rules, spread over them.
    private func randomCluster(seed: UInt64) -> ClusterContents {
        var random = SeededRandom(seed: seed)
        var engine = SchedulerEngine(.init(seed: seed))
        for number in 0..<16 {
            let size: SaturatingInt = random.pick([8, 16])
            engine.upsert(
                NodeDescription(
                    name: "n\(number)",
                    labels: [NodeDescription.hostnameLabel: "n\(number)", NodeDescription.zoneLabel: "z\(number % 3)"],
                    allocatable: ResourceAmounts(milliCPU: size * 1000, memoryBytes: size << 32, pods: 110)))
        }
        for number in 0..<20 {
            for pod in randomWorkload("w\(number)", &random) { engine.upsert(pod, now: .zero) }
        }
        while true { if case .idle = engine.next(now: .zero) { break } }
        var contents: ClusterContents = engine.contents
        contents.pods.removeAll { $0.nodeName == nil }
        return contents
    }

    private func randomWorkload(_ name: String, _ random: inout SeededRandom) -> [PodDescription] {
        let selector = LabelSelector([LabelRequirement("app", .in, [name])])
        let key: String = random.pick([NodeDescription.hostnameLabel, NodeDescription.zoneLabel])
        var rules = InterPodRules()
        var mobility = PodMobility()
        mobility.ownerName = name
        mobility.isReady = true
        switch random.below(20) {
        case 0..<4:
            rules.antiAffinity = [PodAffinityTerm(topologyKey: key, selector: selector, namespaces: ["default"])]
        case 4..<7: rules.spread = [SpreadConstraint(topologyKey: key, skewMax: 1, selector: selector)]
        case 7: mobility.anchor = random.pick([.localData, .optedOut, .runsOnce])
        default: break
        }
        let amounts = ResourceAmounts(
            milliCPU: SaturatingInt(random.between(1...12) * 250),
            memoryBytes: SaturatingInt(random.between(1...8) << 30))
        return (0...random.below(4)).map { number in
            var pod = PodDescription(
                name: PodName("default", "\(name)-\(number)"), uid: "\(name)-\(number)", labels: ["app": name],
                requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: name, isReplica: true,
                interPodRules: rules)
            pod.mobility = mobility
            return pod
        }
    }
}
