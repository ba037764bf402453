import DequeModule
import Registry
import Synchronization
import Threads

/// Decides whose job gets the next thread. Users take turns, within the limits of a ``UserLedger``. Has no lock or task.
struct ThreadTurns<Job> {
    private var ledger: UserLedger
    private var waiting: [TextKey: Deque<Job>] = [:]
    /// The users with waiting jobs, the next one first.
    private var turns: Deque<UserAccount> = []

    init(_ limits: UserLedger.Limits) { ledger = UserLedger(limits) }

    /// Returns whether the job may run now. Otherwise ``end(for:)`` returns it later.
    mutating func begin(_ job: Job, for account: UserAccount) -> Bool {
        if !turns.isEmpty, waiting[account.user]?.append(job) != nil { return false }
        guard ledger.hasSpace(for: account) else {
            waiting[account.user] = [job]
            turns.append(account)
            return false
        }
        ledger.add(1, to: account)
        return true
    }

    /// Counts a job again that had blocked.
    mutating func resume(for account: UserAccount) { ledger.add(1, to: account) }

    /// Returns the jobs that may run, now that one has ended or blocks.
    mutating func end(for account: UserAccount) -> [(job: Job, account: UserAccount)] {
        ledger.add(-1, to: account)
        var ready: [(job: Job, account: UserAccount)] = []
        while let next = next() { ready.append(next) }
        return ready
    }

    private mutating func next() -> (job: Job, account: UserAccount)? {
        guard !ledger.isFull, let turn = turns.firstIndex(where: { ledger.hasSpace(for: $0) }) else { return nil }
        let account: UserAccount = turns.remove(at: turn)
        guard let job = waiting[account.user]?.popFirst() else { preconditionFailure("a user with a turn has a job") }
        if waiting[account.user]?.isEmpty == true { waiting[account.user] = nil } else { turns.append(account) }
        ledger.add(1, to: account)
        return (job, account)
    }
}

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
    private let turns: Mutex<ThreadTurns<Job>>

    init(_ pool: any ThreadPool, _ limits: UserLedger.Limits) {
        self.pool = pool
        turns = Mutex(ThreadTurns(limits))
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
