import Synchronization

/// Hands out a shared resource as a ``UserLedger`` decides. A user waits only for what its own tenant holds.
package final class UserPool: Sendable {
    /// An amount that counts until this object is released.
    package final class Share: Sendable {
        private let pool: UserPool
        private let account: UserAccount
        private let amount: Int

        fileprivate init(_ pool: UserPool, _ account: UserAccount, _ amount: Int) {
            self.pool = pool
            self.account = account
            self.amount = amount
        }

        deinit { pool.release(amount, of: account) }
    }

    private struct Waiter {
        let id: Int
        let account: UserAccount
        let amount: Int
        let grant: AsyncStream<Share>.Continuation
    }

    private struct State {
        var ledger: UserLedger
        /// By tenant, in the order of arrival.
        var waiters: [String: [Waiter]] = [:]
    }

    /// For each tenant.
    static let waitersMax: Int = 512

    private let userMax: Int
    private let state: Mutex<State>
    /// The ledger's total, so that most requests need no lock.
    private let knownTotal: Atomic<Int> = Atomic(0)
    private let lastID: Atomic<Int> = Atomic(0)

    package init(_ limits: UserLedger.Limits) {
        userMax = limits.userMax
        state = Mutex(State(ledger: UserLedger(limits)))
    }

    package var total: Int { knownTotal.load(ordering: .relaxed) }
    var waiterCount: Int { state.withLock { $0.waiters.values.reduce(0) { $0 + $1.count } } }

    /// Whether the account holds twice its limit, which ``charge(_:to:)`` allows.
    package func isOverdrawn(_ account: UserAccount) -> Bool {
        total >= userMax && !state.withLock { $0.ledger.hasSpace(for: account, factor: 2) }
    }

    /// Whether the account or the whole pool is at its limit.
    package func isScarce(for account: UserAccount) -> Bool {
        state.withLock { $0.ledger.isScarce || !$0.ledger.hasSpace(for: account) }
    }

    /// Counts what is in use already, even above the limit.
    package func charge(_ amount: Int, to account: UserAccount) -> Share {
        change { $0.ledger.add(amount, to: account) }
        return Share(self, account, amount)
    }

    /// Returns nil if the account is at its limit.
    package func take(_ amount: Int, for account: UserAccount) -> Share? {
        change { state in
            guard state.ledger.hasSpace(for: account) else { return nil }
            state.ledger.add(amount, to: account)
            return Share(self, account, amount)
        }
    }

    /// Waits until the account is below its limit. Returns nil if the task is cancelled, or if too many wait.
    package func wait(toTake amount: Int, for account: UserAccount) async -> Share? {
        let (grants, grant) = AsyncStream.makeStream(of: Share.self)
        let waiter = Waiter(
            id: lastID.add(1, ordering: .relaxed).newValue, account: account, amount: amount, grant: grant)
        let tenant = account.tenant
        let isQueued = state.withLock { state in
            guard state.waiters[tenant, default: []].count < Self.waitersMax else { return false }
            state.waiters[tenant, default: []].append(waiter)
            return true
        }
        guard isQueued else { return nil }
        // There may be space already.
        release(0, of: account)
        for await share in grants { return share }
        state.withLock { state in
            let others = state.waiters[tenant, default: []].filter { $0.id != waiter.id }
            state.waiters[tenant] = others.isEmpty ? nil : others
        }
        return nil
    }

    private func release(_ amount: Int, of account: UserAccount) {
        let granted: [Waiter] = change { state in
            state.ledger.add(-amount, to: account)
            guard !state.waiters.isEmpty, let waiters = state.waiters[account.tenant] else { return [] }
            var granted: [Waiter] = []
            var rest: [Waiter] = []
            for waiter in waiters {
                if waiter.account.user != rest.last?.account.user, state.ledger.hasSpace(for: waiter.account) {
                    state.ledger.add(waiter.amount, to: waiter.account)
                    granted.append(waiter)
                } else {
                    rest.append(waiter)
                }
            }
            state.waiters[account.tenant] = rest.isEmpty ? nil : rest
            return granted
        }
        // Outside the lock, because the share of a cancelled waiter is released at once.
        for waiter in granted { waiter.grant.yield(Share(self, waiter.account, waiter.amount)) }
    }

    private func change<Value: Sendable>(_ body: (inout State) -> Value) -> Value {
        state.withLock { state in
            defer { knownTotal.store(state.ledger.total, ordering: .relaxed) }
            return body(&state)
        }
    }
}
