/// How many seats a priority level could use, over time.
struct SeatDemand: Sendable {
    private var seconds = 0.0
    private var sum = 0.0
    private var sumOfSquares = 0.0
    private var current = 0.0
    private var highest = 0.0

    /// Counts the current demand for a time that has passed.
    mutating func pass(seconds: Double) {
        self.seconds += seconds
        sum += current * seconds
        sumOfSquares += current * current * seconds
    }

    mutating func change(to seats: Int) {
        current = Double(seats)
        highest = max(highest, current)
    }

    /// What is known of a period, and of those before it.
    struct Summary: Equatable, Sendable {
        var highest = 0
        var average = 0.0
        var deviation = 0.0
        /// Rises at once and falls slowly: to half of it in five minutes.
        var smoothed = 0.0

        fileprivate static let smoothing = 0.977
    }

    /// Ends a period, and begins the next one.
    mutating func endPeriod(after previous: Summary) -> Summary {
        var summary = previous
        summary.highest = Int(highest)
        highest = current
        guard seconds > 0 else { return summary }
        summary.average = sum / seconds
        summary.deviation = max(0, sumOfSquares / seconds - summary.average * summary.average).squareRoot()
        let envelope = summary.average + summary.deviation
        summary.smoothed = max(envelope, Summary.smoothing * previous.smoothed + (1 - Summary.smoothing) * envelope)
        (seconds, sum, sumOfSquares) = (0, 0, 0)
        return summary
    }
}
