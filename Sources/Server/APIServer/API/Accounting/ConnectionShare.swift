import APIErrors
import Authentication
import Registry
import Synchronization

/// Charges a connection to its first authenticated user, until the connection is closed.
package final class ConnectionShare: Sendable {
    private let share: Mutex<UserPool.Share?> = Mutex(nil)

    private let onCharge: @Sendable () -> Void

    package init(onCharge: @escaping @Sendable () -> Void = {}) { self.onCharge = onCharge }

    /// Of the default of 20,000, a DaemonSet's service account can have one for each of 6,000 nodes, and a namespace can
    /// have two such DaemonSets beside 5,000 kubelets.
    static func limits(connectionsMax all: Int) -> UserLedger.Limits {
        UserLedger.Limits(
            userMax: all * 30 / 100, tenantMax: all * 55 / 100, scarceFrom: all * 80 / 100, guaranteed: 4,
            totalMax: all * 90 / 100)
    }

    package var isCharged: Bool { share.withLock { $0 != nil } }

    /// Returns false if the connection is charged to nobody, and the user has too many.
    func charge(to account: @autoclosure () -> UserAccount, in pool: UserPool) -> Bool {
        share.withLock { share in
            guard share == nil else { return true }
            share = pool.take(1, for: account())
            if share != nil { onCharge() }
            return share != nil
        }
    }
}

extension APIServer {
    /// Anonymous connections are not charged. The transport closes such connections first if it has too many.
    ///
    /// - Throws: 429 if the user has too many connections.
    func charge(_ connection: ConnectionShare, to user: UserInfo) throws(APIError) {
        guard user.name != UserInfo.Name.anonymous,
            !connection.charge(to: UserAccount(user), in: connections)
        else { return }
        throw .tooManyRequests("\(user.name) has too many open connections: close unused watches, or use HTTP/2")
    }
}
