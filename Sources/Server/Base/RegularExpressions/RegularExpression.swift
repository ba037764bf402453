internal import Caching
internal import Saturating
internal import Synchronization
internal import Wire

/// A regular expression with the syntax, results and errors of Go's `regexp`, which RE2 compiles and matches.
///
/// A search takes time proportional to the text and the expression. Swift's own `Regex` uses backtracking, which can
/// take exponential time, and has another syntax. Nothing matches once the current ``Budget`` is exhausted.
public struct RegularExpression: Sendable {
    private struct Key: Hashable {
        let pattern: TextKey
        let mayNarrow: Bool
    }

    private static let known: Mutex<BoundedCache<Key, RegularExpression>> = Mutex(BoundedCache(bytesMax: 64 << 20))
    /// A shorter text is always searched to its end.
    private static let longTextBytes: Int = 128

    private let pattern: String
    private let program: RE2Program
    /// Whether the program is right only for ASCII. See ``PatternOutline/narrowed(for:)``.
    private let isNarrowed: Bool
    /// RE2 finds `\B` between the bytes of a character too.
    private let matchesInsideCharacters: Bool

    /// Compiles a pattern, or takes it from a cache.
    ///
    /// - Throws: If the pattern is invalid, or the current budget cannot pay for it.
    public init(_ pattern: String) throws(RegularExpressionError) { try self.init(pattern, mayNarrow: true) }

    /// For a pattern in the source code. No budget pays for it.
    public init(constant pattern: String) {
        guard let expression = Budget.suspended({ try? RegularExpression(pattern) }) else {
            preconditionFailure("\(pattern) is no regular expression")
        }
        self = expression
    }

    init(_ pattern: String, mayNarrow: Bool) throws(RegularExpressionError) {
        let key = Key(pattern: TextKey(pattern), mayNarrow: mayNarrow)
        if let expression = Self.known.withLock({ $0.value(for: key) }) {
            self = expression
            return
        }
        guard Budget.spend(steps: pattern.utf8.count) else { throw .tooLarge(pattern) }
        let outline = PatternOutline(pattern)
        self.pattern = pattern
        isNarrowed = mayNarrow && outline.needsNarrowing
        matchesInsideCharacters = outline.pieces.contains { $0.text == #"\B"# }
        program = try RE2Program(isNarrowed ? PatternOutline(outline.narrowed(for: "")) : outline, for: pattern)
        Self.known.withLock { [self] in $0.insert(self, for: key, bytes: program.byteCount + pattern.utf8.count) }
    }

    /// Returns whether the expression matches anywhere in `text`.
    public func matches(_ text: String) -> Bool {
        if matchesInsideCharacters { return firstMatch(in: text) != nil }
        if isNarrowed, !Self.isASCII(text) { return narrowed(for: text)?.matches(text) ?? false }
        // An early match in a long text does not pay for the rest.
        let count = text.utf8.count
        var window = program.cost.isAnchored ? count : 4 + Int(4096 / (1 + program.cost.visits(forBytes: 0)))
        while window < count / 2 {
            guard let isMatch = program.matches(text, within: window) else { return false }
            if isMatch { return true }
            window *= 8
        }
        return program.matches(text, within: count) ?? false
    }

    /// Returns the leftmost match; nil if there is none.
    public func firstMatch(in text: String) -> String? { allMatches(in: text, countMax: 1).first }

    /// Returns the non-overlapping matches in order, like Go's `FindAllString`.
    public func allMatches(in text: String, countMax: Int = .max) -> [String] {
        if isNarrowed, !Self.isASCII(text) {
            return narrowed(for: text)?.allMatches(in: text, countMax: countMax) ?? []
        }
        let bytes = Array(text.utf8)
        let isWindowed = bytes.count >= Self.longTextBytes && !program.cost.isAnchored
        let partial = isWindowed ? derived(partialPattern) : nil
        var found: [String] = []
        var position = 0
        var lastEnd = -1
        while position <= bytes.count, found.count < countMax,
            let match = search(bytes, from: position, partial: partial?.program)
        {
            if !match.isEmpty || match.lowerBound != lastEnd {
                found.append(String(decoding: bytes[match], as: UTF8.self))
            }
            if program.cost.isAnchored { break }
            lastEnd = match.upperBound
            position = match.isEmpty ? Self.boundary(from: match.upperBound + 1, in: bytes) : match.upperBound
        }
        return found
    }

    /// Returns the leftmost match that starts at `position` or later.
    ///
    /// A search may read far beyond its match, so that finding all matches can take quadratic time. To pay only for
    /// what it reads, it gets a growing window of the text.
    ///
    /// - Parameter partial: Also matches up to the end of a window wherever the result depends on what follows.
    private func search(_ bytes: [UInt8], from position: Int, partial: RE2Program?) -> Range<Int>? {
        var start = position
        var window = partial == nil ? bytes.count : 16
        while true {
            let end = Self.boundary(from: min(start + window, bytes.count), in: bytes)
            let searching = end < bytes.count ? partial : program
            guard let match = searching?.search(bytes, in: start..<end, at: program.cost) else { return nil }
            start = Self.boundary(from: match.lowerBound, in: bytes)
            guard start == match.lowerBound else { continue }
            if match.upperBound < end || end == bytes.count { return match }
            window *= 2
        }
    }

    // MARK: Derived patterns

    private func narrowed(for text: String) -> RegularExpression? {
        derived { (outline) throws(RegularExpressionError) in try outline.narrowed(for: text) }
    }

    private func partialPattern(_ outline: PatternOutline) throws(RegularExpressionError) -> String {
        let compiled = isNarrowed ? PatternOutline(try outline.narrowed(for: "")) : outline
        return compiled.text { $0.kind == .other ? $0.text : #"(?:\#($0.text)|\z)"# }
    }

    /// Returns nil if the derived pattern is too large, which exhausts the budget.
    private func derived(_ derive: (PatternOutline) throws(RegularExpressionError) -> String) -> RegularExpression? {
        guard Budget.spend(steps: pattern.utf8.count) else { return nil }
        do { return try RegularExpression(derive(PatternOutline(pattern)), mayNarrow: false) } catch {
            Budget.exceed(.steps)
            return nil
        }
    }

    private static func isASCII(_ text: String) -> Bool { text.utf8.allSatisfy(UTF8.isASCII) }

    /// Returns the first position from `position` on that is not inside a character.
    private static func boundary(from position: Int, in bytes: [UInt8]) -> Int {
        var position = position
        while position < bytes.count, UTF8.isContinuation(bytes[position]) { position += 1 }
        return position
    }
}

/// Why a pattern is invalid, with the message of Go's `regexp`.
public struct RegularExpressionError: Error, Hashable, Sendable, CustomStringConvertible {
    public let description: String

    init(_ reason: String, _ part: String) { description = "error parsing regexp: \(reason): `\(part)`" }

    static func tooLarge(_ pattern: String) -> Self { Self("expression too large", pattern) }
}
