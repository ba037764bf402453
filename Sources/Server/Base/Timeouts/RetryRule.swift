/// When a call to another server is repeated. All webhooks and clients follow this rule.
///
/// - Source: client-go's rest/with_retry.go, and WithExponentialBackoff in apiserver's util/webhook.
public struct RetryRule: Sendable {
    /// What one attempt says about the next.
    public enum Advice: Sendable, Equatable {
        /// A success, or a failure that would be the same again.
        case stop
        /// A lost connection, an overload or an internal error.
        case backOff
        /// The server asks for another attempt after a pause.
        case wait(Duration)

        public init(status: Int, retryAfterSeconds: Int?) {
            if status != 429, status < 500 {
                self = .stop
            } else {
                self = retryAfterSeconds.map { .wait(.seconds(max(0, $0))) } ?? (status == 503 ? .stop : .backOff)
            }
        }
    }

    private var waitsLeft: Int = 10
    private var backoffsLeft: Int = 4
    private var backoff: Duration?
    private let timeLimit: Duration

    /// - Parameters:
    ///   - backoff: The first pause, which then grows by half. Nil repeats a call only if the server asks for it.
    ///   - timeLimit: A server cannot ask for a pause that ends later than this after the first attempt began.
    public init(backoff: Duration?, timeLimit: Duration) {
        self.backoff = backoff
        self.timeLimit = timeLimit
    }

    /// Returns the pause before the next attempt; nil if there is none.
    ///
    /// - Parameter jitter: From 0 to 1, so that callers that have failed together do not return together.
    mutating func pause(after advice: Advice, elapsed: Duration, jitter: Double) -> Duration? {
        if case .wait(let pause) = advice {
            waitsLeft -= 1
            return waitsLeft >= 0 && elapsed + pause < timeLimit ? pause : nil
        }
        guard advice == .backOff, let pause = backoff, backoffsLeft > 0 else { return nil }
        backoffsLeft -= 1
        backoff = pause * 1.5
        return pause * (1 + jitter / 5)
    }

    /// Returns the result of the last attempt, also if the task is cancelled during a pause.
    ///
    /// - Parameter attempt: Gets what is left of the time limit.
    public func run<Value, Failure: Error>(
        sleep: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) },
        advice: (Result<Value, Failure>) -> Advice, attempt: (Duration) async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        var rule: RetryRule = self
        var elapsed: Duration = .zero
        while true {
            let start: ContinuousClock.Instant = .now
            let result: Result<Value, Failure>
            do throws(Failure) { result = .success(try await attempt(timeLimit - elapsed)) } catch {
                result = .failure(error)
            }
            let next: Advice = advice(result)
            elapsed += start.duration(to: .now)
            guard next != .stop, let pause = rule.pause(after: next, elapsed: elapsed, jitter: .random(in: 0...1)),
                (try? await sleep(pause)) != nil
            else { return try result.get() }
            elapsed += pause
        }
    }
}
