import Authentication

/// Whom a shared resource is charged to.
package struct UserAccount: Sendable {
    package let user: String
    /// An exempt user is counted, but never waits and is never rejected.
    package let isExempt: Bool

    package init(user: String, isExempt: Bool) {
        self.user = user
        self.isExempt = isExempt
    }

    /// Exempts administrators.
    package init(_ user: UserInfo) {
        self.init(user: user.name, isExempt: user.groups.contains(UserInfo.Group.masters))
    }

    /// The same for all service accounts of a namespace, because whoever may create them could multiply a limit.
    /// Every other user is a tenant of its own.
    package var tenant: String {
        guard user.hasPrefix(UserInfo.Name.serviceAccountPrefix), let colon = user.utf8.lastIndex(of: UInt8(ascii: ":"))
        else {
            return user
        }
        return String(Substring(user.utf8[...colon]))
    }
}

/// How much of a shared resource each user holds, and who may take more. Has no lock or task.
package struct UserLedger: Sendable {
    package struct Limits: Sendable {
        let userMax: Int
        let tenantMax: Int
        /// From this total on, ``guaranteed`` replaces ``userMax``.
        let scarceFrom: Int
        /// What a user may take whatever other tenants hold.
        let guaranteed: Int
        /// What lies above this total is reserved for exempt users.
        let totalMax: Int

        package init(userMax: Int, tenantMax: Int, scarceFrom: Int, guaranteed: Int, totalMax: Int = .max) {
            self.totalMax = totalMax
            self.userMax = userMax
            self.tenantMax = tenantMax
            self.scarceFrom = scarceFrom
            self.guaranteed = guaranteed
        }
    }

    let limits: Limits
    private(set) var total: Int = 0
    private var users: [TextKey: Int] = [:]
    private var tenants: [TextKey: Int] = [:]

    package init(_ limits: Limits) { self.limits = limits }

    package var isFull: Bool { total >= limits.totalMax }
    var isScarce: Bool { total >= limits.scarceFrom }

    /// Whether the account holds less than `factor` times its limits.
    package func hasSpace(for account: UserAccount, factor: Int = 1) -> Bool {
        if account.isExempt { return true }
        let userMax = total < limits.scarceFrom * factor ? limits.userMax : limits.guaranteed
        return !isFull && users[account.user] ?? 0 < userMax * factor
            && tenants[account.tenant] ?? 0 < limits.tenantMax * factor
    }

    /// - Parameter amount: Negative for a release.
    package mutating func add(_ amount: Int, to account: UserAccount) {
        total += amount
        Self.add(amount, to: &users[account.user])
        Self.add(amount, to: &tenants[account.tenant])
    }

    private static func add(_ amount: Int, to entry: inout Int?) {
        let sum = (entry ?? 0) + amount
        entry = sum == 0 ? nil : sum
    }
}
