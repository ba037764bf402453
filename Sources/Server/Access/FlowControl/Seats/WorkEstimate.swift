/// The seats that a request takes: a part of what the server can execute at a time.
public struct WorkEstimate: Equatable, Sendable {
    /// Seats while the request is executed.
    public var initialSeats = 1
    /// Seats while its effects are sent to watches.
    public var finalSeats = 0
    /// For how long after the request.
    public var additionalNanoseconds: Int64 = 0
    /// The watches that are told of the change; nil for other requests.
    public var watchCount: Int?

    public init(initialSeats: Int = 1, finalSeats: Int = 0, additionalNanoseconds: Int64 = 0) {
        (self.initialSeats, self.finalSeats) = (initialSeats, finalSeats)
        self.additionalNanoseconds = additionalNanoseconds
    }

    /// The seats that the request takes from its beginning to the end of its effects.
    var seats: Int { max(initialSeats, finalSeats) }

    /// What is known of the stored objects of a resource.
    public struct StoredObjects: Equatable, Sendable {
        public var count: Int
        public var bytesAverage: Int

        public init(count: Int, bytesAverage: Int) { (self.count, self.bytesAverage) = (count, bytesAverage) }
    }

    private static let listSeatsMax = 100
    private static let changeSeatsMax = 10
    private static let bytesPerSeat = 100_000
    /// Lists are read and sent in parts, so that a longer one takes no more of the server at a time.
    private static let listBytesMax = 1_000_000
    private static let watchesPerSeat = 10
    private static let nanosecondsPerEvent: Int64 = 5_000_000

    /// Estimates a list, or a watch that begins with one.
    ///
    /// - Parameters:
    ///   - limit: The most objects in the response; 0 for no limit.
    ///   - seatsMax: The limit of the priority level; 0 for none.
    /// - Source: k8s.io/apiserver/pkg/util/flowcontrol/request/list_work_estimator.go, for lists from the watch cache.
    public static func list(_ stored: StoredObjects, limit: Int, seatsMax: Int) -> WorkEstimate {
        let count = limit > 0 ? min(limit, stored.count) : stored.count
        let (bytes, isHuge) = count.multipliedReportingOverflow(by: stored.bytesAverage)
        let seats = ((isHuge ? listBytesMax : min(bytes, listBytesMax)) + bytesPerSeat - 1) / bytesPerSeat
        return WorkEstimate(initialSeats: max(1, min(seats, listSeatsMax, seatsMax > 0 ? seatsMax : .max)))
    }

    /// Estimates a change of an object that watches are told of.
    ///
    /// - Source: k8s.io/apiserver/pkg/util/flowcontrol/request/mutating_work_estimator.go.
    public static func change(watchCount: Int, seatsMax: Int) -> WorkEstimate {
        var work = WorkEstimate()
        work.watchCount = watchCount
        guard watchCount >= watchesPerSeat else { return work }
        let wanted = (watchCount + watchesPerSeat - 1) / watchesPerSeat
        let seats = min(wanted, changeSeatsMax, seatsMax > 0 ? seatsMax : .max)
        // Fewer seats are taken for longer.
        work.finalSeats = seats
        work.additionalNanoseconds = Int64(wanted) * nanosecondsPerEvent / Int64(seats)
        return work
    }
}

extension WorkEstimate {
    /// How long a request is expected to take.
    static let expectedSeconds = 0.003

    /// The expected work in seconds of a seat.
    var seatSeconds: Double {
        Double(initialSeats) * Self.expectedSeconds + Double(finalSeats) * Double(additionalNanoseconds) / 1e9
    }
}
