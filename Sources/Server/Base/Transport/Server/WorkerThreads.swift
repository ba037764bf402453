import DequeModule
import NIOCore
import Synchronization
public import Threads

/// Threads for work that may take long, so that it holds up no event loop.
///
/// A task that prefers them runs on any of them. If all are busy, further work waits in a queue, whose length the caller
/// limits. Each pause allows one more thread until it ends, in place of one that is blocked.
public final class WorkerThreads: TaskExecutor, ThreadPool {
    /// The cores that this process may use, within the limits of its control group.
    public static var coreCount: Int { System.coreCount }

    private let pool: Pool

    /// - Parameter count: More than the processor has cores, so that the system lets short work run beside long work.
    public init(count: Int) { pool = Pool(count: count) }

    /// The threads end after their current work.
    deinit { pool.end() }

    public func submit(_ job: @escaping @Sendable () -> Void) { pool.submit(job) }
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
///
/// A thread starts when a job finds none idle. The one that has been idle for the shortest time goes first: its memory is
/// still in the processor's caches, and the others need none.
private final class Pool: Sendable {
    private struct State {
        var jobs: Deque<@Sendable () -> Void> = []
        /// What the idle threads wait for, in the order in which they began.
        var idle: [CountingSemaphore] = []
        var threadCount: Int = 0
        var wantedCount: Int
    }

    private enum Step {
        case run(@Sendable () -> Void)
        case wait
        case end(successor: CountingSemaphore?)
    }

    private let state: Mutex<State>

    init(count: Int) {
        state = Mutex(State(wantedCount: count))
        // If the system allows no more threads later, the existing ones do the work.
        let isStarted: Bool = state.withLock { addThread(&$0) }
        precondition(isStarted, "no thread can be made")
    }

    func submit(_ job: @escaping @Sendable () -> Void) {
        state.withLock { state in
            state.jobs.append(job)
            return recruit(&state)
        }?.signal()
    }

    /// A surplus thread ends when it next looks for a job.
    func resize(by change: Int) {
        state.withLock { state in
            state.wantedCount += change
            return recruit(&state)
        }?.signal()
    }

    func end() {
        let idle: [CountingSemaphore] = state.withLock { state in
            state.wantedCount = 0
            defer { state.idle = [] }
            return state.idle
        }
        for thread in idle { thread.signal() }
    }

    /// Finds a thread if a job waits. Returns its semaphore if it has to be woken.
    private func recruit(_ state: inout State) -> CountingSemaphore? {
        guard !state.jobs.isEmpty else { return nil }
        if state.idle.isEmpty { _ = addThread(&state) }
        return state.idle.popLast()
    }

    private func addThread(_ state: inout State) -> Bool {
        guard state.threadCount < state.wantedCount, startThread({ self.work() }) else { return false }
        state.threadCount += 1
        return true
    }

    private func work() {
        let wakeup = CountingSemaphore()
        while true {
            switch nextStep(of: wakeup) {
            case .run(let job): job()
            case .wait: wakeup.wait()
            case .end(let successor):
                successor?.signal()
                return
            }
        }
    }

    private func nextStep(of thread: CountingSemaphore) -> Step {
        state.withLock { state in
            guard state.threadCount <= state.wantedCount else {
                state.threadCount -= 1
                // It may have been woken for a job.
                return .end(successor: recruit(&state))
            }
            if let job = state.jobs.popFirst() { return .run(job) }
            state.idle.append(thread)
            return .wait
        }
    }
}
