import APIErrors
import Kubernetes
import StoreCore
import Synchronization
internal import Threads
import Wire

/// Gives the bulk operations of each user, and the writes of each controller, a ``CallWindow`` at each server of webhooks.
///
/// One bulk write or scale-up runs hundreds of operations at a time. Their calls would queue at the webhook until
/// everybody's calls time out, and `failurePolicy: Ignore` would then admit everything.
final class WebhookTurns: Sendable {
    /// Counts until it is released.
    final class Turn: Sendable {
        private let turns: WebhookTurns
        private let key: Key
        private let call: WindowCall
        private let start: ContinuousClock.Instant = .now

        fileprivate init(_ call: WindowCall, at key: Key, of turns: WebhookTurns) {
            self.call = call
            self.key = key
            self.turns = turns
        }

        /// How much later than its timeout the call may end, since it can wait for the user's earlier calls.
        var queueTime: Duration {
            turns.state.withLock { call.queueTime(at: $0.servers[key.server]?.paces[key.webhook] ?? WebhookPace()) }
        }

        func recordResponse() {
            let duration: Duration = start.duration(to: .now)
            turns.state.withLock { $0.servers[key.server]?.recordResponse(to: call, at: key, after: duration) }
        }

        /// Returns false if the call has to be repeated, since the user's other calls may have overloaded the server.
        ///
        /// A cancelled call is not repeated, and is no sign that the server is down.
        func recordFailure() -> Bool {
            let duration: Duration = start.duration(to: .now)
            if Task.isCancelled {
                turns.state.withLock { $0.servers[key.server]?.windows[key.user]?.abandon(call, after: duration) }
                return true
            }
            return turns.state.withLock {
                $0.servers[key.server]?.windows[key.user]?.recordFailure(of: call, after: duration) ?? true
            }
        }

        deinit { turns.endCall(at: key) }
    }

    fileprivate struct Key: Sendable {
        let server: String
        let webhook: String
        let user: String
    }

    fileprivate struct Server {
        /// By user.
        var windows: [String: Window] = [:]
        /// When each idle window has ended its last call.
        var endings: [String: ContinuousClock.Instant] = [:]
        /// The webhooks that each window has called.
        var called: [String: Set<String>] = [:]
        /// By webhook.
        var paces: [String: WebhookPace] = [:]
        /// The number of windows that are not idle.
        var busyCount: Int = 0

        mutating func recordResponse(to call: WindowCall, at key: Key, after duration: Duration) {
            var pace: WebhookPace = paces[key.webhook] ?? WebhookPace()
            let isShared: Bool = busyCount > 1
            windows[key.user]?.recordResponse(to: call, after: duration, &pace, isShared: isShared)
            paces[key.webhook] = pace
        }

        /// The size of an idle window tells nothing about a webhook that it has not called.
        mutating func prepareWindow(for key: Key) {
            if windows[key.user]?.isIdle == true, called[key.user]?.contains(key.webhook) != true {
                windows[key.user] = nil
            }
            called[key.user, default: []].insert(key.webhook)
        }

        mutating func change<Result>(windowOf user: String, _ body: (inout Window) -> Result) -> Result {
            let wasIdle: Bool = windows[user]?.isIdle ?? true
            let result: Result = body(&windows[user, default: Window()])
            let isIdle: Bool = windows[user]?.isIdle ?? true
            if isIdle != wasIdle { busyCount += isIdle ? -1 : 1 }
            endings[user] = isIdle ? ContinuousClock.now : nil
            return result
        }

        mutating func removeWindows(idleSince limit: ContinuousClock.Instant) {
            for (user, ending) in endings where ending < limit {
                windows[user] = nil
                endings[user] = nil
                called[user] = nil
            }
        }
    }

    fileprivate struct State {
        /// A controller creates pods in growing batches, and a client sends batch after batch, with no call in between.
        private static let idleTimeMax: Duration = .seconds(2)

        var servers: [String: Server] = [:]
        var cleanedAt: ContinuousClock.Instant = .now

        mutating func removeIdleWindows(now: ContinuousClock.Instant) {
            guard now - cleanedAt >= Self.idleTimeMax else { return }
            cleanedAt = now
            for name in Array(servers.keys) {
                servers[name]?.removeWindows(idleSince: now - Self.idleTimeMax)
                if servers[name]?.windows.isEmpty == true { servers[name] = nil }
            }
        }
    }

    fileprivate typealias Window = CallWindow<AsyncStream<WindowCall>.Continuation>

    /// What a waiting operation takes in addition to its object.
    private static let waiterBytes: Int = 8 << 10

    private let state: Mutex<State> = Mutex(State())
    /// Limits the queues.
    private let memory: UserPool = UserPool(
        UserLedger.Limits(userMax: 128 << 20, tenantMax: 192 << 20, scarceFrom: 256 << 20, guaranteed: 16 << 20))

    /// Waits without the operation's seats. Returns at once for an operation that takes no turns.
    ///
    /// - Parameters:
    ///   - webhook: Tells the calls of a server apart that can differ in speed.
    ///   - object: What stays in memory meanwhile.
    ///   - turn: Gets the turn. If it has that of a failed call, that ends when its repetition is first in the queue.
    /// - Throws: 429 if the user's waiting operations take too much memory; 504 if the task is cancelled.
    func wait(
        at server: String, webhook: String = "", timeout: Duration = .seconds(10), for operation: Operation,
        holding object: Message? = nil, into turn: inout Turn?
    ) async throws(APIError) {
        // A webhook can look up any object.
        do throws(StoreError) { try PendingWrites.checkIsInTurn() } catch { throw APIError(store: error) }
        // A refused write must not call the webhook again.
        operation.deferred?.decline()
        guard operation.takesTurns else { return }
        let caller: UserAccount = UserAccount(operation.caller)
        let bytes: Int = Self.waiterBytes + Budget.suspended { object.map { ObjectCodec.bytes($0).count } ?? 0 }
        guard let share = memory.take(bytes, for: caller) else { throw .tooManyCalls(to: server) }
        defer { extendLifetime(share) }
        let key: Key = Key(server: server, webhook: webhook, user: caller.user)
        let (grants, waiter) = AsyncStream.makeStream(of: WindowCall.self)
        // During a second long wait, the object would change again.
        let goesFirst: Bool = turn != nil || operation.isRetry
        let call: WindowCall? = state.withLock { state in
            state.removeIdleWindows(now: .now)
            state.servers[server, default: Server()].prepareWindow(for: key)
            return state.servers[server, default: Server()].change(windowOf: key.user) {
                $0.begin(waiter, timeout: timeout, goesFirst: goesFirst)
            }
        }
        turn = call.map { Turn($0, at: key, of: self) }
        guard turn == nil else { return }
        operation.slot?.pause()
        defer { operation.slot?.resume() }
        for await call in grants { turn = Turn(call, at: key, of: self) }
        guard turn != nil else { throw .requestTimeout }
    }

    private func endCall(at key: Key) {
        var endedCount: Int = 1
        while endedCount > 0 {
            let ready = state.withLock { state in
                state.servers[key.server]?.change(windowOf: key.user) { $0.endCall() } ?? []
            }
            endedCount += ready.count { !Self.grant($0.call, to: $0.waiter) } - 1
        }
    }

    /// Returns false if the operation was cancelled, and passes its turn on.
    private static func grant(_ call: WindowCall, to waiter: AsyncStream<WindowCall>.Continuation) -> Bool {
        defer { waiter.finish() }
        if case .terminated = waiter.yield(call) { return false }
        return true
    }
}

extension Operation {
    /// Whether it is a write of the bulk service, or of a component of this process. Neither has a rate limit.
    var takesTurns: Bool { channel != .rest && verb.isChange }
}
