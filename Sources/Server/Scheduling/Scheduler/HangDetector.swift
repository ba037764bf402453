import APIClient
import StrategyHost

/// Detects a strategy that does not return from a call.
///
/// Counts only the time in which it computes or sleeps, as for a strategy in a worker process.
struct HangDetector {
    static let interval = Duration.milliseconds(250)
    private static let callDurationMax = Duration.seconds(1)

    private var call: StrategyCalls.Call?
    private var timer = CallTimer()

    /// - Parameter usage: Of the calling thread.
    /// - Returns: Whether to give up `current`, the call in progress.
    mutating func check(at current: StrategyCalls.Call?, usage: ProcessUsage?) -> Bool {
        guard let current, current == call else {
            call = current
            timer = CallTimer(interval: Self.interval, usage: usage)
            return false
        }
        timer.tick(usage)
        return timer.exceeds(Self.callDurationMax)
    }

    /// Returns true when a call does not return, and false when the task is cancelled.
    static func detects(_ calls: StrategyCalls, _ time: any TimeSource) async -> Bool {
        var detector = HangDetector()
        while true {
            do { try await time.sleep(for: interval) } catch { return false }
            let call = calls.current
            if detector.check(at: call, usage: call == nil ? nil : calls.usage) { return true }
        }
    }
}
