import RegularExpressions
import Testing
import Wire

@Suite("A regular expression") struct RegularExpressionTests {
    @Test(
        "matches as in Go",
        arguments: [
            ("^[a-z]+$", "abc", true), ("^[a-z]+$", "aBc", false), ("b", "abc", true), ("", "", true),
            ("^a{2,3}$", "aa", true), ("^a{2,3}$", "aaaa", false), ("^a{2}$", "aa", true), ("a{,2}", "a{,2}", true),
            ("^(a|bc)*d$", "abcad", true), ("^(?:ab)?$", "a", false), (#"^\d+\.\d$"#, "12.3", true),
            ("(?i)^ABC$", "abc", true), ("(?i:a)b", "AB", false), ("^.$", "\n", false), ("(?s)^.$", "\n", true),
            ("(?m)^b$", "a\nb\nc", true), ("^b$", "a\nb", false), (#"\bfoo\b"#, "a foo b", true),
            (#"\bfoo\b"#, "afoo", false), ("^[^a-c]$", "d", true), ("^[]a]+$", "]a", true),
            (#"^[\w.-]+$"#, "a.b-c", true),
            ("^[[:alpha:][:digit:]]+$", "a1", true), (#"^\p{Lu}\pL+$"#, "Äpfel", true), (#"^\PL$"#, "a", false),
            (#"^\x41\x{42}\103$"#, "ABC", true), (#"^\Qa.b\E$"#, "a.b", true), (#"^\Qa.b\E$"#, "axb", false),
            ("^(?P<x>a)(?<y>b)$", "ab", true), ("^(a*)*$", "aaa", true), ("^ä$", "ä", true), ("^[ä-ü]$", "ö", true),
            (#"^\p{Han}+$"#, "中文", true), (#"\p{Greek}"#, "a", false), (#"\B"#, "aéa", false), (#"\B"#, "éé", true),
            ("^(?<x>a)(?<x>b)$", "ab", true), (#"^[(?<x>]+\Q(?<y>\C"#, #"<(?<y>\C"#, true),
            ("^((a{1000}){0}){2}b", "b", true), (#"^\Qab\E{2}$"#, "abb", true), ("no|n[oO]", "nO", true),
            (
                #"^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?[0-9]+))?$"#, "1.5Gi",
                true
            ),
        ])
    func matches(_ pattern: String, _ text: String, _ isMatch: Bool) throws {
        #expect(try RegularExpression(pattern).matches(text) == isMatch, "\(pattern) and \(text)")
    }

    @Test("finds the leftmost match that a search with backtracking would find")
    func finds() throws {
        #expect(try RegularExpression("a|ab").firstMatch(in: "xab") == "a")
        #expect(try RegularExpression("a+").firstMatch(in: "baaab") == "aaa")
        #expect(try RegularExpression("a+?").firstMatch(in: "baaab") == "a")
        #expect(try RegularExpression("[0-9]+").allMatches(in: "a12b3c") == ["12", "3"])
        #expect(try RegularExpression("[0-9]+").allMatches(in: "1 2 3", countMax: 2) == ["1", "2"])
        #expect(try RegularExpression("a*").allMatches(in: "baa") == ["", "aa"])
        #expect(try RegularExpression("x").firstMatch(in: "abc") == nil)
        #expect(try RegularExpression("").allMatches(in: "é中").count == 3)
    }

    @Test("finds matches in a long text that depend on distant characters")
    func findsInLongText() throws {
        let run = String(repeating: "é", count: 500)
        #expect(try RegularExpression("é+b|é").firstMatch(in: run + "b") == run + "b")
        #expect(try RegularExpression("é+b|é").allMatches(in: run + "c").count == 500)
        #expect(try RegularExpression(#"\w$"#).allMatches(in: String(repeating: "a", count: 500) + "b") == ["b"])
    }

    @Test("repeats Unicode classes thousands of times")
    func repeatsLargeClasses() throws {
        let name = try RegularExpression(#"^[\p{Lu}\d]{1,256}(?i:\p{Lu}{0,256})$"#)
        #expect(name.matches("A1b") && name.matches("Ä1ж") && !name.matches("ä1") && !name.matches("Ä中"))
        #expect(try RegularExpression(#"\pL{1,100}"#).allMatches(in: "中文, é1") == ["中文", "é"])
        let letters = try RegularExpression("^" + String(repeating: #"\pL{1000}"#, count: 10))
        #expect(letters.matches(String(repeating: "é", count: 10_000)))
    }

    @Test(
        "searches a megabyte of usual strings within a budget",
        arguments: [
            ("^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$", "QUJD", 250_000, 1),
            (#"^[\pL\pN\pP\pZ]*$"#, "word ", 200_000, 1), (".{1,1000}", "word ", 200_000, 1),
            ("^.{0,1000}$", "word ", 200, 1000), (#"^[\pL\pN]{0,256}$"#, "word", 10, 25_000),
            (#"^[a-z]([-a-z]{0,61}[a-z])?(\.[a-z]([-a-z]{0,61}[a-z])?)*$"#, "www.example.com", 2, 33_000),
        ])
    func isAffordable(_ pattern: String, _ part: String, _ partCount: Int, _ textCount: Int) {
        let text = String(repeating: part, count: partCount)
        let isMatch = Budget.separate {
            (0..<textCount).allSatisfy { _ in (try? RegularExpression(pattern))?.matches(text) == true }
        }
        #expect(isMatch == true)
    }

    @Test("spends a budget for compiling, matching and finding")
    func spends() throws {
        let text = String(repeating: "a", count: 100_000)
        let wide = try RegularExpression("(a?){1000}b")
        let quadratic = try RegularExpression("a*b|a")
        let linear = try RegularExpression("a")
        #expect(Budget.separate(steps: 10_000) { try? RegularExpression("x.{1000}") } == nil)
        #expect(Budget.separate { wide.matches(text) } == nil)
        #expect(Budget.separate { quadratic.allMatches(in: text) } == nil)
        #expect(Budget.separate { linear.allMatches(in: text).count } == 100_000)
    }

    @Test("is compiled as a constant although the budget is exhausted")
    func compilesConstant() {
        #expect(Budget(steps: 0).run { RegularExpression(constant: "^constant$") }.matches("constant"))
    }

    @Test(
        "is refused in Go's words",
        arguments: [
            ("[a", "missing closing ]: `[a`"), ("(a", "missing closing ): `(a`"), ("a)", "unexpected ): `a)`"),
            ("*a", "missing argument to repetition operator: `*`"),
            ("a**", "invalid nested repetition operator: `**`"), ("a{1001}", "invalid repeat count: `{1001}`"),
            ("a{3,2}", "invalid repeat count: `{3,2}`"), ("(?=a)", "invalid or unsupported Perl syntax: `(?=`"),
            (#"\y"#, "invalid escape sequence: `\\y`"), (#"(a)\1"#, "invalid escape sequence: `\\1`"),
            ("[b-a]", "invalid character class range: `b-a`"), ("a\\", "trailing backslash at end of expression: ``"),
            ("(?P<1a", "invalid named capture: `(?P<1a`"), ("(?P<é>a)", "invalid named capture: `(?P<é>`"),
            (#"a\C"#, "invalid escape sequence: `\\C`"), (#"(*\C"#, "missing argument to repetition operator: `*`"),
            ("a{99999999999}", "invalid repeat count: `{99999999999}`"), ("(?<x>a", "missing closing ): `(?<x>a`"),
            ("((a{1000}){1000}){1000}", "invalid repeat count: `{1000}`"),
        ])
    func refuses(_ pattern: String, _ words: String) {
        let error = #expect(throws: RegularExpressionError.self) { try RegularExpression(pattern) }
        #expect(error?.description == "error parsing regexp: \(words)")
    }

    @Test("takes linear time where backtracking takes exponential time, and has a limit of depth and size")
    func isBounded() throws {
        let text = String(repeating: "a", count: 10_000)
        #expect(try !RegularExpression("^(a+)+$").matches(text + "b"))
        #expect(try !RegularExpression("^(a|a?)+$").matches(text + "b"))
        #expect(throws: RegularExpressionError.self) {
            try RegularExpression(String(repeating: "(", count: 5000) + String(repeating: ")", count: 5000))
        }
        #expect(throws: RegularExpressionError.self) { try RegularExpression("((a{100}){100}){100}") }
    }
}
