import Synchronization

/// The bytes that administrators may add to a full store, in order to stop whatever fills it.
///
/// Counts what is added instead of limiting the store's size, which may be far above the quota. Each user has an account
/// for each resource, because the client that fills the store may be an administrator too.
final class QuotaReserve: Sendable {
    struct Account: Hashable {
        let user: String
        let collection: String
    }

    private static let bytesPerAccountMax: Int = 1024 * 1024
    private static let accountsMax: Int = 128

    private let spent: Mutex<[Account: Int]> = Mutex([:])
    /// Spares ordinary writes the lock.
    private let isUsed: Atomic<Bool> = Atomic(false)

    /// Returns false, and spends nothing, if the account has too little left.
    func spend(_ bytes: Int, from account: Account) -> Bool {
        spent.withLock { spent in
            let total = spent[account, default: 0] + bytes
            guard total <= Self.bytesPerAccountMax, spent[account] != nil || spent.count < Self.accountsMax else {
                return false
            }
            spent[account] = total
            isUsed.store(true, ordering: .relaxed)
            return true
        }
    }

    func refill() {
        guard isUsed.load(ordering: .relaxed) else { return }
        spent.withLock { spent in
            spent = [:]
            isUsed.store(false, ordering: .relaxed)
        }
    }
}
