/// The requests of a priority level: which are executed, and which wait for whom. Has no clock, lock or task.
///
/// While there are free seats, requests take them. Otherwise they wait in queues. Each flow has a hand of queues, and
/// each queue gets the same part of the seats while it needs them: it counts the work that it was given, in seconds of
/// a seat, and the one whose next request would end first by that count is next.
///
/// - Source: k8s.io/apiserver/pkg/util/flowcontrol/fairqueuing/queueset.
struct FairQueues: Sendable {
    struct Request: Sendable {
        var digest: RequestDigest
        let schema: FlowSchema
        /// The index of the schema in ``statistics``.
        let schemaIndex: Int
        let work: WorkEstimate
        /// How long the request may wait. Nil for one that waits as long as it takes, in a full queue too: its client
        /// limits the number of these.
        let waitNanosecondsMax: Int64?
    }

    enum Decision: Equatable {
        case execute(RequestID)
        /// ``takeOutcomes()`` will have the request.
        case wait(RequestID)
        case refuse(Refusal)
    }

    /// What became of a request that has waited.
    struct Outcome: Equatable, Sendable {
        let id: RequestID
        let isExecuted: Bool
    }

    struct Queue: Sendable {
        /// The oldest first.
        fileprivate(set) var waiting: [RequestID] = []
        fileprivate(set) var waitingWork = 0.0
        fileprivate(set) var executingCount = 0
        fileprivate(set) var seatsInUse = 0
        /// The ``FairQueues/progress`` at which the next request would begin if all had got the same.
        fileprivate(set) var next = 0.0

        fileprivate var isActive: Bool { executingCount > 0 || !waiting.isEmpty }
    }

    /// Seats that are taken after their request.
    private struct Lingering {
        var end: Moment
        var seats: Int
        var queue: Int?
        var schemaIndex: Int
    }

    private(set) var level: PriorityLevel
    /// The seats that may be taken.
    private(set) var seatsMax = 0
    private(set) var seatsInUse = 0
    private(set) var seatsWaiting = 0
    private(set) var waitingCount = 0
    private(set) var executingCount = 0
    private(set) var queues: [Queue] = []
    private(set) var requests = RequestTable()
    private(set) var statistics: [SchemaStatistics] = []
    private(set) var gauges = LevelGauges()
    private(set) var dispatch = DispatchFigures()
    /// Requests that have waited too long.
    private(set) var lateCount: Int64 = 0
    /// Requests whose clients have left while they waited.
    private(set) var cancelledCount: Int64 = 0
    private var outcomes: [Outcome] = []

    /// The work that every busy queue could have been given so far, in seconds of a seat.
    private(set) var progress = 0.0
    private var time: Moment
    /// Queues whose requests wait or are executed.
    private var activeCount = 0
    private var sharding = ShuffleSharding()
    private var dealtCount = 0
    /// The queue that was served last.
    private var servedLast = 0
    /// By the time of their release.
    private var lingering: [Lingering] = []
    /// No request has an earlier deadline.
    private var earliestDeadline: Moment?

    /// Flow schemas with statistics of their own. Further ones share the last.
    static let schemasMax = 1_024

    init(_ level: PriorityLevel, now: Moment) {
        self.level = level
        time = now
        makeQueues()
    }

    var isIdle: Bool { waitingCount == 0 && executingCount == 0 }

    /// Whether requests wait, or have waited since the last ``takeOutcomes()``.
    var hasWaiting: Bool { waitingCount > 0 || !outcomes.isEmpty }

    /// The next time for ``tick(_:)``; nil if nothing waits.
    var nextTick: Moment? {
        guard waitingCount > 0 else { return nil }
        guard let release = lingering.first?.end else { return earliestDeadline }
        return min(release, earliestDeadline ?? release)
    }

    /// Returns what became of requests since the last call.
    mutating func takeOutcomes() -> [Outcome] {
        defer { outcomes = [] }
        return outcomes
    }

    /// Returns the index of a flow schema in ``statistics``, which stays the same.
    mutating func index(ofSchema name: String) -> Int {
        if let index = statistics.firstIndex(where: { $0.schema == name }) { return index }
        guard statistics.count < Self.schemasMax else { return Self.schemasMax - 1 }
        statistics.append(SchemaStatistics(schema: name))
        return statistics.count - 1
    }
}

// MARK: Settings

extension FairQueues {
    mutating func use(_ level: PriorityLevel, now: Moment) {
        advance(to: now)
        self.level = level
        makeQueues()
        executeNext()
    }

    /// - Parameter seats: The seats that may be taken from now on.
    mutating func limit(to seats: Int, serverSeats: Int, now: Moment) {
        advance(to: now)
        seatsMax = seats
        gauges.limit(
            seats: seats > 0 ? seats : max(1, serverSeats / 10),
            queued: max(1, level.queueCapacity))
        executeNext()
    }

    /// Ends a period of the level's demand.
    mutating func endPeriod(after previous: SeatDemand.Summary, now: Moment) -> SeatDemand.Summary {
        advance(to: now)
        return gauges.demand.endPeriod(after: previous)
    }

    /// Adds missing queues, and removes those that are too many once they are no longer used.
    private mutating func makeQueues() {
        let count = level.queuing?.queueCount ?? 0
        while queues.count < count { queues.append(Queue()) }
        while queues.count > count, let last = queues.last, !last.isActive, last.seatsInUse == 0 {
            queues.removeLast()
        }
    }
}

// MARK: Requests

extension FairQueues {
    /// Decides about a new request.
    mutating func begin(_ request: Request, now: Moment) -> Decision {
        advance(to: now)
        statistics[request.schemaIndex].arrive(request.work)
        if level.isExempt || (waitingCount == 0 && fits(request.work)) {
            let id = requests.insert(RequestTable.Entry(request, arrival: now))
            execute(id)
            return .execute(id)
        }
        guard let queuing = level.queuing else {
            statistics[request.schemaIndex].refuse(.concurrencyLimit)
            return .refuse(.concurrencyLimit)
        }
        if waitingCount == 0 { queueExecuted(queuing) }
        let queue = chooseQueue(queuing, for: request)
        if request.waitNanosecondsMax != nil, seatsInUse >= seatsMax,
            queues[queue].waiting.count >= queuing.queueLengthMax
        {
            statistics[request.schemaIndex].refuse(.queueFull)
            return .refuse(.queueFull)
        }
        let id = requests.insert(RequestTable.Entry(request, arrival: now))
        enqueue(id, request, at: queue)
        executeNext()
        guard requests.entries[id.index].start != nil else { return .wait(id) }
        outcomes.removeAll { $0.id == id }
        return .execute(id)
    }

    /// Ends a request that is executed.
    ///
    /// - Returns: Whether it was to change something.
    @discardableResult
    mutating func finish(_ id: RequestID, now: Moment) -> Bool {
        advance(to: now)
        let (work, schema) = (requests.entries[id.index].request.work, requests.entries[id.index].request.schemaIndex)
        let (queue, seats) = (requests.entries[id.index].queue, requests.entries[id.index].seats)
        let (isWatch, isChange) = (
            requests.entries[id.index].request.digest.isWatch, requests.entries[id.index].request.digest.isChange
        )
        guard let start = requests.entries[id.index].start else { preconditionFailure("the request is not executed") }
        requests.remove(id)
        executingCount -= 1
        statistics[schema].finish(after: now - start, isWatch: isWatch)
        if let queue {
            queues[queue].executingCount -= 1
            if !queues[queue].isActive { activeCount -= 1 }
            // The queue was charged with what was expected.
            queues[queue].next += Double(work.initialSeats) * (Double(now - start) / 1e9 - WorkEstimate.expectedSeconds)
            keepUp(queue)
        }
        if work.additionalNanoseconds > 0 {
            let end = now + work.additionalNanoseconds
            let place = lingering.lastIndex { $0.end <= end }.map { $0 + 1 } ?? 0
            lingering.insert(Lingering(end: end, seats: seats, queue: queue, schemaIndex: schema), at: place)
        } else {
            take(-seats, of: queue, schema)
        }
        executeNext()
        return isChange
    }

    /// Refuses a request that waits. One that is executed meanwhile, or has ended, is not affected.
    mutating func cancel(_ id: RequestID, now: Moment) {
        guard requests.contains(id), requests.entries[id.index].start == nil else { return }
        advance(to: now)
        cancelledCount += 1
        refuse(waiting: id)
        executeNext()
    }

    /// Releases the seats of a request that waits for another service.
    mutating func pause(_ id: RequestID, now: Moment) {
        advance(to: now)
        let entry = requests.entries[id.index]
        requests.entries[id.index].isPaused = true
        take(-entry.seats, of: entry.queue, entry.request.schemaIndex)
        executeNext()
    }

    /// Takes the seats again, even if there are none free.
    mutating func resume(_ id: RequestID, now: Moment) {
        advance(to: now)
        let entry = requests.entries[id.index]
        requests.entries[id.index].isPaused = false
        take(entry.seats, of: entry.queue, entry.request.schemaIndex)
    }

    /// Refuses requests that have waited too long, and executes those for which seats have been released.
    mutating func tick(_ now: Moment) {
        advance(to: now)
        if let earliest = earliestDeadline, earliest <= now {
            earliestDeadline = nil
            for id in queues.flatMap(\.waiting) {
                guard let deadline = requests.entries[id.index].deadline else { continue }
                guard deadline <= now else {
                    note(deadline)
                    continue
                }
                lateCount += 1
                refuse(waiting: id)
            }
        }
        executeNext()
    }
}

// MARK: Time

extension FairQueues {
    /// Releases seats whose time is over.
    private mutating func advance(to now: Moment) {
        while let first = lingering.first, first.end <= now {
            pass(until: first.end)
            lingering.removeFirst()
            take(-first.seats, of: first.queue, first.schemaIndex)
        }
        pass(until: now)
    }

    /// Counts the time since the last change.
    mutating func pass(until now: Moment) {
        let elapsed = now - time
        guard elapsed > 0 else { return }
        time = now
        gauges.pass(nanoseconds: elapsed)
        guard activeCount > 0 else { return }
        let seats = min(seatsInUse + seatsWaiting, seatsMax)
        progress += Double(seats) / Double(activeCount) * Double(elapsed) / 1e9
    }

    private mutating func note(_ deadline: Moment) {
        earliestDeadline = min(deadline, earliestDeadline ?? deadline)
    }
}

// MARK: Queues

extension FairQueues {
    /// Returns the queue of the flow's hand with the least work. Flows whose hands overlap begin at different ones.
    private mutating func chooseQueue(_ queuing: PriorityLevel.Queuing, for request: Request) -> Int {
        let flow = request.schema.flow(of: request.digest)
        sharding.deal(queuing.handSize, from: queuing.queueCount, hash: flow.hash)
        dealtCount &+= 1
        let count = sharding.hand.count
        return (0..<count).map { sharding.hand[(dealtCount + $0) % count] }
            .min { queues[$0].waitingWork < queues[$1].waitingWork } ?? 0
    }

    /// Assigns queues to the requests that are executed without one, now that others have to wait for them.
    private mutating func queueExecuted(_ queuing: PriorityLevel.Queuing) {
        for id in requests.prompt {
            let (request, seats) = (requests.entries[id.index].request, requests.entries[id.index].seats)
            let queue = chooseQueue(queuing, for: request)
            begin(queue)
            requests.entries[id.index].queue = queue
            queues[queue].executingCount += 1
            if !requests.entries[id.index].isPaused { queues[queue].seatsInUse += seats }
            queues[queue].next += request.work.seatSeconds
        }
    }

    /// Counts a queue that gets a request.
    private mutating func begin(_ queue: Int) {
        guard !queues[queue].isActive else { return }
        activeCount += 1
        queues[queue].next = progress
    }

    private mutating func enqueue(_ id: RequestID, _ request: Request, at queue: Int) {
        begin(queue)
        requests.entries[id.index].queue = queue
        requests.entries[id.index].progress = progress
        queues[queue].waiting.append(id)
        queues[queue].waitingWork += request.work.seatSeconds
        keepUp(queue)
        waitingCount += 1
        seatsWaiting += request.work.seats
        if let wait = request.waitNanosecondsMax { note(time + wait) }
        statistics[request.schemaIndex].enqueue(seats: request.work.seats, length: queues[queue].waiting.count)
        recordGauges()
    }

    private mutating func leaveQueue(_ id: RequestID, isExecuted: Bool) {
        let entry = requests.entries[id.index]
        let work = entry.request.work
        guard let queue = entry.queue, let place = queues[queue].waiting.firstIndex(of: id) else {
            preconditionFailure("the request does not wait")
        }
        queues[queue].waiting.remove(at: place)
        queues[queue].waitingWork = queues[queue].waiting.isEmpty ? 0 : queues[queue].waitingWork - work.seatSeconds
        waitingCount -= 1
        seatsWaiting -= work.seats
        statistics[entry.request.schemaIndex].leaveQueue(
            seats: work.seats, after: time - entry.arrival, isExecuted: isExecuted)
        outcomes.append(Outcome(id: id, isExecuted: isExecuted))
    }

    private mutating func refuse(waiting id: RequestID) {
        leaveQueue(id, isExecuted: false)
        let entry = requests.entries[id.index]
        requests.remove(id)
        statistics[entry.request.schemaIndex].refuse(.timeout)
        if let queue = entry.queue {
            if !queues[queue].isActive { activeCount -= 1 }
            keepUp(queue)
        }
        recordGauges()
    }

    /// A queue that could not use all that it was given does not get it later.
    private mutating func keepUp(_ queue: Int) {
        guard let first = queues[queue].waiting.first else { return }
        queues[queue].next = max(queues[queue].next, requests.entries[first.index].progress)
    }

    /// Executes the requests that are next, as long as there are seats.
    private mutating func executeNext() {
        while waitingCount > 0, seatsInUse < seatsMax, let queue = nextQueue(), let id = queues[queue].waiting.first {
            let (work, schema) = (
                requests.entries[id.index].request.work, requests.entries[id.index].request.schemaIndex
            )
            guard fits(work) else {
                statistics[schema].delay()
                return
            }
            servedLast = queue
            leaveQueue(id, isExecuted: true)
            queues[queue].executingCount += 1
            queues[queue].next += work.seatSeconds
            keepUp(queue)
            execute(id)
        }
    }

    /// Returns the queue whose next request would end first; of several, the one that comes next after the last one.
    private mutating func nextQueue() -> Int? {
        var best: (queue: Int, end: Double)?
        var figures = DispatchFigures()
        for step in 1...queues.count {
            let queue = (servedLast + step) % queues.count
            guard let first = queues[queue].waiting.first else { continue }
            figures.add(queues[queue])
            let end = queues[queue].next + requests.entries[first.index].request.work.seatSeconds
            if best.map({ end < $0.end }) ?? true { best = (queue, end) }
        }
        guard let best else { return nil }
        (figures.progress, figures.latest) = (progress, queues[best.queue].next)
        dispatch = figures
        return best.queue
    }
}

// MARK: Seats

extension FairQueues {
    /// Whether there are seats for a request. One that needs more than there are takes all.
    private func fits(_ work: WorkEstimate) -> Bool {
        seatsMax > 0 && seatsInUse + min(work.seats, seatsMax) <= seatsMax
    }

    private mutating func execute(_ id: RequestID) {
        let (work, schema) = (requests.entries[id.index].request.work, requests.entries[id.index].request.schemaIndex)
        let seats = level.isExempt ? work.seats : min(work.seats, seatsMax)
        requests.entries[id.index].start = time
        requests.entries[id.index].seats = seats
        executingCount += 1
        statistics[schema].execute()
        take(seats, of: requests.entries[id.index].queue, schema)
    }

    /// - Parameter seats: Negative to release them.
    private mutating func take(_ seats: Int, of queue: Int?, _ schema: Int) {
        seatsInUse += seats
        statistics[schema].take(seats: seats)
        if let queue {
            queues[queue].seatsInUse += seats
            if queues.count > level.queuing?.queueCount ?? 0 { makeQueues() }
        }
        recordGauges()
    }

    private mutating func recordGauges() {
        gauges.change(waiting: waitingCount, executing: executingCount, seatsInUse: seatsInUse, seatsWaiting)
    }
}
