import APIErrors
import Authentication
import Synchronization
import Timeouts

/// Charges the calls to webhooks, kubelets, pods and extension servers to the users who cause them. Such a request holds no
/// seat.
package final class OutgoingCalls: Sendable {
    /// Counts until it is released.
    package struct Call: Sendable {
        fileprivate let shares: [UserPool.Share]
    }

    private struct Servers {
        var pools: [String: UserPool] = [:]
        /// At this number, the pools without calls are removed.
        var countMax: Int = 64
    }

    /// Below the 4,096 connections that the clients open to one server.
    private static let serverLimits: UserLedger.Limits = UserLedger.Limits(
        userMax: 1024, tenantMax: 1536, scarceFrom: 2048, guaranteed: 64, totalMax: 3840)

    let turns: WebhookTurns = WebhookTurns()
    private let servers: Mutex<Servers> = Mutex(Servers())
    private let all: UserPool = UserPool(
        UserLedger.Limits(userMax: 6000, tenantMax: 8000, scarceFrom: 10_000, guaranteed: 64))
    private let bodies: UserPool = UserPool(
        UserLedger.Limits(userMax: 128 << 20, tenantMax: 192 << 20, scarceFrom: 256 << 20, guaranteed: 8 << 20))

    /// How long a burst of short calls may wait for the user's earlier ones.
    package static let burstPatience: Duration = .seconds(5)

    /// - Parameter bytes: The body that stays in memory during the call.
    /// - Throws: 429 if the user is still at a limit after `patience`.
    package func begin(
        to server: String, bytes: Int = 0, by user: UserInfo, patience: Duration = burstPatience
    ) async throws(APIError) -> Call {
        let account = UserAccount(user)
        var shares: [UserPool.Share] = []
        for (pool, amount) in [(pool(of: server), 1), (all, 1), (bodies, bytes)] where amount > 0 {
            var share: UserPool.Share? = pool.take(amount, for: account)
            if share == nil, patience > .zero {
                share = await within(patience) { await pool.wait(toTake: amount, for: account) } ?? nil
            }
            guard let share else { throw .tooManyCalls(to: server) }
            shares.append(share)
        }
        return Call(shares: shares)
    }

    private func pool(of server: String) -> UserPool {
        servers.withLock { servers in
            if let known = servers.pools[server] { return known }
            if servers.pools.count >= servers.countMax {
                servers.pools = servers.pools.filter { $0.value.total > 0 }
                servers.countMax = 64 + 2 * servers.pools.count
            }
            let pool = UserPool(Self.serverLimits)
            servers.pools[server] = pool
            return pool
        }
    }
}

extension APIError {
    /// 429 for a limit of this server, which is no failure of the other one.
    package static func tooManyCalls(to server: String) -> APIError {
        .tooManyRequests("too many requests are waiting for \(server): send fewer at a time, and close unused streams")
    }
}
