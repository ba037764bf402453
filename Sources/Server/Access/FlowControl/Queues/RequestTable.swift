/// Names a request of a priority level until it ends.
struct RequestID: Hashable, Sendable {
    /// Its place in ``RequestTable/entries``.
    let index: Int
    /// Distinguishes the requests that had the same place one after the other.
    fileprivate let number: UInt64
}

/// The requests of a priority level that wait or are executed.
struct RequestTable: Sendable {
    struct Entry: Sendable {
        fileprivate(set) var request: FairQueues.Request
        let arrival: Moment
        /// The index of the queue; nil for a request that never had to wait.
        var queue: Int?
        /// ``FairQueues/progress`` when the request came.
        var progress = 0.0
        /// Nil while the request waits.
        var start: Moment?
        /// The seats that it takes.
        var seats = 0
        /// Whether it leaves its seats to others at present.
        var isPaused: Bool = false
        /// 0 for a free place.
        fileprivate var number: UInt64 = 0

        init(_ request: FairQueues.Request, arrival: Moment) { (self.request, self.arrival) = (request, arrival) }

        var deadline: Moment? { request.waitNanosecondsMax.map { arrival + $0 } }
    }

    /// Also has free places. Used directly where copying an entry would take time.
    var entries: [Entry] = []
    private var free: [Int] = []
    private var count: UInt64 = 0

    mutating func insert(_ new: consuming Entry) -> RequestID {
        count += 1
        new.number = count
        guard let index = free.last else {
            entries.append(new)
            return RequestID(index: entries.count - 1, number: count)
        }
        free.removeLast()
        entries[index] = new
        return RequestID(index: index, number: count)
    }

    func contains(_ id: RequestID) -> Bool { entries[id.index].number == id.number }

    mutating func remove(_ id: RequestID) {
        precondition(contains(id), "the request has ended")
        entries[id.index].number = 0
        entries[id.index].request.digest = .none
        free.append(id.index)
    }

    /// The requests that are executed without a queue.
    var prompt: [RequestID] {
        entries.indices.compactMap { index in
            let entry = entries[index]
            guard entry.number > 0, entry.queue == nil, entry.start != nil else { return nil }
            return RequestID(index: index, number: entry.number)
        }
    }

    /// All requests with their places, the oldest first.
    var all: [(index: Int, entry: Entry)] {
        entries.enumerated().filter { $0.element.number > 0 }.sorted { $0.element.number < $1.element.number }
            .map { ($0.offset, $0.element) }
    }
}
