import Testing

@testable import CommandSupport

@Suite("What commands share")
struct CommandSupportTests {
    private func parsed(_ text: String, _ minimum: Duration.FlagMinimum = .zero) -> String {
        do throws(SettingError) { return "\(try Duration(flag: "--for", text, minimum: minimum) / .seconds(1))" } catch
        {
            return error.description
        }
    }

    @Test(arguments: [
        ("1h30m", "5400.0"), ("1.5s", "1.5"), ("+500ms", "0.5"), ("0", "0.0"), ("-0s", "0.0"),
        ("-1ns", "--for takes no negative duration"),
        ("5", #"--for takes a duration such as 5m: time: missing unit in duration "5""#),
    ])
    func durationsHaveGosNotation(text: String, expected: String) {
        #expect(parsed(text) == expected)
    }

    @Test func aDurationHasAMinimum() {
        let tenMinutes: Duration.FlagMinimum = .atLeast(.seconds(600), text: "10m")
        let results: [String] = [
            parsed("-1s", .unlimited), parsed("1s", .aboveZero), parsed("0s", .aboveZero), parsed("10m", tenMinutes),
            parsed("599s", tenMinutes),
        ]
        #expect(
            results == ["-1.0", "1.0", "--for takes a duration above 0, not 0s", "600.0", "--for takes 10m at least"])
    }

    @Test func aDurationMayBeUnset() throws {
        #expect(try Duration(flag: "--for", ifSet: nil) == nil)
        #expect(try Duration(flag: "--for", ifSet: "0") == .zero)
    }

    @Test func tablesAlignTheirColumns() {
        let rows: [[String]] = [["NAME", "AGE", "NOTE"], ["zürich", "1", ""]]
        #expect(TextTable.lines(rows) == ["NAME    AGE  NOTE", "zürich  1    "])
        #expect(TextTable.trimmedLines(rows, gap: 3, indent: " ") == [" NAME     AGE   NOTE", " zürich   1"])
        #expect(TextTable.line(["longer", "b"], widths: [2, 2]) == "longer  b")
        #expect(TextTable.lines([]) == [])
    }

    @Test func jsonFieldsKeepTheirOrder() {
        var fields = JSONFields()
        fields.add("z", "a\"b")
        fields.add("a", 1)
        fields.add("list", json: JSONFields.list(["true", "null"]))
        #expect(fields.object == #"{"z":"a\"b","a":1,"list":[true,null]}"#)
    }

    @Test func anErrorPrintsOnlyItsOwnLineFeeds() {
        #expect(CommandError("a\nb\u{1b}").printed == #"a\nb\u001b"#)
        #expect(CommandError(.usage, lines: ["a\n", "b"]).printed == "a\\n\nb")
    }

    @Test func aServerIsStartedAgainOnlyAfterATemporaryProblem() {
        #expect(SettingError("--a", "is wrong").status.rawValue == 64)
        #expect(SettingError("--a", "is missing", file: "/nonexistent/file").status.rawValue == 75)
    }
}
