import APIErrors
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
        ("repeated: [{code: 409, count: 9, pauseMilliseconds: 8000, earlierPauseMilliseconds: 10}]", 103),
        ("repeated: [{code: 422, count: 4, pauseMilliseconds: 8000, earlierPauseMilliseconds: 4000}]", 103),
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

    /// The objects without a namespace are cluster-scoped.
    @Test(arguments: [0, 10, 4000, 8000, 60000], ["shop", ""])
    func noPauseEndsFiveRejections(earlierPause: Int, namespace: String) throws {
        var state = RestState(ignoring: [])
        let write: String = "code: 422, count: 5, namespace: '\(namespace)', ageMilliseconds: 90000"
        let log: String = "repeated: [{\(write), pauseMilliseconds: 8000, earlierPauseMilliseconds: \(earlierPause)}]"
        state.read(log: try Value(yaml: Array(log.utf8)), namespace: "shop", now: .seconds(100))
        #expect(!state.isQuiet(for: .seconds(3), at: .seconds(100_000)))
        let report: RestReport = try state.report(
            isAtRest: false, quiet: .seconds(3), time: .seconds(100)...(.seconds(160)), authors: [:])
        #expect(report.repeated.count == 1)
    }

    @Test(arguments: [429, 500, 503])
    func noPauseEndsAnUnfinishedWrite(code: Int) throws {
        var state = RestState(ignoring: [])
        let log: String = "repeated: [{code: \(code), count: 1, unfinished: true, ageMilliseconds: 90000}]"
        state.read(log: try Value(yaml: Array(log.utf8)), namespace: nil, now: .seconds(100))
        #expect(!state.isQuiet(for: .seconds(3), at: .seconds(100_000)))
    }

    @Test(
        arguments: [403, 404, 410, 503],
        [("Pond", true), ("unreadable", true), ("Secret", false), ("Pond/a", false), ("Pond:.status", false)])
    func aResourceThatIsNotObservedMustBeIgnored(code: Int, rule: (text: String, leavesItOut: Bool)) throws {
        for gap in [\RestState.unlisted, \RestState.unwatched] {
            var state = RestState(ignoring: [try #require(IgnoreRule(rule.text))])
            state.kinds = ["ponds": "Pond"]
            state.isListed = true
            state[keyPath: gap] = ["ponds": APIError(code: code, reason: .forbidden, message: "no")]
            #expect(state.isComplete == rule.leavesItOut)
            guard !rule.leavesItOut else { continue }
            let error: APIError? = #expect(throws: APIError.self) {
                try state.checkPermissions()
                _ = try state.report(isAtRest: false, quiet: .seconds(3), time: .zero...(.seconds(60)), authors: [:])
            }
            let words: [Substring] = try #require(error).message.split { " :;".contains($0) }
            #expect(words.contains("ponds") && words.suffix(2) == ["--ignore", "unreadable"])
        }
    }

    @Test(arguments: ["code: 422, namespace: other", "code: 409", "code: 200"])
    func aNamespaceIsAtRestBeside(write: String) throws {
        var state = RestState(ignoring: [])
        let log: String = "repeated: [{\(write), count: 9}]"
        state.read(log: try Value(yaml: Array(log.utf8)), namespace: "shop", now: .seconds(100))
        #expect(state.isQuiet(for: .seconds(3), at: .seconds(100)))
    }

    @Test(arguments: ["", ".", ":.a", "status.seen", "Pond:status", "Pond/", "Pond/shop/a"])
    func rejectsMalformedRules(text: String) { #expect(IgnoreRule(text) == nil) }
}
