internal import CSchedulerABI

/// The soft rules that a strategy does not read, as additions to its scores.
///
/// The range of the strategy's scores counts like one of Kubernetes' scores with weight 1, and the rules have their
/// default weights. So a strategy has the influence that a score plugin has in kube-scheduler.
@safe public struct AddedRules {
    @safe private struct Rule {
        var name: String
        var weight: Int32
        var scores: UnsafePointer<Int32>
    }

    private var rules: [Rule] = []
    private var crowdedNode: Int?
    /// The strategy's points that equal one point of Kubernetes' scores.
    private var unit: Int32 = 1
    /// Exceeds the sum of all other weights.
    private static let replicasWeight: Int32 = 13

    /// Returns nil if there is nothing to add. Valid as long as the input.
    ///
    /// - Parameters:
    ///   - input: Contains the strategy's scores, which are in their valid range.
    ///   - reads: The strategy's MARTLET_READS_...
    public init?(to input: StrategyInput, reads: UInt64) {
        guard reads & MARTLET_READS_SOFT_RULES == 0 else { return nil }
        let pod = unsafe input.pod.pointee
        func add(_ rule: SoftRule, _ scores: UnsafePointer<Int32>?, unlessRead capability: UInt64 = 0) -> [Rule] {
            guard reads & (capability | MARTLET_READS_HOST_SCORES) == 0, let scores = unsafe scores else { return [] }
            return [unsafe Rule(name: rule.name, weight: rule.weight(ScoreWeights()), scores: scores)]
        }
        rules += unsafe add(.spread, pod.spread_scores, unlessRead: MARTLET_READS_SPREAD)
        rules += unsafe add(.podAffinity, pod.pod_affinity_scores)
        rules += unsafe add(.nodeAffinity, pod.node_affinity_scores, unlessRead: MARTLET_READS_PREFERRED_AFFINITY)
        rules += unsafe add(.taints, pod.taint_scores, unlessRead: MARTLET_READS_TAINTS)
        rules += unsafe add(.devices, pod.device_scores)
        if reads & MARTLET_READS_PEERS == 0, unsafe pod.crowded_node >= 0 { crowdedNode = unsafe Int(pod.crowded_node) }
        guard !rules.isEmpty || crowdedNode != nil else { return nil }
        var range = ComparedScore.Range()
        for node in 0..<input.nodeCount where unsafe pod.feasible[node] != 0 {
            range.include(min(max(unsafe input.scores[node], 0), MARTLET_SCORE_MAX))
        }
        if range.least < range.most { unit = (range.most - range.least + 99) / 100 }
    }

    /// What is added to the score of a feasible node; at most 24 million.
    public func score(of node: Int) -> Int32 {
        var sum: Int32 = crowdedNode == nil || crowdedNode == node ? 0 : 100 * Self.replicasWeight
        for rule in rules { sum += unsafe rule.weight * rule.scores[node] }
        return sum * unit
    }

    /// The parts of ``score(of:)``.
    func parts(of node: Int) -> [ScorePart] {
        func part(_ name: String, _ weight: Int32, _ score: Int32) -> ScorePart {
            ScorePart(name: name, weight: Int(weight * unit), raw: Int(score), normalized: Int(score))
        }
        let parts = rules.map { part($0.name, $0.weight, unsafe $0.scores[node]) }
        guard let crowdedNode else { return parts }
        return parts + [part("ReplicasApart", Self.replicasWeight, node == crowdedNode ? 0 : 100)]
    }
}
