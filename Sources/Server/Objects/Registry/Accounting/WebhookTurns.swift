import APIErrors
import Synchronization
internal import Threads
import Wire

/// Makes bulk operations and the writes of controllers take turns at each server of webhooks.
///
/// One bulk write or scale-up runs hundreds of operations at a time. Their calls would queue at the webhook until
/// everybody's calls time out, and `failurePolicy: Ignore` would then admit everything.
final class WebhookTurns: Sendable {
    /// Counts until it is released.
    final class Turn: Sendable {
        private let end: @Sendable () -> Void

        fileprivate init(end: @escaping @Sendable () -> Void) { self.end = end }

        deinit { end() }
    }

    private typealias Waiter = AsyncStream<Void>.Continuation

    private static let callsMax: Int = 32
    /// A shorter timeout allows proportionally fewer calls.
    static let fullTimeoutSeconds: Int = 10
    /// What a waiting operation takes in addition to its object.
    private static let waiterBytes: Int = 8 << 10

    private let webhooks: Mutex<[String: UserTurns<Waiter>]> = Mutex([:])
    /// Limits the queues.
    private let memory: UserPool = UserPool(
        UserLedger.Limits(userMax: 128 << 20, tenantMax: 192 << 20, scarceFrom: 256 << 20, guaranteed: 16 << 20))

    /// The guaranteed calls keep a user whose calls hang from stopping the others.
    private static func limits(timeoutSeconds: Int) -> UserLedger.Limits {
        let calls: Int = callsMax * min(max(timeoutSeconds, 1), fullTimeoutSeconds) / fullTimeoutSeconds
        return UserLedger.Limits(userMax: calls, tenantMax: calls + max(2, calls / 4), scarceFrom: calls, guaranteed: 2)
    }

    /// Waits without the operation's seats. Returns nil at once for an operation that takes no turns.
    ///
    /// The shortest timeout sets the limit of a server until it is idle.
    ///
    /// - Parameter object: What stays in memory meanwhile.
    /// - Throws: 429 if the user's waiting operations take too much memory; 504 if the task is cancelled.
    func wait(
        at webhook: String, timeoutSeconds: Int = WebhookTurns.fullTimeoutSeconds, for operation: Operation,
        holding object: Message? = nil
    ) async throws(APIError) -> Turn? {
        // A refused write must not call the webhook again.
        operation.deferred?.decline()
        guard operation.takesTurns else { return nil }
        let caller: UserAccount = UserAccount(operation.caller)
        let bytes: Int = Self.waiterBytes + Budget.suspended { object.map { ObjectCodec.bytes($0).count } ?? 0 }
        guard let share = memory.take(bytes, for: caller) else { throw .tooManyCalls(to: webhook) }
        defer { extendLifetime(share) }
        // An administrator's calls overrun a webhook as well.
        let account: UserAccount = UserAccount(user: caller.user, isExempt: false)
        let (grants, waiter) = AsyncStream.makeStream(of: Void.self)
        let limits: UserLedger.Limits = Self.limits(timeoutSeconds: timeoutSeconds)
        let mayCall: Bool = webhooks.withLock { webhooks in
            webhooks[webhook]?.tighten(to: limits)
            // During a second long wait, the object would change again.
            return webhooks[webhook, default: UserTurns(limits)].begin(
                waiter, for: account, goesFirst: operation.isRetry)
        }
        if !mayCall {
            operation.slot?.pause()
            defer { operation.slot?.resume() }
            var isGranted: Bool = false
            for await _ in grants { isGranted = true }
            guard isGranted else { throw .requestTimeout }
        }
        return Turn { [self] in end(at: webhook, for: account) }
    }

    private func end(at webhook: String, for account: UserAccount) {
        var ended: [UserAccount] = [account]
        while let account = ended.popLast() {
            let ready: [(job: Waiter, account: UserAccount)] = webhooks.withLock { webhooks in
                defer { if webhooks[webhook]?.isIdle == true { webhooks[webhook] = nil } }
                return webhooks[webhook]?.end(for: account) ?? []
            }
            for (waiter, next) in ready {
                // A cancelled operation passes its turn on.
                if case .terminated = waiter.yield() { ended.append(next) }
                waiter.finish()
            }
        }
    }
}

extension Operation {
    /// Whether it is a write of the bulk service, or of a component of this process. Neither has a rate limit.
    var takesTurns: Bool { channel != .rest && verb.isChange }
}
