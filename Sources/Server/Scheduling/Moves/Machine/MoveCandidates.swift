import SchedulerEngine

/// The moves that may begin, in order.
struct MoveCandidates: Sendable {
    typealias Verdicts = [(move: PodMove, verdict: MoveVerdict)]

    var moves: [PodMove]
    /// How many of them may begin.
    var countMax: Int
    /// UIDs of all pods that leave their nodes; nil if the moves need not free a node.
    var leaving: Set<String>?
    var skippedOwners: Set<String>

    /// Checks moves until enough of them are possible.
    func check(in engine: inout SchedulerEngine, _ conditions: MoveConditions) -> Verdicts {
        var verdicts: Verdicts = []
        var movingOwners: Set<String> = []
        for move in moves where movingOwners.count < countMax {
            if let owner = engine.owner(of: move), movingOwners.contains(owner) || skippedOwners.contains(owner) {
                continue
            }
            let verdict: MoveVerdict = engine.check(move, leaving: leaving, conditions)
            verdicts.append((move, verdict))
            if case .possible(let owner, _) = verdict { movingOwners.insert(owner) }
            if verdict == .outdated, !move.isDrain { break }
        }
        return verdicts
    }

    /// Reserves the places of the moves that are possible.
    ///
    /// - Parameter replacements: By the UID of the old pod.
    func reserve(
        for replacements: [String: PodDescription], in engine: inout SchedulerEngine, _ conditions: MoveConditions
    ) -> Verdicts {
        moves.map { ($0, engine.reserve($0, leaving: leaving, replacement: replacements[$0.uid], conditions)) }
    }
}
