import HeapModule
internal import Monitoring

/// A queue of keys with delays and backoff. Uses no tasks and no clock.
///
/// A key is in the queue at most once and is processed by one worker at a time. If it is added during its processing,
/// it is processed again. Failed keys are retried after a delay that doubles each time. Times are `uptime`s
/// (``TimeSource/uptime``). Namespaces take turns, so that many keys of one do not delay the others.
public struct WorkQueue<Key: WorkKey>: Sendable {
    public struct Limits: Sendable {
        /// Maximum number of waiting, delayed and failed keys. Further keys are dropped, and ``hasDropped`` is set.
        public var keysMax: Int
        public var backoffFirst: Duration
        public var backoffMax: Duration

        public init(
            keysMax: Int = 1_000_000, backoffFirst: Duration = .milliseconds(5),
            backoffMax: Duration = Retry.pauseMax
        ) {
            self.keysMax = keysMax
            self.backoffFirst = backoffFirst
            self.backoffMax = backoffMax
        }
    }

    private struct Delayed: Comparable {
        let due: Duration
        let key: Key
        static func < (a: Delayed, b: Delayed) -> Bool { a.due < b.due }
        static func == (a: Delayed, b: Delayed) -> Bool { a.due == b.due && a.key == b.key }
    }

    private struct Failures {
        /// The retries that have waited for their backoff.
        var count: Int = 0
        let since: Duration
        var retryAt: Duration
    }

    private let limits: Limits
    /// Waiting keys, with the time of arrival.
    private var ready: NamespaceTurns<(key: Key, since: Duration)> = NamespaceTurns()
    /// Keys that are in `ready`, or that will be added to it when their current processing ends.
    private var wanted: Set<Key> = []
    /// The keys that are being processed, with their start times.
    private var atWork: [Key: Duration] = [:]
    /// Those of them that have no worker at the moment, and since when.
    private var parked: [Key: Duration] = [:]
    /// The latest time that was passed to the queue.
    private var clock = Duration.zero
    private var measured = WorkQueueStatistics()
    private var delayed = Heap<Delayed>()
    /// The current due time of each delayed key. Other heap entries of the key are stale.
    private var dues: [Key: Duration] = [:]
    private var failures: [Key: Failures] = [:]
    /// Whether a key was dropped since this was last set to false. All keys must then be added again.
    public var hasDropped = false

    public init(_ limits: Limits = Limits()) { self.limits = limits }

    /// Whether no key is waiting, delayed or being processed.
    public var isIdle: Bool { wanted.isEmpty && atWork.isEmpty && dues.isEmpty }

    /// Number of waiting keys.
    public var depth: Int { ready.count }

    /// Number of keys that wait or are being processed.
    public var keyCount: Int { ready.count + atWork.count }

    var parkedCount: Int { parked.count }

    public func statistics(now: Duration) -> WorkQueueStatistics {
        var statistics = measured
        statistics.depth = Int64(ready.count)
        statistics.running = atWork.count - parked.count
        statistics.unfinished = atWork.values.reduce(.zero) { $0 + (now - $1) }
        statistics.longestUnfinished = now - (atWork.values.min() ?? now)
        statistics.addStall(.informer, parked.lazy.map { ($0.key.subject, now - $0.value) })
        statistics.addStall(.failing, failures.lazy.map { ($0.key.subject, now - $0.value.since) })
        return statistics
    }

    /// Advances the time. Delayed keys that are due become waiting ones, also if no worker is free, so that ``nextDue``
    /// is never in the past.
    public mutating func advance(to now: Duration) {
        clock = max(clock, now)
        promoteDue(now: now)
    }

    public mutating func add(_ key: Key) {
        guard !wanted.contains(key) else { return }
        guard wanted.count < limits.keysMax else { return hasDropped = true }
        wanted.insert(key)
        if atWork[key] == nil { ready.append((key, clock), in: key.queueNamespace) }
    }

    /// Adds `key` at `due`, or earlier if an earlier time was requested before.
    public mutating func add(_ key: Key, due: Duration, now: Duration) {
        guard due > now else { return add(key) }
        if let earlier = dues[key], earlier <= due { return }
        guard dues.count < limits.keysMax else { return hasDropped = true }
        dues[key] = due
        delayed.insert(Delayed(due: due, key: key))
    }

    /// Adds `key` now if it is delayed. The key of a deleted object would otherwise stay in memory, possibly for years.
    public mutating func endDelay(of key: Key) {
        guard !dues.isEmpty, dues.removeValue(forKey: key) != nil else { return }
        add(key)
        guard delayed.count > 2 * dues.count else { return }
        delayed = Heap(delayed.unordered.filter { dues[$0.key] == $0.due })
    }

    /// Adds `key` after a delay that doubles with each failure since ``forget(_:)``. An attempt that a change has caused
    /// before the delay was over does not count.
    public mutating func retry(_ key: Key, now: Duration) {
        measured.retries += 1
        var known: Failures = failures[key] ?? Failures(since: now, retryAt: now)
        if known.retryAt <= now {
            known.retryAt = now + limits.backoff(afterFailures: known.count)
            known.count += 1
        }
        if known.count > 1 || failures.count < limits.keysMax { failures[key] = known }
        add(key, due: known.retryAt, now: now)
    }

    /// Resets the backoff of `key` after a success.
    public mutating func forget(_ key: Key) {
        if !failures.isEmpty { failures[key] = nil }
    }

    /// Records whether a key that is being processed waits without a worker.
    mutating func set(_ key: Key, isParked: Bool) { parked[key] = isParked ? clock : nil }

    /// Returns the next key to process, or nil. The caller must call ``finish(_:)`` afterwards.
    public mutating func next(now: Duration) -> Key? {
        advance(to: now)
        guard let (key, since) = ready.popFirst() else { return nil }
        wanted.remove(key)
        atWork[key] = clock
        measured.givenOut += 1
        measured.waiting.observe(clock - since)
        return key
    }

    /// Ends the processing of `key`.
    public mutating func finish(_ key: Key) {
        if let start = atWork.removeValue(forKey: key) { measured.working.observe(clock - start) }
        if wanted.contains(key) { ready.append((key, clock), in: key.queueNamespace) }
    }

    /// When to look for delayed keys next: at the due time of the first one. With thousands of them it is 20 ms later,
    /// so that one timer serves many.
    public var nextDue: Duration? { delayed.min.map { $0.due + .milliseconds(dues.count > 1000 ? 20 : 0) } }

    private mutating func promoteDue(now: Duration) {
        while let first = delayed.min, first.due <= now {
            delayed.removeMin()
            guard dues[first.key] == first.due else { continue }
            dues[first.key] = nil
            add(first.key)
        }
    }
}

extension WorkQueue.Limits {
    /// `backoffFirst` doubled `count` times, but at most `backoffMax`.
    func backoff(afterFailures count: Int) -> Duration {
        var pause = backoffFirst
        for _ in 0..<min(count, 40) where pause < backoffMax { pause *= 2 }
        return min(pause, backoffMax)
    }
}
