import SchedulerEngine

/// When the usage is read for a strategy, and whether it is fresh.
struct UsageSampling {
    enum State: Equatable, Sendable {
        /// Before the first reading.
        case awaited
        case fresh
        /// Requests take its place.
        case missing(reason: String)
    }

    static let conditionType: String = "UsageAvailable"
    private static let intervals: ClosedRange<Duration> = .seconds(5)...(.seconds(60))
    /// Reading takes at most this fraction of the time, within these intervals.
    private static let pauseFactor: Int = 20
    /// The last sample is used for so long after it was read.
    static let ageMax: Duration = .seconds(120)

    private(set) var state: State = .awaited
    private(set) var nextAt: Duration = .zero
    private var freshUntil: Duration

    /// - Parameter expectedUntil: Until then, a reading without metrics does not count.
    init(expectedUntil: Duration = .zero) { freshUntil = expectedUntil }

    mutating func add(_ reading: UsageReading, to engine: inout SchedulerEngine, now: Duration) {
        nextAt =
            now + min(max(reading.duration * Self.pauseFactor, Self.intervals.lowerBound), Self.intervals.upperBound)
        if !reading.sample.isEmpty {
            state = .fresh
            freshUntil = now + Self.ageMax
        } else if now < freshUntil {
            return
        } else {
            state = .missing(reason: reading.failure ?? "the cluster has no metrics; install metrics-server")
        }
        engine.record(reading.sample, now: now)
    }
}
