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

        func recordResponse() {
            turns.windows.withLock { $0[key]?.recordResponse(to: call, after: start.duration(to: .now)) }
        }

        /// Returns false if the call has to be repeated, since the user's other calls may have overloaded the server.
        func recordFailure() -> Bool {
            turns.windows.withLock { $0[key]?.recordFailure(of: call, after: start.duration(to: .now)) } != false
        }

        deinit { turns.endCall(at: key) }
    }

    fileprivate struct Key: Hashable, Sendable {
        let server: String
        let user: String
    }

    fileprivate typealias Window = CallWindow<AsyncStream<WindowCall>.Continuation>

    /// What a waiting operation takes in addition to its object.
    private static let waiterBytes: Int = 8 << 10

    /// An idle window is removed.
    private let windows: Mutex<[Key: Window]> = Mutex([:])
    /// Limits the queues.
    private let memory: UserPool = UserPool(
        UserLedger.Limits(userMax: 128 << 20, tenantMax: 192 << 20, scarceFrom: 256 << 20, guaranteed: 16 << 20))

    /// Waits without the operation's seats. Returns at once for an operation that takes no turns.
    ///
    /// - Parameters:
    ///   - object: What stays in memory meanwhile.
    ///   - turn: Gets the turn. If it has that of a failed call, that ends when its repetition is first in the queue.
    /// - Throws: 429 if the user's waiting operations take too much memory; 504 if the task is cancelled.
    func wait(
        at server: String, timeout: Duration = .seconds(10), for operation: Operation, holding object: Message? = nil,
        into turn: inout Turn?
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
        let key: Key = Key(server: server, user: caller.user)
        let (grants, waiter) = AsyncStream.makeStream(of: WindowCall.self)
        // During a second long wait, the object would change again.
        let goesFirst: Bool = turn != nil || operation.isRetry
        let call: WindowCall? = windows.withLock {
            $0[key, default: Window()].begin(waiter, timeout: timeout, goesFirst: goesFirst)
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
            let ready = windows.withLock { windows in
                defer { if windows[key]?.isIdle == true { windows[key] = nil } }
                return windows[key]?.endCall() ?? []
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
