public import APIErrors
public import Logging
import Synchronization

/// Logs requests that fail. What many requests fail for, such as a full disk, is logged once a minute with the number
/// of these requests.
public final class FailureLog: Sendable {
    private let time: any TimeSource
    private let repetitions = Mutex(RepeatedFailures())

    public init(time: any TimeSource) { self.time = time }

    /// - Parameter subject: What the request was for, such as the name of an object.
    public func warn(_ subject: String, _ error: APIError, _ logger: Logger) {
        let now = time.uptime
        guard let count = repetitions.withLock({ $0.add(error.message, now: now) }) else { return }
        let others = count == 0 ? "" : " (\(count) more since this was last logged)"
        logger.warning("\(subject): \(error.message)\(others)", metadata: ["code": "\(error.code)"])
    }
}

/// Decides which failures are logged. Has no clock.
struct RepeatedFailures: Sendable {
    static let period = Duration.seconds(60)
    static let textsMax = 256

    private struct Failure {
        var loggedAt: Duration
        var others = 0
    }

    /// By the hash of the text, which can quote a whole object.
    private var failures: [Int: Failure] = [:]

    /// - Returns: The number of failures with this text that were not logged; nil if this one is not to be logged.
    mutating func add(_ text: String, now: Duration) -> Int? {
        let key = text.hashValue
        if let known = failures[key], now - known.loggedAt < Self.period {
            failures[key]?.others += 1
            return nil
        }
        let others = failures[key]?.others ?? 0
        if failures[key] == nil, failures.count >= Self.textsMax {
            failures = failures.filter { now - $0.value.loggedAt < Self.period }
            if failures.count >= Self.textsMax { failures = [:] }
        }
        failures[key] = Failure(loggedAt: now)
        return others
    }
}
