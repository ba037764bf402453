/// How many pods of a workload may await a proven replacement at once.
public struct MovePace: Sendable {
    public let movesMax: Int
    /// Those of them that leave before their replacements start.
    public let evictionsMax: Int

    public init(surgesMax: Int = 0, unavailableMax: Int = 0) {
        evictionsMax = max(1, unavailableMax)
        movesMax = max(surgesMax, evictionsMax)
    }
}
