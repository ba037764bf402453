import Testing
import Wire

@testable import Settle

@Suite("How a test cluster's write log delays martlet settle")
struct RestStateTests {
    /// The log is read at second 100, and the quiet period is 3 seconds.
    @Test(arguments: [
        ("repeated: [{code: 200, count: 9, pauseMilliseconds: 8000, earlierPauseMilliseconds: 4000}]", 100),
        ("repeated: [{code: 200, count: 9, pauseMilliseconds: 2000, earlierPauseMilliseconds: 2000}]", 103),
        ("repeated: [{code: 409, count: 9, pauseMilliseconds: 8000, earlierPauseMilliseconds: 4000}]", 120),
        ("repeated: [{code: 409, count: 9, pauseMilliseconds: 8000, earlierPauseMilliseconds: 8000}]", 103),
        ("repeated: [{code: 422, count: 9, pauseMilliseconds: 8000, earlierPauseMilliseconds: 10}]", 103),
        ("repeated: [{code: 422, count: 4, pauseMilliseconds: 8000, earlierPauseMilliseconds: 4000}]", 103),
        ("repeated: [{code: 422, count: 9, pauseMilliseconds: 8000, earlierPauseMilliseconds: 4000}]", 120),
        (
            "repeated: [{code: 422, count: 9, pauseMilliseconds: 8000, earlierPauseMilliseconds: 4000, builtIn: true}]",
            100
        ),
        ("repeated: [{code: 422, count: 9, resource: ponds}]", 100),
        ("withheld: 0", 103),
        // No change that counts is so new.
        ("withheld: 7", 100),
    ])
    func firstQuietSecond(log: String, expected: Int) throws {
        var state = RestState(ignoring: [try #require(IgnoreRule("Pond"))])
        state.kinds = ["ponds": "Pond"]
        state.read(log: try Value(yaml: Array(log.utf8)), namespace: nil, now: .seconds(100))
        let found: Int? = (100...200).first { state.isQuiet(for: .seconds(3), at: .seconds($0)) }
        #expect(found == expected)
    }

    @Test(arguments: ["", ".", ":.a", "status.seen", "Pond:status", "Pond/", "Pond/shop/a"])
    func rejectsMalformedRules(text: String) { #expect(IgnoreRule(text) == nil) }
}
