import Monitoring

/// The requests of a flow schema in a priority level.
struct SchemaStatistics: Sendable {
    let schema: String
    private(set) var waitingRequests = 0
    private(set) var waitingSeats = 0
    private(set) var executingRequests = 0
    private(set) var executingSeats = 0
    private(set) var dispatchedCount: Int64 = 0
    private(set) var refusedCounts: [Refusal: Int64] = [:]
    /// How often the next request found too few free seats.
    private(set) var delayedCount: Int64 = 0
    private(set) var lengths = Histogram(Self.lengthBuckets)
    private(set) var waits = Histogram(Self.durationBuckets)
    private(set) var vainWaits = Histogram(Self.durationBuckets)
    private(set) var durations = Histogram(Self.durationBuckets)
    private(set) var watchDurations = Histogram(Self.durationBuckets)
    private(set) var seats = Histogram(Self.seatBuckets)
    private(set) var watchCounts = Histogram(Self.watchBuckets)

    private static let lengthBuckets = Buckets(seconds: "0 10 25 50 100 250 500 1000")
    private static let durationBuckets = Buckets(seconds: "0 0.005 0.02 0.05 0.1 0.2 0.5 1 2 5 10 15 30")
    private static let seatBuckets = Buckets(seconds: "1 2 4 8 16 32 64 100")
    private static let watchBuckets = Buckets(seconds: "0 1 10 100 1000 10000")
    /// A number in a histogram, whose unit is a second.
    private static let unit: Int64 = 1_000_000_000

    init(schema: String) { self.schema = schema }

    var isUsed: Bool { dispatchedCount > 0 || waitingRequests > 0 || !refusedCounts.isEmpty }

    /// The waits of all executed requests. Most have begun at once.
    func allWaits(isExempt: Bool) -> Histogram { adding(nanosecondsOfPrompt: 1, to: waits, isExempt) }

    /// The queue lengths that all requests have seen. Those that began at once were alone.
    func allLengths(isExempt: Bool) -> Histogram { adding(nanosecondsOfPrompt: Self.unit, to: lengths, isExempt) }

    private func adding(nanosecondsOfPrompt value: Int64, to histogram: Histogram, _ isExempt: Bool) -> Histogram {
        var all = histogram
        if !isExempt { all.observe(nanoseconds: value, times: dispatchedCount - Int64(waits.count)) }
        return all
    }

    mutating func arrive(_ work: WorkEstimate) {
        seats.observe(nanoseconds: Int64(work.seats) * Self.unit)
        if let count = work.watchCount { watchCounts.observe(nanoseconds: Int64(count) * Self.unit) }
    }

    /// - Parameter length: That of the queue with this request.
    mutating func enqueue(seats: Int, length: Int) {
        waitingRequests += 1
        waitingSeats += seats
        lengths.observe(nanoseconds: Int64(length) * Self.unit)
    }

    mutating func leaveQueue(seats: Int, after nanoseconds: Int64, isExecuted: Bool) {
        waitingRequests -= 1
        waitingSeats -= seats
        if isExecuted {
            waits.observe(nanoseconds: nanoseconds)
        } else {
            vainWaits.observe(nanoseconds: nanoseconds)
        }
    }

    mutating func execute() {
        dispatchedCount += 1
        executingRequests += 1
    }

    mutating func finish(after nanoseconds: Int64, isWatch: Bool) {
        executingRequests -= 1
        if isWatch {
            watchDurations.observe(nanoseconds: nanoseconds)
        } else {
            durations.observe(nanoseconds: nanoseconds)
        }
    }

    mutating func take(seats: Int) { executingSeats += seats }
    mutating func refuse(_ refusal: Refusal) { refusedCounts[refusal, default: 0] += 1 }
    mutating func delay() { delayedCount += 1 }
}
