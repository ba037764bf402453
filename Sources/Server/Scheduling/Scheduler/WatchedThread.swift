import Crashes
import Synchronization
import Threads

/// A thread for work that may never return. A waiting caller can abandon it.
///
/// `State` is created, used and freed on that thread only.
final class WatchedThread<State>: Sendable {
    private struct Inbox {
        var job: (@Sendable (State) -> Void)?
        var hasEnded = false
    }

    private let inbox = Mutex(Inbox())
    private let jobs = CountingSemaphore()

    /// - Parameter make: Called on the thread.
    init(_ make: @escaping @Sendable () -> State) {
        let isStarted = startThread { [self] in
            nameThisThread("scheduler")
            let state = make()
            while let job = nextJob() { job(state) }
        }
        precondition(isStarted, "no thread can be made")
    }

    /// Runs `body` on the thread and waits for it, even if the task is cancelled. Allows one call at a time.
    ///
    /// - Parameter isStuck: Runs concurrently, until it is cancelled or returns whether to abandon `body`.
    /// - Returns: nil if `body` was abandoned. The thread must not be used afterwards.
    func perform<Result: Sendable>(
        _ body: @escaping @Sendable (State) -> Result,
        unless isStuck: @escaping @Sendable () async -> Bool
    ) async -> Result? {
        let activity: Activity? = Activity.current
        var watch: Task<Void, Never>?
        defer { watch?.cancel() }
        return await withCheckedContinuation { continuation in
            let reply = Reply(continuation)
            inbox.withLock { $0.job = { state in reply.send(activity?.run { body(state) } ?? body(state)) } }
            jobs.signal()
            watch = Task { if await isStuck() { reply.send(nil) } }
        }
    }

    /// Ends the thread after its current work has returned.
    func end() {
        inbox.withLock { $0.hasEnded = true }
        jobs.signal()
    }

    private func nextJob() -> (@Sendable (State) -> Void)? {
        while true {
            jobs.wait()
            let (job, hasEnded) = inbox.withLock { inbox in
                defer { inbox.job = nil }
                return (inbox.job, inbox.hasEnded)
            }
            if hasEnded { return nil }
            if let job { return job }
        }
    }
}

/// Resumes a continuation with the first of several results.
final class Reply<Value: Sendable>: Sendable {
    private let continuation: Mutex<CheckedContinuation<Value?, Never>?>

    init(_ continuation: CheckedContinuation<Value?, Never>) {
        self.continuation = Mutex(continuation)
    }

    func send(_ value: Value?) {
        let waiting = continuation.withLock { waiting in
            defer { waiting = nil }
            return waiting
        }
        waiting?.resume(returning: value)
    }
}
