/// Scores nodes as Kubernetes' default profile does. Reuses its memory for each decision.
struct KubernetesScores {
    private var totals = Column<Int32>(count: 0)
    private var numbers: [Column<Int32>] = []

    /// Returns the scores that compare feasible nodes. Valid until the next call.
    ///
    /// - Parameter spreadsByDefault: Whether pods without constraints of their own are spread.
    mutating func compared(
        _ pod: PodClass, _ cache: ClassCache, _ weights: ScoreWeights, _ table: borrowing NodeTable,
        _ counters: inout PodCounters, _ index: inout InterPodIndex, spreadsByDefault: Bool = true
    ) -> [ComparedScore] {
        if numbers.first?.count != table.stride { numbers = (0..<2).map { _ in Column(count: table.stride) } }
        let (count, feasible) = (table.slotCount, cache.feasible)
        var scores: [ComparedScore] = []
        func add(_ rule: SoftRule, _ scale: ComparedScore.Scale, _ numbers: Column<Int32>) {
            scores.append(ComparedScore(rule, rule.weight(weights), scale, numbers, feasible, count: count))
        }
        if spreadsByDefault || !pod.isSpreadByDefault,
            let spread = PodTopologySpreadScore(pod, cache, table, &counters, &index)
        {
            spread.write(to: numbers[0], count: count)
            add(.spread, .leastIsBest, numbers[0])
        }
        if let preferences = cache.demand?.preferences {
            add(.nodeAffinity, .moreIsBetter, preferences)
        }
        if let taints = cache.demand?.avoidedTaints {
            add(.taints, .lessIsBetter, taints)
        }
        if let affinity = InterPodAffinityScore(pod, weights, table, &counters, &index) {
            affinity.write(to: numbers[1], count: count)
            add(.podAffinity, .fullRange, numbers[1])
        }
        if let preferences = cache.devices?.preferences {
            add(.devices, .moreIsBetter, preferences)
        }
        return scores
    }

    /// Returns the score of every feasible node, without what is equal for all. Valid until the next call.
    mutating func totals(
        _ pod: PodClass, _ cache: ClassCache, _ weights: ScoreWeights, _ table: borrowing NodeTable,
        _ counters: inout PodCounters, _ index: inout InterPodIndex
    ) -> Column<Int32>? {
        guard let own = cache.requests?.scores(table) else { return nil }
        let compared = compared(pod, cache, weights, table, &counters, &index)
        let images = weights.imageLocality > 0 ? ImageScores(pod, table) : nil
        if compared.isEmpty, images == nil { return own }
        if totals.count != table.stride { totals = Column(count: table.stride) }
        totals.copy(from: own)
        for score in compared { score.add(to: totals, cache.feasible, count: table.slotCount) }
        images?.add(to: totals, weights.imageLocality)
        return totals
    }

    /// Returns the parts of each feasible node's score.
    mutating func parts(
        _ pod: PodClass, _ cache: ClassCache, _ weights: ScoreWeights, _ table: borrowing NodeTable,
        _ counters: inout PodCounters, _ index: inout InterPodIndex
    ) -> [(node: Int, parts: [ScorePart])] {
        let compared = compared(pod, cache, weights, table, &counters, &index)
        let (requests, images) = (pod.key.requests, ImageScores(pod, table))
        var all: [(node: Int, parts: [ScorePart])] = []
        for node in 0..<table.slotCount where cache.feasible[node] != 0 {
            let fit = table.fit(node, requests, weights.resources)
            let balanced = table.balancedAllocation(node, requests) ?? 0
            var parts: [ScorePart] = []
            parts.reserveCapacity(4 + compared.count)
            parts.append(ScorePart(weights.resources.strategy.name, weights.leastAllocated, fit, fit))
            parts.append(ScorePart("BalancedAllocation", weights.balancedAllocation, balanced, balanced))
            if cache.demand?.avoidedTaints == nil {
                parts.append(ScorePart("TaintToleration", weights.taintToleration, 0, 100))
            }
            if let score = images?.score(node) {
                parts.append(ScorePart("ImageLocality", weights.imageLocality, score, score))
            }
            for score in compared {
                let number = score.numbers[node]
                parts.append(
                    ScorePart(
                        score.rule.name, score.weight, number == ComparedScore.ignored ? 0 : number,
                        score.normalized(number)
                    ))
            }
            all.append((node, parts))
        }
        return all
    }
}

extension ScorePart {
    fileprivate init(_ name: String, _ weight: Int32, _ raw: Int32, _ normalized: Int32) {
        self.init(name: name, weight: Int(weight), raw: Int(raw), normalized: Int(normalized))
    }
}
