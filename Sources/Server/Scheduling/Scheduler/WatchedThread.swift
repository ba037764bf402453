import Glibc
import Synchronization

/// A thread for work that may never return. A waiting caller can abandon it.
///
/// `State` is created, used and freed on that thread only.
final class WatchedThread<State>: Sendable {
    private struct Inbox {
        var job: (@Sendable (State) -> Void)?
        var hasEnded = false
    }

    private let inbox = Mutex(Inbox())
    private let jobs = Semaphore()

    /// - Parameter make: Called on the thread.
    init(_ make: @escaping @Sendable () -> State) {
        startThread { [self] in
            let state = make()
            while let job = nextJob() { job(state) }
        }
    }

    /// Runs `body` on the thread and waits for it, even if the task is cancelled. Allows one call at a time.
    ///
    /// - Parameter isStuck: Runs concurrently, until it is cancelled or returns whether to abandon `body`.
    /// - Returns: nil if `body` was abandoned. The thread must not be used afterwards.
    func perform<Result: Sendable>(
        _ body: @escaping @Sendable (State) -> Result,
        unless isStuck: @escaping @Sendable () async -> Bool
    ) async -> Result? {
        var watch: Task<Void, Never>?
        defer { watch?.cancel() }
        return await withCheckedContinuation { continuation in
            let reply = Reply(continuation)
            inbox.withLock { $0.job = { state in reply.send(body(state)) } }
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

private final class ThreadBody {
    let run: @Sendable () -> Void
    init(_ run: @escaping @Sendable () -> Void) { self.run = run }
}

/// Runs `body` on a new detached thread.
private func startThread(_ body: @escaping @Sendable () -> Void) {
    let argument = unsafe Unmanaged.passRetained(ThreadBody(body)).toOpaque()
    var thread = pthread_t()
    let code = unsafe pthread_create(
        &thread, nil,
        { argument in
            guard let argument = unsafe argument else { return nil }
            // Balances the retain by the creating thread.
            unsafe Unmanaged<ThreadBody>.fromOpaque(argument).takeRetainedValue().run()
            return nil
        }, argument)
    precondition(code == 0, "no thread can be made")
    pthread_detach(thread)
}

/// A counting semaphore. Owns its memory.
@safe private final class Semaphore: @unchecked Sendable {
    private let semaphore: UnsafeMutablePointer<sem_t>

    init() {
        unsafe semaphore = .allocate(capacity: 1)
        unsafe sem_init(semaphore, 0, 0)
    }

    deinit {
        unsafe sem_destroy(semaphore)
        unsafe semaphore.deallocate()
    }

    func signal() { unsafe sem_post(semaphore) }

    func wait() {
        // sem_wait fails only if a signal handler interrupts it.
        while unsafe sem_wait(semaphore) != 0 {}
    }
}
