import NIOConcurrencyHelpers
import NIOPosix
import Synchronization

/// Threads for work that may take long, so that it holds up no event loop.
///
/// A task that prefers them runs on any of them. If all are busy, further work waits in a queue, whose length the caller
/// limits.
public final class WorkerThreads: TaskExecutor {
    private let pool: NIOThreadPool

    /// - Parameter count: More than the processor has cores, so that the system lets short work run beside long work.
    public init(count: Int) {
        pool = NIOThreadPool(numberOfThreads: count)
        pool.start()
    }

    /// The threads end after their current work.
    deinit { pool.shutdownGracefully { _ in } }

    /// Runs a task on these threads, and holds up the calling one until it ends. The task's own tasks must not need other
    /// threads, as all of those may be waiting here.
    public func wait<Value: Sendable>(for work: @escaping @Sendable () async -> Value) -> Value {
        let isDone = ConditionLock<Bool>(value: false)
        let result = Mutex<Value?>(nil)
        Task(executorPreference: self) {
            let value = await work()
            result.withLock { $0 = value }
            isDone.lock()
            isDone.unlock(withValue: true)
        }
        isDone.lock(whenValue: true)
        defer { isDone.unlock() }
        guard let value = result.withLock({ $0 }) else { preconditionFailure("the task has ended") }
        return value
    }

    public func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        // A job must run even if the threads are about to end, since a task waits for it.
        pool.submit { [self] _ in unsafe job.runSynchronously(on: asUnownedTaskExecutor()) }
    }
}
