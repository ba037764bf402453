import APIErrors
import Authentication
import Registry

/// Limits the memory of each user's watches.
struct WatchMemory: Sendable {
    /// What an open watch takes, and each byte of its selectors when they are parsed.
    static let watchBytes: Int = 16 * 1024
    private static let bytesPerSelectorByte: Int = 64

    /// The total grows with the number of nodes, so it is never scarce.
    let open: UserPool = UserPool(
        UserLedger.Limits(userMax: 256 << 20, tenantMax: 512 << 20, scarceFrom: 0, guaranteed: 256 << 20))
    let backlogs: UserPool = UserPool(
        UserLedger.Limits(userMax: 64 << 20, tenantMax: 128 << 20, scarceFrom: 256 << 20, guaranteed: 8 << 20))

    private struct Account: WatchAccount {
        let backlogs: UserPool
        let account: UserAccount
        let open: UserPool.Share

        var user: String { account.user }

        func take(_ bytes: Int, isBehind: Bool) -> (any AnyObject & Sendable)? {
            if isBehind { return backlogs.take(bytes, for: account) }
            return backlogs.isOverdrawn(account) ? nil : backlogs.charge(bytes, to: account)
        }
    }

    /// Charges a new watch, until the result is released.
    ///
    /// - Throws: 429 if the user has too many.
    func account(for operation: Operation) throws(APIError) -> any WatchAccount {
        let account = UserAccount(operation.caller)
        var holder: UserAccount = account
        // The pods of a DaemonSet share a service account, so each node has a share of each namespace.
        if operation.caller.serviceAccount != nil, let node = operation.caller.extra[UserInfo.ExtraKey.nodeUID]?.first {
            holder = UserAccount(
                user: "\(account.tenant)\(node):\(account.user.trimmingPrefix(account.tenant))", isExempt: false)
        }
        let selectorBytes: Int = operation.list.labelSelector.utf8.count + operation.list.fieldSelector.utf8.count
        guard let share = open.take(Self.watchBytes + Self.bytesPerSelectorByte * selectorBytes, for: holder) else {
            throw .tooManyRequests("\(account.user) has too many open watches: close some, or use shorter selectors")
        }
        return Account(backlogs: backlogs, account: account, open: share)
    }
}
