// Moving pods off nodes that are to be drained.

extension ConsolidationPlanner {
    /// Plans a move for each pod that has a target, and records why each other pod stays. Empty nodes are targets too.
    mutating func drain() {
        let names: [String] = limits.drainedNodes.sorted()
        let sources: [Int] = names.compactMap { engine.table.indexByName[$0] }
        targets = engine.table.nodes.indices.filter { acceptsMoves($0) && !sources.contains($0) }
        var count: Int
        // A pod may require one that moves after it.
        repeat {
            count = plan.moves.count
            plan.keptNodes = []
            for name in names {
                guard let node = engine.table.indexByName[name] else { continue }
                for pod in largestFirst(tenants(of: node), on: node) {
                    guard let cause = obstacle(toDraining: pod, from: node) else { continue }
                    plan.keptNodes.append(KeptNode(name: name, cause: cause))
                }
            }
        } while plan.moves.count > count && !plan.keptNodes.isEmpty
        plan.risks = risks()
    }

    /// Moves the pod, or returns why it stays. A user's drain outlasts passing causes, so these hide no lack of room.
    private mutating func obstacle(toDraining pod: PodEntry, from node: Int) -> KeptNode.Cause? {
        let causes: [KeptNode.Cause] = anchors.causes(of: pod)
        let passing: [KeptNode.Reason] = [.workloadNotReady, .disruptionBudget, .moving]
        guard causes.allSatisfy({ limits.options.isExplicitDrain && passing.contains($0.reason) }) else {
            return causes.first
        }
        let cause: KeptNode.Cause? = moveAnywhere(pod, from: node) ?? causes.first
        if cause == nil { commit() } else { trial.undo(in: &engine) }
        return cause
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
        return cause
    }
}
