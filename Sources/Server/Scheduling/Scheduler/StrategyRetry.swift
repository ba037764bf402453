/// When strategies that were rejected, or whose calls fail, are loaded again. Has no clock.
struct StrategyRetry {
    private static let pauses: ClosedRange<Duration> = .seconds(5)...Duration.seconds(300)

    private var pause: Duration = pauses.lowerBound
    /// Nil unless a strategy has failed since the last attempt.
    private var dueAt: Duration?
    private var triedAt: Duration?

    /// - Parameter dueAt: The first attempt; nil for the shortest pause after the first failure.
    init(dueAt: Duration? = nil) { self.dueAt = dueAt }

    /// Returns when to try again. A strategy that has worked for twice the longest pause starts with the shortest.
    mutating func next(afterFailureAt now: Duration) -> Duration {
        if let dueAt { return dueAt }
        if let triedAt, now - triedAt > Self.pauses.upperBound * 2 { pause = Self.pauses.lowerBound }
        dueAt = now + pause
        return now + pause
    }

    mutating func recordAttempt(now: Duration) {
        pause = min(pause * 2, Self.pauses.upperBound)
        dueAt = nil
        triedAt = now
    }
}
