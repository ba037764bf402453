// Moving pods off nodes that are to be drained.

extension ConsolidationPlanner {
    /// Plans a move for each pod that has a target, and records why each other pod stays. Empty nodes are targets too.
    mutating func drain() {
        let names: [String] = limits.drainedNodes.sorted()
        let sources: [Int] = names.compactMap { engine.table.indexByName[$0] }
        targets = engine.table.nodes.indices.filter { acceptsMoves($0) && !sources.contains($0) }
        for name in names {
            guard let node = engine.table.indexByName[name] else { continue }
            for pod in largestFirst(tenants(of: node), on: node) {
                guard let cause = anchors.causes(of: pod).first ?? moveAnywhere(pod, from: node) else { continue }
                plan.keptNodes.append(KeptNode(name: name, cause: cause))
            }
        }
        plan.risks = risks()
    }

    /// The pod has to leave, so the rules for targets are only preferences.
    ///
    /// - Returns: Why it stays; nil if it was moved.
    private mutating func moveAnywhere(_ pod: PodEntry, from node: Int) -> KeptNode.Cause? {
        var cause: KeptNode.Cause?
        for isLastAttempt in [false, true] {
            acceptsAnyTarget = isLastAttempt
            cause = move([pod], from: node, by: .strategy)?.cause
            if cause == nil { break }
            trial.undo(in: &engine)
        }
        commit()
        return cause
    }
}
