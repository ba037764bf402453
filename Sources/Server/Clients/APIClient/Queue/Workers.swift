internal import Crashes
import DequeModule
import Synchronization
public import Wire

/// Processes the keys of a ``WorkQueue`` concurrently. Work that waits for another task parks its key, and gives its
/// worker to the next one.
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
        var workerCount: Int = 0
        /// The number of workers without a key.
        var freeCount: Int = 0
        /// Tasks that wait for a key.
        var idle: [CheckedContinuation<Key?, Never>] = []
        /// Parked work that needs a worker to continue.
        var resuming: Deque<CheckedContinuation<Key?, Never>> = []
        /// Starts a task for each element. Nil unless the workers run.
        var starter: AsyncStream<Void>.Continuation?
        /// The tasks that were asked for, and do not wait for a key yet.
        var startingCount: Int = 0
        var timer: (due: Duration, task: Task<Void, Never>)?
    }

    /// Each parked key holds the objects of its work in memory.
    private static var parkedMax: Int { 1024 }
    /// Work that never waits would keep its thread from all other tasks, including the one that stops the workers.
    private static var keysPerTurn: Int { 8 }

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
    public var statistics: WorkQueueStatistics { state.withLock { $0.queue.statistics(now: time.uptime) } }

    // Without specializations, looking up the metadata of generic types is most of the cost of a key.
    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey) @specialized(where Key == String)
    public func add(_ key: Key) { change { state, _ in state.queue.add(key) } }

    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey) @specialized(where Key == String)
    public func add(_ key: Key, after delay: Duration) {
        change { state, now in state.queue.add(key, due: now + delay, now: now) }
    }

    /// See ``WorkQueue/endDelay(of:)``.
    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey)
    public func endDelay(of key: Key) { change { state, _ in state.queue.endDelay(of: key) } }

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
        let (starts, starter) = AsyncStream<Void>.makeStream()
        change { state, _ in
            state.workerCount = count
            state.freeCount = count
            state.startingCount = 0
            state.starter = starter
        }
        await withDiscardingTaskGroup { group in
            for await _ in starts {
                group.addTask {
                    var next: Key? = await withCheckedContinuation { self.start($0) }
                    var doneCount: Int = 0
                    while let key = next {
                        let outcome: Outcome = await guarded(key)
                        doneCount += 1
                        if doneCount.isMultiple(of: Self.keysPerTurn) { await Task.yield() }
                        next = await withCheckedContinuation { self.finish(key, outcome, $0) }
                    }
                }
            }
            stop()
        }
    }

    /// Lets the worker of `key` process other keys during `wait`. The work continues before any key that has not begun.
    ///
    /// Only the work on `key` may call this.
    public func park<Result>(_ key: Key, during wait: () async -> Result) async -> Result {
        guard release(key) else { return await wait() }
        let result: Result = await wait()
        _ = await withCheckedContinuation { resume(key, $0) }
        return result
    }

    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey)
    private func release(_ key: Key) -> Bool {
        var isReleased: Bool = false
        change { state, _ in
            guard state.queue.parkedCount < Self.parkedMax else { return }
            isReleased = true
            state.queue.set(key, isParked: true)
            state.freeCount += 1
        }
        return isReleased
    }

    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey)
    private func resume(_ key: Key, _ work: CheckedContinuation<Key?, Never>) {
        change { state, _ in
            state.queue.set(key, isParked: false)
            state.resuming.append(work)
        }
    }

    private func start(_ task: CheckedContinuation<Key?, Never>) {
        change { state, _ in
            state.startingCount -= 1
            state.idle.append(task)
        }
    }

    @specialized(where Key == ObjectKey) @specialized(where Key == IndexedKey) @specialized(where Key == String)
    private func finish(_ key: Key, _ outcome: Outcome, _ task: CheckedContinuation<Key?, Never>) {
        change { state, now in
            state.freeCount += 1
            state.idle.append(task)
            state.queue.finish(key)
            switch outcome {
            case .done: state.queue.forget(key)
            case .requeue(let delay):
                state.queue.forget(key)
                state.queue.add(key, due: now + delay, now: now)
            case .failed: state.queue.retry(key, now: now)
            }
        }
    }

    /// Changes the state, and gives the free workers to parked work and to ready keys.
    private func change(_ body: (inout State, Duration) -> Void) {
        let now = time.uptime
        var woken: [(CheckedContinuation<Key?, Never>, Key?)] = []
        let (starter, taskCount) = state.withLock { state in
            state.queue.advance(to: now)
            body(&state, now)
            let isStopped: Bool = state.starter == nil
            while state.freeCount > 0 || isStopped, let work = state.resuming.popFirst() {
                state.freeCount -= 1
                woken.append((work, nil))
            }
            while !isStopped, state.freeCount > 0, !state.idle.isEmpty, let key = state.queue.next(now: now) {
                state.freeCount -= 1
                woken.append((state.idle.removeLast(), key))
            }
            while state.idle.count > (isStopped ? 0 : 2 * state.workerCount) {
                woken.append((state.idle.removeLast(), nil))
            }
            scheduleTimer(&state)
            let lacking: Int = isStopped ? 0 : max(0, min(state.freeCount, state.queue.depth) - state.startingCount)
            state.startingCount += lacking
            return (lacking > 0 ? state.starter : nil, lacking)
        }
        for (task, key) in woken { task.resume(returning: key) }
        for _ in 0..<taskCount { starter?.yield() }
    }

    /// Schedules a check of the queue when its first delayed key is due.
    private func scheduleTimer(_ state: inout State) {
        guard let due = state.queue.nextDue, state.starter != nil else { return }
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
            state.starter = nil
            state.timer?.task.cancel()
            state.timer = nil
        }
        change { _, _ in }
    }
}
