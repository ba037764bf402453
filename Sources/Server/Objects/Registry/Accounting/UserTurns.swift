import DequeModule

/// Decides whose job runs next. Users take turns, within the limits of a ``UserLedger``. Has no lock or task.
package struct UserTurns<Job> {
    private var ledger: UserLedger
    private var waiting: [TextKey: Deque<Job>] = [:]
    /// The users with waiting jobs, the next one first.
    private var turns: Deque<UserAccount> = []

    package init(_ limits: UserLedger.Limits) { ledger = UserLedger(limits) }

    /// Returns whether the job may run now. Otherwise ``end(for:)`` returns it later.
    package mutating func begin(_ job: Job, for account: UserAccount) -> Bool {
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
    package mutating func resume(for account: UserAccount) { ledger.add(1, to: account) }

    /// Returns the jobs that may run, now that one has ended or blocks.
    package mutating func end(for account: UserAccount) -> [(job: Job, account: UserAccount)] {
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
