/// When refused clients may try again: the later, the more are refused.
///
/// - Source: k8s.io/apiserver/pkg/util/flowcontrol/dropped_requests_tracker.go.
struct RetryTime: Sendable {
    private(set) var seconds = 1
    /// The refused requests of earlier seconds, the oldest first.
    private var history: [(second: Int64, count: Int)] = []
    private var current: (second: Int64, count: Int) = (0, 0)
    private var raisedAt: Int64 = .min / 2

    private static let secondsMax = 32

    /// Counts a refused request.
    ///
    /// - Returns: The seconds after which its client may try again.
    mutating func refuse(at now: Moment) -> Int {
        let second = now.nanoseconds / 1_000_000_000
        guard second != current.second else {
            current.count += 1
            return seconds
        }
        if current.count > 0 { history.append(current) }
        current = (second, 1)
        history.removeAll { second - $0.second > Int64(min(2 * seconds, Self.secondsMax)) }
        let count = history.reduce(0) { $0 + (second - $1.second <= Int64(seconds) ? $1.count : 0) }
        if second - raisedAt >= Int64(seconds), count >= 3 * seconds {
            (seconds, raisedAt) = (min(2 * seconds, Self.secondsMax), second)
        } else if count < seconds, seconds > 1 {
            seconds -= 1
        }
        return seconds
    }
}
