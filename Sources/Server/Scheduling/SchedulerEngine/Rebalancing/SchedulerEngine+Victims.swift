extension SchedulerEngine {
    /// The pods that the replacements of a drain would preempt, if no node is added.
    ///
    /// - Parameter moves: All moves of the drain. Those with a target come first.
    public func victims(of moves: [PodMove]) -> [PodDescription] {
        let lowest: Int32 = pods.values.lazy.map(\.description.priority).min() ?? 0
        let unplaced: [PodDescription] = moves.filter { !$0.hasTarget }.compactMap { activePod(of: $0)?.description }
        guard unplaced.contains(where: { $0.mayPreempt && $0.priority > lowest }) else { return [] }
        let targets: [String: String] = Dictionary(moves.map { ($0.uid, $0.to) }) { first, _ in first }
        let sources: Set<String> = Set(moves.map(\.from))
        var cluster: ClusterContents = contents
        for index in cluster.nodes.indices where sources.contains(cluster.nodes[index].name) {
            cluster.nodes[index].isUnschedulable = true
        }
        cluster.pods = cluster.pods.compactMap { pod in
            guard let target = targets[pod.uid] else { return pod.nodeName == nil ? nil : pod }
            var moved: PodDescription = pod.successor
            moved.nodeName = target.isEmpty ? nil : target
            return pod.owner == nil ? nil : moved
        }
        var simulation: PlacementSimulation = PlacementSimulation(of: cluster, strategy: BuiltInStrategy())
        // Only a victim has come from a node.
        return simulation.run().filter { $0.from != nil }.compactMap { pods[$0.pod]?.description }
    }
}
