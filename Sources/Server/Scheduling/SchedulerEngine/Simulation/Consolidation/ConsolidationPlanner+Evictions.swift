// A command cannot choose the node of an evicted pod's replacement. So it plans an eviction only if the cluster's
// scheduler would serve the plan by itself.

extension ConsolidationPlanner {
    mutating func keepToScheduler(_ pod: PodEntry, _ cache: ClassCache, _ found: inout Candidates) {
        guard !limits.reservesTargets, limits.drainedNodes.isEmpty, !found.nodes.isEmpty, !facts.surges(pod.description)
        else { return }
        let feasible: [Int] = engine.table.nodes.indices.filter { cache.feasible[$0] != 0 }
        let likely: [Int] =
            limits.options.balances
            ? favorites(among: feasible, for: pod, cache)
            : emptyFavorites(among: feasible, over: found.nodes, pod, cache)
        let allowed: Set<Int> = Set(found.nodes)
        guard let other = likely.first(where: { !allowed.contains($0) }) else {
            if !likely.isEmpty { found.nodes = likely }
            return
        }
        let name: String = engine.nodeName(at: other) ?? ""
        let place: String =
            limits.options.balances ? "\(name), which does not help" : "the empty node \(name); cordon it"
        let text: String = "cannot surge, and the cluster's scheduler may place its replacement on \(place)"
        found = Candidates(nodes: [], cause: KeptNode.Cause(.noSurge, pod: pod.description.name, text))
    }

    /// The empty nodes that the scheduler may prefer to all targets. Kubernetes' default scores usually do.
    private mutating func emptyFavorites(
        among nodes: [Int], over targets: [Int], _ pod: PodEntry, _ cache: ClassCache
    ) -> [Int] {
        let empty = nodes.filter { attractsPods($0) }
        guard limits.sharesStrategy, !empty.isEmpty else { return empty }
        return favorites(among: empty + targets, for: pod, cache).filter(empty.contains)
    }

    /// The nodes to which the scheduler gives the highest score.
    private mutating func favorites(among nodes: [Int], for pod: PodEntry, _ cache: ClassCache) -> [Int] {
        let totals =
            limits.sharesStrategy
            ? engine.totals(pod.podClass, cache) : engine.kubernetesTotals(pod.podClass, cache, ScoreWeights())
        guard let scores = totals else { return nodes }
        let highest: Int32 = nodes.reduce(.min) { max($0, scores[$1]) }
        return nodes.filter { scores[$0] == highest }
    }

    /// Whether a node is empty, and the run does not taint it. In a later plan of a run, the run may have emptied it.
    private func attractsPods(_ node: Int) -> Bool {
        limits.movablePods == nil && !wasInUse[node] && !engine.isInUse(node)
            && engine.table.nodes[node]?.description.taints.contains { $0.effect == .preferNoSchedule } == false
    }
}
