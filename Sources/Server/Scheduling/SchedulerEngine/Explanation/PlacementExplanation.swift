/// Where a pod may run, and why.
public struct PlacementExplanation: Sendable {
    /// The results of filters and scores for one node.
    public struct Node: Sendable {
        public var name: String
        /// All filters that exclude the node; empty if the pod fits.
        public var obstacles: [Obstacle] = []
        /// The parts of its score. Empty if the strategy does not report them.
        public var scores: [ScorePart] = []
        /// The sum of `scores`, or the score of the strategy.
        public var score = 0
        /// Without the pod; nil unless it fits and the strategy reads usage.
        public var usage: ResourceAmounts?
        /// What would make the pod fit on this node.
        public var changes = PlacementChanges()

        public var isFeasible: Bool { obstacles.isEmpty }
    }

    /// A filter that excludes a node.
    public struct Obstacle: Sendable {
        /// The name of Kubernetes' plugin.
        public var filter: String
        public var reason: String
        /// How much the node lacks of each resource. CPU is in thousandths of a core.
        public var missing: [ExtendedAmount] = []
    }

    /// The best node first; then those on which the pod does not fit, the smallest change first.
    public var nodes: [Node] = []

    /// Nil unless the strategy reads usage.
    public var expectedUsage: ResourceAmounts?

    public var feasibleCount: Int { nodes.count(where: \.isFeasible) }

    /// The smallest change that would make the pod fit, if it fits nowhere.
    public var smallestChange: PlacementChanges? {
        guard let first = nodes.first, !first.isFeasible else { return nil }
        return first.changes
    }
}

extension SchedulerEngine {
    /// Explains where a waiting pod may run now; nil if there is no such pod.
    ///
    /// Room that is reserved for more important pods counts as taken.
    public mutating func explain(_ name: PodName) -> PlacementExplanation? {
        adoptStrategy()
        guard let podClass = pods[name]?.podClass else { return nil }
        var explanation = PlacementExplanation()
        let cache = evaluate(podClass)
        _ = narrow(podClass, cache, for: pods[name])
        let explainer = NodeExplainer(podClass, cache, table)
        for node in 0..<table.slotCount where cache.feasible[node] == 0 {
            if let excluded = explainer.exclusion(of: node, table, devices) { explanation.nodes.append(excluded) }
        }
        let feasible = scoredNodes(podClass, cache).sorted { $0.score > $1.score }
        explanation.nodes.sort { $0.changes.isSmaller(than: $1.changes) }
        explanation.nodes = feasible + explanation.nodes
        if !feasible.isEmpty, weights(for: podClass) == nil, let usage = clusterInputs.usageInput {
            explanation.expectedUsage = ResourceAmounts(usage.expectedUsage(of: podClass), at: 0, stride: 1)
        }
        return explanation
    }

    /// The feasible nodes with Kubernetes' scores.
    private mutating func scoredNodes(
        _ podClass: PodClass, _ cache: ClassCache, _ weights: ScoreWeights
    ) -> [PlacementExplanation.Node] {
        kubernetesScores.parts(podClass, cache, weights, table, &counters, &interPod).compactMap { node, parts in
            (table.nodes[node]?.description.name).map { PlacementExplanation.Node(name: $0, scores: parts) }
        }
    }

    /// The feasible nodes with their scores.
    private mutating func scoredNodes(_ podClass: PodClass, _ cache: ClassCache) -> [PlacementExplanation.Node] {
        guard cache.feasibleCount > 0 else { return [] }
        if let weights = weights(for: podClass) { return scoredNodes(podClass, cache, weights) }
        let input = strategyInput(podClass, cache)
        guard strategy.score(input) else {
            cache.strategyScores(table).invalidate()
            return scoredNodes(podClass, cache, ScoreWeights())
        }
        let added = AddedRules(to: input, reads: strategy.decidesWith)
        let avoided: Set<Int> = nodesWithMajority(after: podClass, cache)
        return (0..<table.slotCount).compactMap { node in
            guard cache.feasible[node] != 0, let name = table.nodes[node]?.description.name else { return nil }
            var explained = PlacementExplanation.Node(name: name, scores: strategy.explain(node, input) ?? [])
            explained.usage = clusterInputs.usageInput.map { ResourceAmounts($0.used, at: node, stride: table.stride) }
            explained.score = Int(cache.strategyScores(table).scores[node])
            guard added != nil || avoided.contains(node) else { return explained }
            if explained.scores.isEmpty {
                let own = explained.score
                explained.scores = [ScorePart(name: "Strategy", weight: 1, raw: own, normalized: own)]
            }
            explained.scores += added?.parts(of: node) ?? []
            explained.score += Int(added?.score(of: node) ?? 0)
            if avoided.contains(node) {
                explained.scores.append(ScorePart(name: "QuorumApart", weight: 1, raw: 1, normalized: -explained.score))
                explained.score = 0
            }
            return explained
        }
    }
}

extension PlacementExplanation.Node {
    fileprivate init(name: String, scores: [ScorePart]) {
        self.init(name: name)
        self.scores = scores
        score = scores.reduce(0) { $0 + $1.weight * $1.normalized }
    }
}

extension ResourceAmounts {
    /// Reads the rows cpu and memory.
    fileprivate init(_ rows: AmountColumn, at index: Int, stride: Int) {
        self.init(milliCPU: rows[index], memoryBytes: rows[stride + index])
    }
}
