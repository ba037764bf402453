private import Glibc
public import Wire

/// A source of time: the system clock, or a manual clock in tests.
public protocol TimeSource: Sendable {
    /// The time of day, for timestamps in objects.
    var now: Timestamp { get }
    /// Monotonic time since an arbitrary start, for delays and measurements.
    var uptime: Duration { get }
    /// Returns after `duration`, or throws `CancellationError` once the task is cancelled.
    func sleep(for duration: Duration) async throws
    /// Returns when ``uptime`` has reached `deadline`, or throws `CancellationError` once the task is cancelled.
    func wait(until deadline: Duration) async throws
}

extension TimeSource {
    public func wait(until deadline: Duration) async throws { try await sleep(for: deadline - uptime) }
}

/// The system clock.
public struct SystemTime: TimeSource {
    private static let start = ContinuousClock.now
    /// A hundred years. Objects can ask for any time, and the runtime traps at one that it cannot represent.
    private static let sleepMax = Duration.seconds(100 * 365 * 24 * 3600)

    public init() {}

    public var now: Timestamp { Timestamp.ofDay() }
    public var uptime: Duration { SystemTime.start.duration(to: .now) }

    public func sleep(for duration: Duration) async throws {
        try await Task.sleep(for: min(max(duration, .zero), Self.sleepMax))
    }
}

extension Timestamp {
    fileprivate static func ofDay() -> Timestamp {
        var time = timespec()
        unsafe clock_gettime(CLOCK_REALTIME, &time)
        return Timestamp(seconds: Int64(time.tv_sec), nanoseconds: Int32(time.tv_nsec))
    }
}
