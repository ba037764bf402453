import Logging
import Testing
import Wire

@testable import ControlPlane

@Suite("Log lines")
struct LogLineTests {
    @Test(
        "say when it was, in both formats",
        arguments: [
            (false, "2026-12-21T04:42:06.000007Z warning store: no \"space\" file=a"),
            (
                true,
                #"{"time":"2026-12-21T04:42:06.000007Z","level":"warning","part":"store","#
                    + #""message":"no \"space\"","file":"a"}"#
            ),
        ])
    func time(isJSON: Bool, expected: String) {
        #expect(line("no \"space\"", ["file": "a"], isJSON: isJSON) == expected)
    }

    @Test(
        "are one line each, whatever a user has written into them",
        arguments: [
            ("refused: caf\u{e9} \"x\"", "refused: caf\u{e9} \"x\"", "refused: caf\u{e9} \\\"x\\\""),
            (
                "no team x\n2026-01-01T00:00:00.000000Z critical store: FORGED",
                #""no team x\n2026-01-01T00:00:00.000000Z critical store: FORGED""#,
                #"no team x\n2026-01-01T00:00:00.000000Z critical store: FORGED"#
            ),
            ("\u{1b}[2J\r\t\\", #""\x1b[2J\r\t\\""#, #"\u001b[2J\r\t\\"#),
            (
                "a\u{85}b\u{2028}c\u{202e}d\u{e0001}", #""a\u0085b\u2028c\u202ed\U000e0001""#,
                "a\u{85}b\\u2028c\u{202e}d\u{e0001}"
            ),
        ])
    func untrusted(message: String, text: String, json: String) {
        #expect(line(message) == "2026-12-21T04:42:06.000007Z warning store: \(text)")
        #expect(line(message, isJSON: true).hasSuffix(#","message":"\#(json)"}"#))
    }

    @Test("have quoted values where a value could be read as several")
    func values() {
        let metadata: Logger.Metadata = ["a": "x", "b": "x c=1", "c": "", "d": "\n"]
        #expect(line("m", metadata).hasSuffix(#"store: m a=x b="x c=1" c="" d="\n""#))
    }

    private func line(_ message: String, _ metadata: Logger.Metadata = [:], isJSON: Bool = false) -> String {
        let event = LogEvent(
            level: .warning, message: "\(message)", metadata: metadata, source: "", file: "", function: "", line: 0)
        return LineLogHandler(label: "store", settings: .init(isJSON: isJSON))
            .line(event, at: Timestamp(seconds: 1_797_828_126, nanoseconds: 7_000))
    }
}
