internal import Crashes
import Synchronization
public import Wire

/// Processes the keys of a ``WorkQueue`` concurrently.
public final class Workers<Key: WorkKey>: Sendable {
    /// The result of processing a key.
    public enum Outcome: Sendable {
        case done
        /// Succeeded; process the key again after a delay.
        case requeue(after: Duration)
        /// Failed; retry with backoff.
        case failed
    }

    private struct State {
        var queue: WorkQueue<Key>
        /// Workers that wait for a key.
        var idle: [CheckedContinuation<Key?, Never>] = []
        var timer: (due: Duration, task: Task<Void, Never>)?
        var isStopped = false
    }

    private let state: Mutex<State>
    private let time: any TimeSource

    public init(time: any TimeSource, limits: WorkQueue<Key>.Limits = .init()) {
        self.time = time
        state = Mutex(State(queue: WorkQueue(limits)))
    }

    /// Whether no key is waiting, delayed or being processed.
    public var isIdle: Bool { state.withLock { $0.queue.isIdle } }
    /// Number of waiting keys.
    public var depth: Int { state.withLock { $0.queue.depth } }
    /// Number of keys that wait or are being processed.
    public var keyCount: Int { state.withLock { $0.queue.keyCount } }
    public var statistics: WorkQueueStatistics { state.withLock { $0.queue.statistics } }

    // Without specializations, looking up the metadata of generic types is most of the cost of a key.
    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey) @specialized(where Key == String)
    public func add(_ key: Key) { change { queue, _ in queue.add(key) } }

    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey) @specialized(where Key == String)
    public func add(_ key: Key, after delay: Duration) {
        change { queue, now in queue.add(key, due: now + delay, now: now) }
    }

    /// Number of consecutive failures of `key`.
    public func failureCount(_ key: Key) -> Int { state.withLock { $0.queue.failureCount(key) } }

    /// The keys whose last attempt has failed.
    public var failedKeys: [Key] { state.withLock { $0.queue.failedKeys } }

    /// Returns whether keys were dropped since the last call, so that all must be added again.
    public func resetDropped() -> Bool {
        state.withLock { state in
            defer { state.queue.hasDropped = false }
            return state.queue.hasDropped
        }
    }

    /// Runs until the task is cancelled. At most one worker calls `work` for a key at a time.
    ///
    /// - Parameter object: Returns the object of a key that has caused crashes; see ``CrashGuard``.
    public func run(
        count: Int, object: @escaping @Sendable (Key) -> Message? = { _ in nil },
        _ work: @escaping @Sendable (Key) async -> Outcome
    ) async {
        let component: Activity? = Activity.current
        let guarded: @Sendable (Key) async -> Outcome = { key in
            let subject = key.subject
            guard let activity = component?.about(kind: "", namespace: subject.namespace, name: subject.name) else {
                return await work(key)
            }
            return CrashGuard.admits(activity, object(key)) ? await activity.run { await work(key) } : .done
        }
        state.withLock { $0.isStopped = false }
        await withTaskCancellationHandler {
            await withDiscardingTaskGroup { group in
                for _ in 0..<count {
                    group.addTask {
                        while let key = await self.next() {
                            self.finish(key, await guarded(key))
                        }
                    }
                }
            }
        } onCancel: {
            stop()
        }
    }

    private func next() async -> Key? {
        await withCheckedContinuation { wait($0) }
    }

    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey) @specialized(where Key == String)
    private func wait(_ worker: CheckedContinuation<Key?, Never>) { exchange { _, _ in worker } }

    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey) @specialized(where Key == String)
    private func finish(_ key: Key, _ outcome: Outcome) {
        change { queue, now in
            queue.finish(key)
            switch outcome {
            case .done: queue.forget(key)
            case .requeue(let delay):
                queue.forget(key)
                queue.add(key, due: now + delay, now: now)
            case .failed: queue.retry(key, now: now)
            }
        }
    }

    private func change(_ body: (inout WorkQueue<Key>, Duration) -> Void) {
        exchange { queue, now in
            body(&queue, now)
            return nil
        }
    }

    /// Changes the queue, records an idle worker, and passes ready keys to workers.
    private func exchange(
        _ body: (inout WorkQueue<Key>, Duration) -> CheckedContinuation<Key?, Never>?
    ) {
        let now = time.uptime
        let woken = state.withLock { state in
            state.queue.advance(to: now)
            if let waiting = body(&state.queue, now) { state.idle.append(waiting) }
            var woken: [(CheckedContinuation<Key?, Never>, Key?)] = []
            while !state.idle.isEmpty {
                if state.isStopped {
                    woken.append((state.idle.removeLast(), nil))
                } else if let key = state.queue.next(now: now) {
                    woken.append((state.idle.removeLast(), key))
                } else {
                    break
                }
            }
            scheduleTimer(&state)
            return woken
        }
        for (worker, key) in woken { worker.resume(returning: key) }
    }

    /// Schedules a check of the queue when its first delayed key is due.
    private func scheduleTimer(_ state: inout State) {
        guard let due = state.queue.nextDue, !state.isStopped else { return }
        if let timer = state.timer {
            guard due < timer.due else { return }
            timer.task.cancel()
        }
        let time = self.time
        let task = Task { [weak self] in
            do { try await time.wait(until: due) } catch { return }
            self?.timerFired(due)
        }
        state.timer = (due, task)
    }

    private func timerFired(_ due: Duration) {
        state.withLock { state in
            if state.timer?.due == due { state.timer = nil }
        }
        change { _, _ in }
    }

    private func stop() {
        state.withLock { state in
            state.isStopped = true
            state.timer?.task.cancel()
            state.timer = nil
        }
        change { _, _ in }
    }
}
