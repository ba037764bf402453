import Timeouts

/// An operation's place among the ``ServerCalls``. Counts until it is released.
final class WebhookTurn: Sendable {
    typealias Exchange = @Sendable () async throws(WebhookFailure) -> WebhookAnswer

    /// For the client that ``send(timeout:_:)`` uses, which must leave the timeout to the turn.
    static let clientTimeout: Duration = .seconds(24 * 60 * 60)
    /// How long a call stays open after its operation has stopped waiting.
    private static let lingeringTimeMax: Duration = .seconds(5 * 60)

    private let turns: WebhookTurns
    private let server: String
    private let call: ServerCall
    private let start: ContinuousClock.Instant = .now

    init(_ call: ServerCall, at server: String, of turns: WebhookTurns) {
        self.call = call
        self.server = server
        self.turns = turns
    }

    deinit { turns.end(call, at: server) }

    /// The time before it was spent behind other calls.
    var timerStart: ContinuousClock.Instant { turns.change(server) { $0.timerStart(of: call) } ?? start }

    /// Returns the server's response; nil if the timeout has passed since ``timerStart``, or if the task is cancelled.
    func send(timeout: Duration, _ exchange: @escaping Exchange) async throws(WebhookFailure) -> WebhookAnswer? {
        let hasEnded: Latch = Latch()
        let ending: Bell = Bell()
        turns.change(server) { $0.open(call, now: .now) }
        let sending = Task { [turns, server, call] () -> Result<WebhookAnswer, WebhookFailure> in
            let result: Result<WebhookAnswer, WebhookFailure>
            do throws(WebhookFailure) { result = .success(try await exchange()) } catch { result = .failure(error) }
            let hasResponse: Bool = if case .success = result { true } else { false }
            turns.change(server) { $0.close(call, hasResponse: hasResponse, now: .now) }
            hasEnded.set()
            ending.ring()
            return result
        }
        while !hasEnded.isSet {
            let left: Duration = timeout - timerStart.duration(to: .now)
            guard left > .zero, !Task.isCancelled else {
                abandon(sending)
                return nil
            }
            await ending.wait(upTo: left)
        }
        return try await sending.value.get()
    }

    private func abandon(_ sending: Task<Result<WebhookAnswer, WebhookFailure>, Never>) {
        guard turns.change(server, { $0.mayLinger(call) }) else { return sending.cancel() }
        Task {
            _ = await within(Self.lingeringTimeMax) { await sending.value }
            sending.cancel()
        }
    }

    func recordSuccess() { turns.change(server) { $0.recordSuccess(of: call, after: start.duration(to: .now)) } }

    /// Returns false if the call has to be repeated, since other calls may have overloaded the server.
    ///
    /// A cancelled call is not repeated, and is no sign that the server is down.
    func recordFailure() -> Bool {
        Task.isCancelled || turns.change(server) { $0.recordFailure(of: call, after: start.duration(to: .now)) }
    }
}
