import SchedulerEngine

/// What is left of a reviewed plan. Moves name their pods by UID, so none can run twice.
struct ReviewedMoves: Sendable {
    /// The next moves that can begin.
    private(set) var possible: [PodMove] = []
    /// The number of moves whose pods are gone.
    private(set) var done: Int = 0
    /// Whether the hourly limit keeps further moves from beginning.
    private(set) var isLimited: Bool = false

    init(
        _ moves: [PodMove], _ limits: ConsolidationLimits, owners: [String: OwnerDescription], nowSeconds: Int64,
        in engine: borrowing SchedulerEngine
    ) {
        var seen: Set<String> = []
        for var move in moves where seen.insert(move.uid).inserted {
            guard let pod = engine.pod(of: move) else {
                done += 1
                continue
            }
            guard let uid = pod.owner, !limits.sparedOwners.contains(uid), pod.nodeName == move.from,
                engine.obstacle(to: move, owners[uid], options: limits.options, nowSeconds: nowSeconds) == nil
            else { continue }
            let mayBeSkewed: Bool = move.balances == nil && owners[uid]?.replicas ?? 0 > 1
            let surges: Bool = pod.surgeObstacle(owners[uid], mayBeSkewed: mayBeSkewed) == nil
            guard surges || !move.surges else { continue }
            move.surges = surges
            if possible.count < limits.evictionsMax { possible.append(move) } else { isLimited = true }
        }
    }
}
