import APIErrors
import Kubernetes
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
    /// By the webhook and the controller's user.
    private let owners: Mutex<[[String]: OwnerTurns<Waiter>]> = Mutex([:])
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
        let ownerTurn = try await waitForOwner(of: object, at: webhook, operation)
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
        if !mayCall { try await Self.wait(for: grants, operation) }
        return Turn { [self] in withExtendedLifetime(ownerTurn) { end(at: webhook, for: account) } }
    }

    /// Returns nil unless a controller writes. The scheduler binds any number of pods at a time, as in Kubernetes.
    private func waitForOwner(of object: Message?, at webhook: String, _ operation: Operation) async throws(APIError)
        -> Turn?
    {
        guard operation.channel == .component, object?.type !== CoreV1.Binding.messageType else { return nil }
        let name = object?.metadata.controllerReference?.name ?? operation.name ?? ""
        let owner = "\(operation.namespace ?? "")/\(name)"
        let key = [webhook, UserAccount(operation.caller).user]
        let (grants, waiter) = AsyncStream.makeStream(of: Void.self)
        let mayCall = owners.withLock { $0[key, default: OwnerTurns()].begin(waiter, for: owner) }
        if !mayCall { try await Self.wait(for: grants, operation) }
        return Turn { [self] in end(for: owner, key) }
    }

    private static func wait(for grants: AsyncStream<Void>, _ operation: Operation) async throws(APIError) {
        operation.slot?.pause()
        defer { operation.slot?.resume() }
        var isGranted: Bool = false
        for await _ in grants { isGranted = true }
        guard isGranted else { throw .requestTimeout }
    }

    /// Returns false if the operation was cancelled, and passes its turn on.
    private static func grant(_ waiter: Waiter) -> Bool {
        defer { waiter.finish() }
        if case .terminated = waiter.yield() { return false }
        return true
    }

    private func end(for owner: String, _ key: [String]) {
        var ended = [owner]
        while let owner = ended.popLast() {
            let ready = owners.withLock { owners in
                defer { if owners[key]?.isIdle == true { owners[key] = nil } }
                return owners[key]?.end(for: owner) ?? []
            }
            ended += ready.filter { !Self.grant($0.waiter) }.map(\.owner)
        }
    }

    private func end(at webhook: String, for account: UserAccount) {
        var ended: [UserAccount] = [account]
        while let account = ended.popLast() {
            let ready: [(job: Waiter, account: UserAccount)] = webhooks.withLock { webhooks in
                defer { if webhooks[webhook]?.isIdle == true { webhooks[webhook] = nil } }
                return webhooks[webhook]?.end(for: account) ?? []
            }
            ended += ready.filter { !Self.grant($0.job) }.map(\.account)
        }
    }
}

extension Operation {
    /// Whether it is a write of the bulk service, or of a component of this process. Neither has a rate limit.
    var takesTurns: Bool { channel != .rest && verb.isChange }
}
