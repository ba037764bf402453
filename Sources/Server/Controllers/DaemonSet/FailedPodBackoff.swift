/// Backoff before failed pods are replaced, for each set and node: zero the first time, then increasing.
struct FailedPodBackoff: Sendable {
    static let first = Duration.seconds(1)
    static let longest = Duration.seconds(900)

    private struct Entry {
        var until: Duration
        var pause: Duration
    }

    private var entries: [String: Entry] = [:]

    /// Returns how long a failed pod must remain before it is replaced; nil if it can be replaced now.
    ///
    /// - Parameter now: The uptime.
    mutating func pause(_ key: String, now: Duration) -> Duration? {
        if let entry = entries[key], entry.until > now { return entry.until - now }
        let last = entries[key]
        // The backoff is reset after twice the longest backoff without a failure.
        let isForgotten = last.map { now - $0.until > Self.longest } ?? true
        let pause = isForgotten ? Self.first : min(Self.longest, (last?.pause ?? Self.first) * 2)
        entries[key] = Entry(until: now + pause, pause: pause)
        if entries.count > 1000 { entries = entries.filter { now - $0.value.until <= Self.longest } }
        return nil
    }
}
