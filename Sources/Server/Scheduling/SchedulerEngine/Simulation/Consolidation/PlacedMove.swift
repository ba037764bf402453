/// A move whose replacement has got a node.
public struct PlacedMove: Equatable, Sendable {
    /// Its target is that node.
    public var move: PodMove
    /// As it was before the move.
    public var pod: PodDescription
    public var replacement: PodName

    public init(_ move: PodMove, pod: PodDescription, replacement: PodName) {
        self.move = move
        self.pod = pod
        self.replacement = replacement
    }

    /// The move identifies the pod.
    public static func == (left: PlacedMove, right: PlacedMove) -> Bool {
        left.move == right.move && left.replacement == right.replacement
    }
}

extension ClusterContents {
    /// Turns the cluster into what it would be without the moves.
    public mutating func undo(_ moves: [PlacedMove]) {
        let names: Set<PodName> = Set(moves.flatMap { [$0.replacement, $0.pod.name] })
        pods.removeAll { names.contains($0.name) }
        pods += moves.map(\.pod)
    }
}

// The scheduler does not know the rules of a plan, so they are applied again to the nodes that it has chosen.
extension ConsolidationPlanner {
    /// Keeps the source of each move that does not help. A move counts the load of the helpful ones before it.
    mutating func judgePlacedMoves() {
        for move in limits.placed.map(\.move) {
            guard let cause = verdict(on: move) else { continue }
            plan.keptNodes.append(KeptNode(name: move.from, cause: cause))
        }
    }

    private mutating func verdict(on move: PodMove) -> KeptNode.Cause? {
        guard let pod = engine.pods[move.pod], case .placed(let source) = pod.state,
            let target = engine.table.indexByName[move.to]
        else { return .init(.noRoom, pod: move.pod, "has lost one of its two nodes") }
        trial.lift(pod, in: &engine)
        var found = Candidates(nodes: [target])
        if move.freesSource {
            // Preferences are left to the scheduler.
            keepPlaces(of: pod, &found)
            keepRoom(for: pod, &found)
        } else {
            found = balancingCandidates(for: pod, move, from: source, to: target)
        }
        // Devices can only be allocated on a node that this engine finds feasible.
        if found.nodes.isEmpty || pod.description.needsDevices {
            trial.undo(in: &engine)
        } else {
            trial.place(pod, on: target, in: &engine)
            _ = trial.commit()
        }
        guard found.nodes.isEmpty else { return nil }
        let reason: KeptNode.Reason = found.cause?.reason ?? .noRoom
        return .init(reason, pod: move.pod, breach(of: reason))
    }

    private mutating func balancingCandidates(for pod: PodEntry, _ move: PodMove, from source: Int, to target: Int)
        -> Candidates
    {
        var helps: Bool = move.balances == .usage
        for goal in spreadGoals.goals(of: pod.podClass, in: &engine)
        where goal.reason != .nodes || move.balances == .nodes {
            var additions: SpreadGoal.Additions = goal.additions(in: &engine)
            let before: Int = additions.movesNeeded(withPodOn: source)
            if additions.movesNeeded(withPodOn: target) < before { helps = true }
        }
        guard helps else { return Candidates(nodes: [], cause: .init(.skew, breach(of: .skew))) }
        var found: Candidates = candidates(for: pod, among: [target], except: [source])
        if move.balances == .nodes { keepSpread(of: pod, from: source, includingSoftGoals: true, &found) }
        return found
    }

    /// Follows the pod's name.
    private func breach(of rule: KeptNode.Reason) -> String {
        switch rule {
        case .skew: "would not improve the spread of its workload"
        case .redundancy: "would put too many pods of its workload on one node or in one zone"
        case .headroom: "would leave that node too little headroom"
        case .usage: "needs a node whose measured usage stays below \(limits.options.targetUsagePercentMax) %"
        default: "would break the plan's rule \(rule.rawValue)"
        }
    }
}
