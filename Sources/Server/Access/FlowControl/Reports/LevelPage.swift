/// The requests of a priority level at one moment, for operators.
public struct LevelPage: Sendable {
    public struct Queue: Sendable {
        public let waitingCount: Int
        public let executingCount: Int
        public let seatsInUse: Int
        /// In seconds of a seat, as ``waitingWork``.
        public let next: Double
        public let initialSeatsWaiting: Int
        public let seatsWaiting: Int
        public let waitingWork: Double
    }

    public struct Request: Sendable {
        public let digest: RequestDigest
        public let schema: String
        public let flow: String
        /// Nil for a request without a queue.
        public let queue: Int?
        /// Nil for a request that is executed.
        public let place: Int?
        public let arrival: Moment
        public let start: Moment?
        public let work: WorkEstimate
    }

    public let name: String
    public let isIdle: Bool
    /// Whether the level is gone, and ends with its last request.
    public let isEnding: Bool
    public let waitingCount: Int
    public let executingCount: Int
    public let dispatchedCount: Int64
    public let refusedCount: Int64
    public let lateCount: Int64
    public let cancelledCount: Int64
    public let queues: [Queue]
    public let requests: [Request]

    init(_ level: FlowController.Level) {
        let state = level.gate.queues
        (name, isIdle, isEnding) = (level.settings.name, state.isIdle, level.isEnding)
        (waitingCount, executingCount) = (state.waitingCount, state.executingCount)
        dispatchedCount = state.statistics.reduce(0) { $0 + $1.dispatchedCount }
        refusedCount = state.statistics.reduce(0) { $0 + $1.refusedCounts.values.reduce(0, +) }
        (lateCount, cancelledCount) = (state.lateCount, state.cancelledCount)
        queues = state.queues.map { queue in
            let works = queue.waiting.map { state.requests.entries[$0.index].request.work }
            return Queue(
                waitingCount: works.count, executingCount: queue.executingCount, seatsInUse: queue.seatsInUse,
                next: queue.next, initialSeatsWaiting: works.reduce(0) { $0 + $1.initialSeats },
                seatsWaiting: works.reduce(0) { $0 + $1.seats }, waitingWork: queue.waitingWork)
        }
        let places = state.queues.flatMap { queue in
            queue.waiting.enumerated().map { place, id in (id.index, place) }
        }
        let placeOf = Dictionary(uniqueKeysWithValues: places)
        requests = state.requests.all.map { index, entry in
            Request(
                digest: entry.request.digest, schema: entry.request.schema.name,
                flow: entry.request.schema.flow(of: entry.request.digest).distinguisher, queue: entry.queue,
                place: placeOf[index], arrival: entry.arrival, start: entry.start, work: entry.request.work)
        }
    }
}

extension FlowController {
    /// All priority levels by their names.
    public var pages: [LevelPage] { current.levels.map { LevelPage($0) } }
}
