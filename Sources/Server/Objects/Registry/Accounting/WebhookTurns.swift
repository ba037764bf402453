import APIErrors
import Kubernetes
import StoreCore
import Synchronization
internal import Threads
import Wire

/// Gives the bulk operations of each user, and the writes of each controller, their turns at each server of webhooks.
///
/// One bulk write or scale-up runs hundreds of operations at a time. Their calls would queue at the webhook until
/// everybody's calls time out, and `failurePolicy: Ignore` would then admit everything.
final class WebhookTurns: Sendable {
    typealias Calls = ServerCalls<AsyncStream<ServerCall>.Continuation>

    private struct State {
        /// A controller creates pods in growing batches, and a client sends batch after batch, with no call in between.
        private static let idleTimeMax: Duration = .seconds(2)

        var servers: [String: Calls] = [:]
        var cleanedAt: ContinuousClock.Instant = .now

        mutating func removeIdleWindows(now: ContinuousClock.Instant) {
            guard now - cleanedAt >= Self.idleTimeMax else { return }
            cleanedAt = now
            for name in Array(servers.keys) {
                servers[name]?.removeWindows(idleSince: now - Self.idleTimeMax)
                if servers[name]?.isUnused == true { servers[name] = nil }
            }
        }
    }

    /// What a waiting operation takes in addition to its object.
    private static let waiterBytes: Int = 8 << 10

    private let state: Mutex<State> = Mutex(State())
    /// Limits the queues.
    private let memory: UserPool = UserPool(
        UserLedger.Limits(userMax: 128 << 20, tenantMax: 192 << 20, scarceFrom: 256 << 20, guaranteed: 16 << 20))

    /// Waits without the operation's seats. Returns at once for the first call of an operation that takes no turns.
    ///
    /// - Parameters:
    ///   - webhook: As in ``WebhookCaller``.
    ///   - object: What stays in memory meanwhile.
    ///   - turn: Gets the turn; nil if no window's call can affect this one. If it has that of a failed call, that ends
    ///     when its repetition is in the queue.
    /// - Throws: 429 if the user's waiting operations take too much memory; 504 if the task is cancelled.
    func wait(
        at server: String, webhook: String = "", timeout: Duration, for operation: Operation,
        holding object: Message? = nil, into turn: inout WebhookTurn?
    ) async throws(APIError) {
        // A webhook can look up any object.
        do throws(StoreError) { try PendingWrites.checkIsInTurn() } catch { throw APIError(store: error) }
        // A refused write must not call the webhook again.
        operation.deferred?.decline()
        let account: UserAccount = UserAccount(operation.caller)
        let caller: WebhookCaller = WebhookCaller(user: account.user, webhook: webhook)
        guard operation.takesTurns || turn != nil else {
            let call: ServerCall? = state.withLock { $0.servers[server]?.beginWithoutWindow(caller, now: .now) }
            turn = call.map { WebhookTurn($0, at: server, of: self) }
            return
        }
        let bytes: Int = Self.waiterBytes + Budget.suspended { object.map { ObjectCodec.bytes($0).count } ?? 0 }
        guard let share = memory.take(bytes, for: account) else { throw .tooManyCalls(to: server) }
        defer { extendLifetime(share) }
        let (grants, waiter) = AsyncStream.makeStream(of: ServerCall.self)
        // During a second long wait, the object would change again.
        let place: Calls.Place = turn != nil ? .alone : operation.isRetry ? .first : .last
        state.withLock { $0.removeIdleWindows(now: .now) }
        beginCalls(at: server) { $0.enqueue(waiter, of: caller, timeout: timeout, at: place) }
        turn = nil
        operation.slot?.pause()
        defer { operation.slot?.resume() }
        for await call in grants { turn = WebhookTurn(call, at: server, of: self) }
        guard turn != nil else { throw .requestTimeout }
    }

    func change<Result: Sendable>(_ server: String, _ body: (inout Calls) -> Result) -> Result {
        state.withLock { body(&$0.servers[server, default: Calls()]) }
    }

    func end(_ call: ServerCall, at server: String) { beginCalls(at: server) { $0.end(call, now: .now) } }

    /// Makes a change, and grants the turns that it allows.
    private func beginCalls(at server: String, after body: (inout Calls) -> Void) {
        var begun = change(server) { calls in
            body(&calls)
            return calls.beginCalls(now: .now)
        }[...]
        while let (waiter, call) = begun.popFirst() {
            defer { waiter.finish() }
            // The operation was cancelled, and passes its turn on.
            guard case .terminated = waiter.yield(call) else { continue }
            begun += change(server) { calls in
                calls.end(call, now: .now)
                return calls.beginCalls(now: .now)
            }
        }
    }
}

extension Operation {
    /// Whether it is a write of the bulk service, or of a component of this process. Neither has a rate limit.
    var takesTurns: Bool { channel != .rest && verb.isChange }
}
