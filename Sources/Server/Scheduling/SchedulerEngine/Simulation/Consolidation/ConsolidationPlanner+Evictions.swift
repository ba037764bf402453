// A command cannot choose the node of an evicted pod's replacement. So it plans an eviction only if a scheduler with
// Kubernetes' default scores would serve the plan by itself.

extension ConsolidationPlanner {
    mutating func keepToScheduler(_ pod: PodEntry, _ cache: ClassCache, _ found: inout Candidates) {
        guard !limits.reservesTargets, limits.drainedNodes.isEmpty, !found.nodes.isEmpty, !facts.surges(pod.description)
        else { return }
        let feasible: [Int] = engine.table.nodes.indices.filter { cache.feasible[$0] != 0 }
        let likely: [Int] =
            limits.options.balances
            ? bestByDefault(of: feasible, for: pod, cache) : feasible.filter { attractsPods($0) }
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

    private mutating func bestByDefault(of nodes: [Int], for pod: PodEntry, _ cache: ClassCache) -> [Int] {
        guard let scores = engine.kubernetesTotals(pod.podClass, cache, ScoreWeights()) else { return nodes }
        let highest: Int32 = nodes.reduce(.min) { max($0, scores[$1]) }
        return nodes.filter { scores[$0] == highest }
    }

    /// Whether a node is empty, and the run does not taint it. In a later plan of a run, the run may have emptied it.
    private func attractsPods(_ node: Int) -> Bool {
        limits.movablePods == nil && !wasInUse[node] && !engine.isInUse(node)
            && engine.table.nodes[node]?.description.taints.contains { $0.effect == .preferNoSchedule } == false
    }
}
