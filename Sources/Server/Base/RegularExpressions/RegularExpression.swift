/// A regular expression in RE2's syntax, as in Go's `regexp`.
///
/// Matching takes time proportional to the text and the expression, for all inputs. Swift's own `Regex` uses
/// backtracking, which can take exponential time, and has another syntax. Scripts such as `\p{Greek}` are not
/// supported; general categories such as `\p{Lu}` are.
public struct RegularExpression: Sendable {
    public let pattern: String
    private let program: RegexProgram

    public init(_ pattern: String) throws(RegularExpressionError) {
        self.pattern = pattern
        program = try RegexProgram(pattern)
    }

    /// Whether it takes only a few KB. Repetitions can make a short pattern much larger.
    public var isSmall: Bool { program.instructions.count <= 512 }

    /// An estimate of its memory. The repetitions of a set share its ranges, which the pattern lists.
    public var byteCount: Int {
        program.instructions.capacity * MemoryLayout<RegexProgram.Instruction>.stride
            + program.sets.capacity * MemoryLayout<ScalarSet>.stride + 32 * pattern.utf8.count
    }

    /// Returns whether the expression matches anywhere in `text`.
    public func matches(_ text: String) -> Bool {
        var matcher = RegexMatcher(program, Array(text.utf8))
        return matcher.search(from: 0, isAnswerEnough: true) != nil
    }

    /// Returns the leftmost match; nil if there is none.
    public func firstMatch(in text: String) -> String? { allMatches(in: text, countMax: 1).first }

    /// Returns the non-overlapping matches in order, like Go's `FindAllString`.
    public func allMatches(in text: String, countMax: Int = .max) -> [String] {
        let bytes = Array(text.utf8)
        var matcher = RegexMatcher(program, bytes)
        var found: [String] = []
        var position = 0
        var lastEnd = -1
        while position <= bytes.count, found.count < countMax,
            let match = matcher.search(from: position, isAnswerEnough: false)
        {
            if !match.isEmpty || match.lowerBound != lastEnd {
                found.append(String(decoding: bytes[match], as: UTF8.self))
            }
            lastEnd = match.upperBound
            position = match.isEmpty ? matcher.position(after: match.upperBound) : match.upperBound
        }
        return found
    }
}

/// Why a pattern is invalid, with the message of Go's `regexp`.
public struct RegularExpressionError: Error, Hashable, Sendable, CustomStringConvertible {
    enum Code: String {
        case invalidCharClass = "invalid character class"
        case invalidCharRange = "invalid character class range"
        case invalidEscape = "invalid escape sequence"
        case invalidNamedCapture = "invalid named capture"
        case invalidPerlOperator = "invalid or unsupported Perl syntax"
        case invalidRepeatOperator = "invalid nested repetition operator"
        case invalidRepeatSize = "invalid repeat count"
        case missingBracket = "missing closing ]"
        case missingParenthesis = "missing closing )"
        case missingRepeatArgument = "missing argument to repetition operator"
        case trailingBackslash = "trailing backslash at end of expression"
        case unexpectedParenthesis = "unexpected )"
        case nestingDepth = "expression nests too deeply"
        case tooLarge = "expression too large"
    }

    public let description: String

    init(_ code: Code, _ part: some StringProtocol) {
        description = "error parsing regexp: \(code.rawValue): `\(part)`"
    }
}
