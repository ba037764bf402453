/// The state of the queues when a request was last taken from one, in seconds of a seat.
struct DispatchFigures: Sendable {
    /// ``FairQueues/progress``.
    var progress = 0.0
    /// ``FairQueues/Queue/next`` of the chosen queue.
    var latest = 0.0
    /// That of all queues with waiting requests.
    private(set) var bounds: ClosedRange<Double>?
    /// The same, less the work that their executed requests are expected to be.
    private(set) var discountedBounds: ClosedRange<Double>?

    mutating func add(_ queue: FairQueues.Queue) {
        func extended(_ range: ClosedRange<Double>?, _ value: Double) -> ClosedRange<Double> {
            min(range?.lowerBound ?? value, value)...max(range?.upperBound ?? value, value)
        }
        bounds = extended(bounds, queue.next)
        discountedBounds = extended(
            discountedBounds, queue.next - Double(queue.seatsInUse) * WorkEstimate.expectedSeconds)
    }
}
