internal import CSchedulerABI

/// The soft rules of a pod as scores from 0 to 100, for strategies. Reuses its memory for each decision.
struct SoftRuleScores {
    private var columns: [Column<Int32>] = []
    /// For the sum of a strategy's scores and the rules.
    private(set) var totals = Column<Int32>(count: 0)

    /// The weights with which ``describe(_:in:_:_:)`` needs its scores.
    static let weights: ScoreWeights = {
        var weights = ScoreWeights()
        weights.podTopologySpread = 1
        weights.interPodAffinity = 1
        weights.nodeAffinity = 1
        weights.taintToleration = 1
        weights.dynamicResources = 1
        return weights
    }()

    /// Adds scores to a strategy's input. They are valid until the next call.
    mutating func describe(
        _ scores: [ComparedScore], in pod: inout martlet_pod, _ cache: ClassCache, _ table: borrowing NodeTable
    ) {
        if totals.count != table.stride {
            totals = Column(count: table.stride)
            columns = SoftRule.allCases.map { [stride = table.stride] _ in Column(count: stride) }
        }
        for score in scores {
            let column = columns[score.rule.rawValue]
            column.fill(with: 0)
            score.add(to: column, cache.feasible, count: table.slotCount)
            switch score.rule {
            case .spread: unsafe pod.spread_scores = column.base
            case .podAffinity: unsafe pod.pod_affinity_scores = column.base
            case .nodeAffinity: unsafe pod.node_affinity_scores = column.base
            case .taints: unsafe pod.taint_scores = column.base
            case .devices: unsafe pod.device_scores = column.base
            }
        }
    }

    /// Returns the node that would have more than two thirds of a workload's replicas with one more.
    ///
    /// A strategy that avoids this node never leaves a workload on one node, and needs only two nodes for it.
    static func crowdedNode(_ replicas: PodCounter) -> Int? {
        // Such a node has at least two thirds already, so there are few others.
        guard replicas.nodeCount <= Int(replicas.total) / 3 + 1 else { return nil }
        var crowded: Int?
        replicas.forEachNode { node in
            if replicas.count(on: node) >= Workload.podsOnNodeMax(of: Int(replicas.total) + 1) { crowded = node }
        }
        return crowded
    }
}

extension SchedulerEngine {
    /// The soft rules of a class, as strategies get them. Valid until the next scores are computed.
    mutating func softRuleScores(_ pod: PodClass, _ cache: ClassCache) -> [ComparedScore] {
        kubernetesScores.compared(
            pod, cache, SoftRuleScores.weights, table, &counters, &interPod, spreadsByDefault: false)
    }
}
