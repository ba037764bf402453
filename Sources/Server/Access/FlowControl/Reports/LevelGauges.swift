/// How busy a priority level is, over time.
struct LevelGauges: Sendable {
    private(set) var waitingRequests = RatioGauge(Self.requestBounds)
    private(set) var executingRequests = RatioGauge(Self.requestBounds)
    private(set) var executingSeats = RatioGauge("0 0.1 0.2 0.3 0.4 0.5 0.6 0.7 0.8 0.9 0.95 0.99 1")
    private(set) var demandedSeats = RatioGauge("0.2 0.4 0.6 0.8 1 1.2 1.4 1.7 2 2.8 4 6")
    var demand = SeatDemand()

    private static let requestBounds = "0 0.001 0.003 0.01 0.03 0.1 0.25 0.5 0.75 1"

    /// - Parameters:
    ///   - seats: The seats that may be taken.
    ///   - queued: The requests that may wait.
    mutating func limit(seats: Int, queued: Int) {
        waitingRequests.denominator = Double(queued)
        executingRequests.denominator = Double(seats)
        executingSeats.denominator = Double(seats)
        demandedSeats.denominator = Double(seats)
    }

    mutating func pass(nanoseconds: Int64) {
        waitingRequests.pass(nanoseconds: nanoseconds)
        executingRequests.pass(nanoseconds: nanoseconds)
        executingSeats.pass(nanoseconds: nanoseconds)
        demandedSeats.pass(nanoseconds: nanoseconds)
        demand.pass(seconds: Double(nanoseconds) / 1e9)
    }

    mutating func change(waiting: Int, executing: Int, seatsInUse: Int, _ seatsWaiting: Int) {
        waitingRequests.change(to: waiting)
        executingRequests.change(to: executing)
        executingSeats.change(to: seatsInUse)
        demandedSeats.change(to: seatsInUse + seatsWaiting)
        demand.change(to: seatsInUse + seatsWaiting)
    }
}
