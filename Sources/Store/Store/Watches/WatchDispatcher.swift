internal import Replica
internal import StoreCore
internal import Synchronization

/// The thread that sends durable changes to watches, and then the answers to those who proposed them.
final class WatchDispatcher: Sendable {
    struct Inbox: Sendable {
        var batches: [CommittedBatch] = []
        var added: [Watcher] = []
        var cancelled: Set<WatchID> = []
        var progressRequested: Set<WatchID> = []
        var nextID: UInt64 = 1
        var isClosed = false

        var hasMessages: Bool {
            !batches.isEmpty || !added.isEmpty || !cancelled.isEmpty || !progressRequested.isEmpty
                || isClosed
        }
    }

    struct Watcher: Sendable {
        let id: WatchID
        let range: KeyRange
        let previousValues: Bool
        let deliver: @Sendable (Result<WatchBatch, StoreError>) -> Void
        /// The newest revision that was sent.
        var position: Revision
    }

    /// Batches that may wait before the writer does.
    private static let batchesMax = 16

    private let inbox = Monitor(Inbox())
    private let worker: Worker

    init(_ shared: Shared) {
        let inbox = inbox
        let start = shared.state.withLock { $0.durable }
        worker = Worker("notifications") {
            var state = WatchDispatchState(History(shared), delivered: start)
            while true {
                let isBehind = state.hasWatchersBehind
                let messages = inbox.wait { inbox -> Inbox? in
                    guard inbox.hasMessages || isBehind else { return nil }
                    return inbox.removeAll()
                }
                // The writer may be waiting for room.
                inbox.change { _ in ((), wake: true) }
                state.receive(messages)
                if messages.isClosed { return }
            }
        }
    }

    /// Hands over what became durable. Waits if much is waiting.
    func send(_ batch: CommittedBatch) {
        inbox.wait { inbox -> Void? in inbox.batches.count < Self.batchesMax ? () : nil }
        inbox.change { inbox in
            inbox.batches.append(batch)
            return ((), wake: true)
        }
    }

    func add(
        _ range: KeyRange, after: Revision, previousValues: Bool,
        _ deliver: @escaping @Sendable (Result<WatchBatch, StoreError>) -> Void
    ) throws(StoreError) -> WatchID {
        let id = inbox.change { inbox -> (WatchID?, wake: Bool) in
            guard !inbox.isClosed else { return (nil, wake: false) }
            let id = WatchID(number: inbox.nextID)
            inbox.nextID += 1
            inbox.added.append(
                Watcher(
                    id: id, range: range, previousValues: previousValues, deliver: deliver,
                    position: after))
            return (id, wake: true)
        }
        guard let id else { throw .closed }
        return id
    }

    func cancel(_ watch: WatchID) {
        inbox.change { inbox in
            inbox.cancelled.insert(watch)
            return ((), wake: true)
        }
    }

    func requestProgress(_ watch: WatchID) {
        inbox.change { inbox in
            inbox.progressRequested.insert(watch)
            return ((), wake: true)
        }
    }

    /// Sends what is left to all watches, then ends.
    func stop() {
        inbox.change { inbox in
            inbox.isClosed = true
            return ((), wake: true)
        }
        worker.join()
    }
}

extension WatchDispatcher.Inbox {
    fileprivate mutating func removeAll() -> WatchDispatcher.Inbox {
        let queue = self
        (batches, added, cancelled, progressRequested) = ([], [], [], [])
        return queue
    }
}

/// The state of the dispatcher's thread: the watches, and the position of each.
struct WatchDispatchState {
    private let history: History
    private var watchers: [WatchDispatcher.Watcher] = []
    private var progressRequested: Set<WatchID> = []
    /// The newest revision that was sent.
    private var delivered: Revision
    /// Events that a watch catches up with before others get their turn.
    private static let eventsMax = 1000

    init(_ history: History, delivered: Revision) {
        (self.history, self.delivered) = (history, delivered)
    }

    var hasWatchersBehind: Bool { watchers.contains { $0.position < delivered } }

    mutating func receive(_ messages: WatchDispatcher.Inbox) {
        watchers += messages.added
        if !messages.cancelled.isEmpty {
            watchers.removeAll { messages.cancelled.contains($0.id) }
        }
        progressRequested.formUnion(messages.progressRequested)
        for batch in messages.batches { notify(batch) }
        catchUp()
        sendProgress()
        guard messages.isClosed else { return }
        for watcher in watchers { watcher.deliver(.failure(.closed)) }
        watchers = []
    }

    /// Sends their position to watches that have asked for it and are up to date.
    private mutating func sendProgress() {
        guard !progressRequested.isEmpty else { return }
        for watcher in watchers
        where watcher.position >= delivered && progressRequested.contains(watcher.id) {
            watcher.deliver(.success(WatchBatch(events: [], through: delivered)))
        }
        progressRequested.formIntersection(watchers.filter { $0.position < delivered }.map(\.id))
    }

    /// Sends changes to watches that are up to date, and then the answers, so that a change is visible to watches
    /// before its caller continues.
    private mutating func notify(_ batch: CommittedBatch) {
        if !watchers.isEmpty, !batch.changes.isEmpty {
            do throws(StoreError) {
                let wantsPrevious = watchers.contains { $0.previousValues }
                try notify(try batch.events(withPrevious: wantsPrevious), through: batch.revision)
            } catch {
                // The log does not contain what was just written to it, so that the process has to end.
                history.reportDamage(error)
                for watcher in watchers { watcher.deliver(.failure(error)) }
                watchers = []
            }
        }
        delivered = max(delivered, batch.revision)
        for answer in batch.answers {
            if case .failure(let error) = answer.result { history.reportDamage(error) }
            answer.completion(answer.result.map { DurableDecision(decision: $0, segments: batch.segments) })
        }
    }

    private mutating func notify(_ events: [WatchEvent], through revision: Revision) throws(StoreError) {
        for index in watchers.indices where watchers[index].position >= delivered {
            let watcher = watchers[index]
            guard watcher.position < revision else { continue }
            watchers[index].position = revision
            let wanted = watcher.wanted(events)
            guard !wanted.isEmpty else { continue }
            watcher.deliver(.success(WatchBatch(events: wanted, through: revision)))
        }
    }

    /// Brings everyone who is behind a step forward.
    private mutating func catchUp() {
        // Removed together: one by one this would take quadratic time.
        var failed: Set<WatchID> = []
        for index in watchers.indices where watchers[index].position < delivered {
            do throws(StoreError) {
                let batch = try history.events(
                    in: watchers[index].range, after: watchers[index].position,
                    through: delivered, limit: Self.eventsMax,
                    previousValues: watchers[index].previousValues)
                watchers[index].position = batch.through
                if !batch.events.isEmpty { watchers[index].deliver(.success(batch)) }
            } catch {
                history.reportDamage(error)
                watchers[index].deliver(.failure(error))
                failed.insert(watchers[index].id)
            }
        }
        if !failed.isEmpty { watchers.removeAll { failed.contains($0.id) } }
    }
}

extension WatchDispatcher.Watcher {
    /// The events that this watch wants. Usually these are all, and nothing is copied.
    fileprivate func wanted(_ events: [WatchEvent]) -> [WatchEvent] {
        if range == .all, let first = events.first, first.revision > position { return events }
        return events.filter { event in
            event.revision > position && event.entry.withKey { range.contains($0) }
        }
    }
}

extension CommittedBatch {
    fileprivate func events(withPrevious: Bool) throws(StoreError) -> [WatchEvent] {
        var events: [WatchEvent] = []
        events.reserveCapacity(changes.count)
        for change in changes {
            var previous: StoredEntry?
            if withPrevious, let place = change.previous {
                previous = try StoredEntry(place, in: segments)
            }
            events.append(WatchEvent(entry: try StoredEntry(change.place, in: segments), previous: previous))
        }
        return events
    }
}
