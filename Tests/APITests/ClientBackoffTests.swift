import Testing

@testable import API

@Suite struct ClientBackoffTests {
    @Test(arguments: [(5, 640, true), (5, 100, false), (4, 60000, false)])
    func sparesAClientWhoseRetriesHaveSlowed(refusals: Int, milliseconds: Int, isSpared: Bool) {
        let start = ContinuousClock.now
        let retry = start + .milliseconds(milliseconds)
        var backoff = ClientBackoff()
        for number in 0..<refusals { backoff.note(.refusal, of: "get \(number)", now: start) }
        let results = [
            backoff.spares("get 0", now: retry), backoff.spares("create 0", now: retry + .seconds(1)),
            backoff.spares("create 0", now: retry + .seconds(4)),
        ]
        #expect(results == [isSpared, isSpared, false])
        #expect(backoff.unretried.count == refusals - 1)
    }
}
