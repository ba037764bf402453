import Registry
import Synchronization
import Threads

/// Divides some threads of a pool among users. A request counts only while it computes, and not while it waits for the
/// store or a client.
final class ThreadShares: Sendable {
    private typealias Job = @Sendable () -> Void

    /// Runs the tasks of one request.
    final class Executor: TaskExecutor, Pausable {
        private let shares: ThreadShares
        private let account: UserAccount

        init(_ shares: ThreadShares, user: String) {
            self.shares = shares
            account = UserAccount(user: user, isExempt: false)
        }

        func enqueue(_ job: consuming ExecutorJob) {
            let job = UnownedJob(job)
            let run: Job = { [self] in unsafe job.runSynchronously(on: asUnownedTaskExecutor()) }
            if shares.turns.withLock({ $0.begin(run, for: account) }) { shares.start(run, for: account) }
        }

        func pause() {
            shares.pool.pause()
            if let next = shares.finish(account) { shares.start(next.job, for: next.account) }
        }

        func resume() {
            shares.turns.withLock { $0.resume(for: account) }
            shares.pool.resume()
        }
    }

    private let pool: any ThreadPool
    private let turns: Mutex<UserTurns<Job>>

    init(_ pool: any ThreadPool, _ limits: UserLedger.Limits) {
        self.pool = pool
        turns = Mutex(UserTurns(limits))
    }

    private func start(_ job: @escaping Job, for account: UserAccount) {
        pool.submit { [self] in
            // This thread goes on with the next job, which saves waking another one.
            var current: (job: Job, account: UserAccount)? = (job, account)
            while let (job, account) = current {
                job()
                current = finish(account)
            }
        }
    }

    /// Returns one of the jobs that may run now, and starts the others.
    private func finish(_ account: UserAccount) -> (job: Job, account: UserAccount)? {
        let ready: [(job: Job, account: UserAccount)] = turns.withLock { $0.end(for: account) }
        for (job, account) in ready.dropFirst() { start(job, for: account) }
        return ready.first
    }
}
