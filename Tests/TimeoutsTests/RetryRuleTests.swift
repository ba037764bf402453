import Testing

@testable import Timeouts

@Suite("Repeating calls")
struct RetryRuleTests {
    private func pauses(status: Int, retryAfter: Int? = nil, backoff: Duration? = .seconds(8)) -> [Int64] {
        var rule = RetryRule(backoff: backoff, timeLimit: .seconds(30))
        var pauses: [Int64] = []
        let advice = RetryRule.Advice(status: status, retryAfterSeconds: retryAfter)
        while let pause = rule.pause(after: advice, elapsed: .seconds(pauses.reduce(0, +)), jitter: 0) {
            pauses.append(pause.components.seconds)
        }
        return pauses
    }

    @Test(
        "an overload or an internal error is repeated four times, if the caller allows it",
        arguments: [429, 500, 502, 504])
    func backoff(status: Int) {
        #expect(pauses(status: status) == [8, 12, 18, 27])
        #expect(pauses(status: status, backoff: nil).isEmpty)
    }

    @Test("a server can ask for ten pauses within the time limit")
    func retryAfter() {
        #expect(pauses(status: 503, retryAfter: -1, backoff: nil) == Array(repeating: 0, count: 10))
        #expect(pauses(status: 429, retryAfter: 12) == [12, 12])
        #expect(pauses(status: 429, retryAfter: .max).isEmpty)
        #expect(pauses(status: 403, retryAfter: 1).isEmpty)
        #expect(pauses(status: 503).isEmpty)
    }
}
