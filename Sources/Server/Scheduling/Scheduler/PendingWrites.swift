import APIClient
import SchedulerEngine

/// The status of one object, as the scheduler has decided it.
protocol StatusWrite: Sendable {
    var object: PodName { get }

    /// Returns one write with the effect of `earlier` and then this one.
    func following(_ earlier: Self) -> Self
}

/// Statuses that are not written yet, one for each object, in the order of their arrival. An object has one write in
/// progress at a time, so that the newest is the last. A write that fails is repeated with a backoff.
struct PendingWrites<Write: StatusWrite> {
    private enum State {
        case queued
        /// `isCurrent` is false if the write has changed since it began.
        case running(isCurrent: Bool)
        case failed
    }

    private struct Entry {
        /// Nil if it was revoked.
        var write: Write?
        var state: State = .queued
        var backoff: Duration = .seconds(1)
    }

    static var backoffMax: Duration { Retry.pauseMax }

    private let concurrencyMax: Int
    private var runningCount: Int = 0
    private var entries: [PodName: Entry] = [:]
    /// Each queued object once, from `next` on.
    private var order: [PodName] = []
    private var next: Int = 0
    /// When the failed writes are repeated.
    private var retries: [PodName: Duration] = [:]
    /// When ``advance(to:)`` may have something to do.
    private(set) var deadline: Duration?

    init(concurrencyMax: Int) { self.concurrencyMax = concurrencyMax }

    mutating func add(_ write: Write) {
        let object = write.object
        guard var entry = entries[object] else {
            entries[object] = Entry(write: write)
            return order.append(object)
        }
        entry.write = entry.write.map { write.following($0) } ?? write
        if case .running = entry.state { entry.state = .running(isCurrent: false) }
        entries[object] = entry
        if case .failed = entry.state { enqueue(object) }
    }

    /// Drops the write of an object, unless it is in progress. Then it is not repeated.
    mutating func revoke(_ object: PodName) { entries[object]?.write = nil }

    /// Returns a write to begin now; nil if there is none, or too many are in progress.
    mutating func begin() -> Write? {
        while runningCount < concurrencyMax, next < order.count {
            let object = order[next]
            next += 1
            if 2 * next >= order.count {
                order.removeFirst(next)
                next = 0
            }
            guard let write = entries[object]?.write else {
                entries[object] = nil
                continue
            }
            entries[object]?.state = .running(isCurrent: true)
            runningCount += 1
            return write
        }
        return nil
    }

    /// Records the result of a write that has begun.
    mutating func end(_ object: PodName, succeeded: Bool, now: Duration) {
        guard let entry = entries[object], case .running(let isCurrent) = entry.state else { return }
        runningCount -= 1
        guard isCurrent else { return enqueue(object) }
        guard !succeeded, entry.write != nil else { return entries[object] = nil }
        entries[object]?.state = .failed
        entries[object]?.backoff = min(entry.backoff * 2, Self.backoffMax)
        // In whole seconds, so that many failures are repeated together.
        let retry = Duration.seconds(now.components.seconds + 1) + entry.backoff
        retries[object] = retry
        deadline = min(deadline ?? retry, retry)
    }

    /// Queues the failed writes whose backoff is over.
    mutating func advance(to now: Duration) {
        guard let due = deadline, due <= now else { return }
        for object in retries.filter({ $0.value <= now }).keys { enqueue(object) }
        deadline = retries.values.min()
    }

    private mutating func enqueue(_ object: PodName) {
        retries[object] = nil
        entries[object]?.state = .queued
        order.append(object)
    }
}
