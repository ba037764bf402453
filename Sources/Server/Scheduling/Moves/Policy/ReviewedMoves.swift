import SchedulerEngine

/// What is left of a reviewed plan. Moves name their pods by UID, so none can run twice.
struct ReviewedMoves: Sendable {
    /// Limits the time for which the engine makes no decision.
    private static let checksMax = 200

    /// The next moves that can begin.
    private(set) var possible: [PodMove] = []
    /// The number of moves whose pods are gone.
    private(set) var done = 0
    /// Why the first of the other moves has to wait.
    private(set) var obstacle: String?

    init(
        _ moves: [PodMove], _ limits: ConsolidationLimits, in engine: inout SchedulerEngine,
        _ conditions: MoveConditions
    ) {
        var checks = 0
        for move in moves {
            guard let owner = engine.owner(of: move) else {
                done += 1
                continue
            }
            guard !limits.sparedOwners.contains(owner), checks < Self.checksMax else { continue }
            switch engine.check(move, leaving: nil, conditions) {
            case .outdated: continue
            case .blocked(let message), .rejected(_, let message): obstacle = obstacle ?? message
            case _ where possible.count < limits.evictionsMax: possible.append(move)
            default: obstacle = obstacle ?? "maxEvictionsPerHour leaves 0 moves"
            }
            checks += 1
        }
    }
}
