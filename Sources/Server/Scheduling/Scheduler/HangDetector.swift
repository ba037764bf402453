import APIClient
import StrategyHost

/// Detects a strategy that does not return from a call.
///
/// Counts checks instead of time, because the strategy did not run either if the whole process was suspended.
struct HangDetector {
    static let interval = Duration.milliseconds(250)
    /// A call that is seen again this many times has run for about a second.
    static let repetitionsMax = 4

    private var call: StrategyCalls.Call?
    private var repetitions = 0

    /// - Returns: Whether to give up `current`, the call in progress.
    mutating func check(at current: StrategyCalls.Call?) -> Bool {
        guard let current, current == call else {
            (call, repetitions) = (current, 0)
            return false
        }
        repetitions += 1
        return repetitions >= Self.repetitionsMax
    }

    /// Returns true when a call does not return, and false when the task is cancelled.
    static func detects(_ calls: StrategyCalls, _ time: any TimeSource) async -> Bool {
        var detector = HangDetector()
        repeat {
            do { try await time.sleep(for: interval) } catch { return false }
        } while !detector.check(at: calls.current)
        return true
    }
}
