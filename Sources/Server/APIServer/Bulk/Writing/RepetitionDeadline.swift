import Synchronization

/// Limits the time for which the operations of a batch are repeated, from the first interruption of any of them.
final class RepetitionDeadline: Sendable {
    /// Enough for several elections.
    private static let durationMax: Duration = .seconds(30)

    private let end: Mutex<ContinuousClock.Instant?> = Mutex(nil)

    func hasTimeLeft(now: ContinuousClock.Instant = .now) -> Bool {
        end.withLock { end in
            let known: ContinuousClock.Instant = end ?? now + Self.durationMax
            end = known
            return now < known
        }
    }
}
