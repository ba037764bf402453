import DequeModule
import NIOCore
import Synchronization
public import Threads

/// Threads for work that may take long, so that it holds up no event loop.
///
/// A task that prefers them runs on any of them. If all are busy, further work waits in a queue, whose length the caller
/// limits. Each pause adds a thread until it ends, in place of one that is blocked.
public final class WorkerThreads: TaskExecutor, Pausable {
    /// The cores that this process may use, within the limits of its control group.
    public static var coreCount: Int { System.coreCount }

    private let pool = Pool()

    /// - Parameter count: More than the processor has cores, so that the system lets short work run beside long work.
    public init(count: Int) {
        pool.resize(by: count)
        precondition(pool.hasThreads, "no thread can be made")
    }

    /// The threads end after their current work.
    deinit { pool.end() }

    public func pause() { pool.resize(by: 1) }
    public func resume() { pool.resize(by: -1) }

    /// Runs a task on these threads, and holds up the calling one until it ends. The task's own tasks must not need other
    /// threads, as all of those may be waiting here.
    public func wait<Value: Sendable>(for work: @escaping @Sendable () async -> Value) -> Value {
        let isDone = CountingSemaphore()
        let result = Mutex<Value?>(nil)
        Task(executorPreference: self) {
            let value = await work()
            result.withLock { $0 = value }
            isDone.signal()
        }
        HeldResources.whileBlocked(isDone.wait)
        guard let value = result.withLock({ $0 }) else { preconditionFailure("the task has ended") }
        return value
    }

    public func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        pool.submit { [self] in unsafe job.runSynchronously(on: asUnownedTaskExecutor()) }
    }
}

/// Runs jobs in their order on a number of threads that can change.
private final class Pool: Sendable {
    private struct State {
        var jobs: Deque<@Sendable () -> Void> = []
        var threadCount = 0
        var wantedCount = 0
    }

    private let state = Mutex(State())
    /// Has at least one signal for each job and for each thread that has to end.
    private let signals = CountingSemaphore()

    var hasThreads: Bool { state.withLock { $0.threadCount > 0 } }

    func submit(_ job: @escaping @Sendable () -> Void) {
        state.withLock { $0.jobs.append(job) }
        signals.signal()
    }

    /// Starts or ends threads. If the system allows no more of them, the existing ones do the work.
    func resize(by change: Int) {
        state.withLock { state in
            state.wantedCount += change
            while state.threadCount < state.wantedCount, startThread({ self.work() }) { state.threadCount += 1 }
        }
        for _ in 0..<max(0, -change) { signals.signal() }
    }

    func end() { resize(by: -state.withLock { $0.wantedCount }) }

    private func work() {
        while true {
            signals.wait()
            let (job, isSurplus): ((@Sendable () -> Void)?, Bool) = state.withLock { state in
                guard state.threadCount > state.wantedCount else { return (state.jobs.popFirst(), false) }
                state.threadCount -= 1
                return (nil, true)
            }
            if isSurplus { return }
            job?()
        }
    }
}
