/// Parses a regular expression. The depth of nested groups is limited.
struct RegexParser {
    private static let depthMax = 200
    static let countMax = 1000

    private struct Flags {
        var ignoresCase = false
        var isMultiline = false
        var dotMatchesLineEnd = false
        var isUngreedy = false
    }

    private let pattern: String
    let scalars: [Unicode.Scalar]
    var position = 0
    private var flags = Flags()
    private var depth = 0

    static func parse(_ pattern: String) throws(RegularExpressionError) -> RegexNode {
        var parser = RegexParser(pattern)
        let node = try parser.alternation()
        if parser.position < parser.scalars.count {
            throw RegularExpressionError(.unexpectedParenthesis, pattern)
        }
        return node
    }

    private init(_ pattern: String) {
        self.pattern = pattern
        scalars = Array(pattern.unicodeScalars)
    }

    // MARK: Reading

    var next: Unicode.Scalar? { position < scalars.count ? scalars[position] : nil }

    func peek(_ offset: Int) -> Unicode.Scalar? {
        position + offset < scalars.count ? scalars[position + offset] : nil
    }

    mutating func skip(_ text: String) -> Bool {
        let expected = Array(text.unicodeScalars)
        guard scalars[position...].starts(with: expected) else { return false }
        position += expected.count
        return true
    }

    /// Returns the text from a position to the current one, or to `end`.
    func text(from start: Int, to end: Int? = nil) -> String {
        var text = String.UnicodeScalarView()
        text.append(contentsOf: scalars[start..<(end ?? position)])
        return String(text)
    }

    // MARK: Expressions

    /// Parses alternatives up to `)` or the end.
    private mutating func alternation() throws(RegularExpressionError) -> RegexNode {
        depth += 1
        defer { depth -= 1 }
        guard depth <= Self.depthMax else { throw RegularExpressionError(.nestingDepth, pattern) }
        var branches = [try concatenation()]
        while next == "|" {
            position += 1
            branches.append(try concatenation())
        }
        return branches.count == 1 ? branches[0] : .alternation(branches)
    }

    private mutating func concatenation() throws(RegularExpressionError) -> RegexNode {
        var parts: [RegexNode] = []
        /// Position of the last repetition operator, if nothing followed it.
        var repeated: Int?
        while let scalar = next, scalar != "|", scalar != ")" {
            let start = position
            if let (least, most) = try repetition() {
                guard let last = parts.popLast() else {
                    throw RegularExpressionError(.missingRepeatArgument, text(from: start))
                }
                if let repeated {
                    throw RegularExpressionError(.invalidRepeatOperator, text(from: repeated))
                }
                var isGreedy = !flags.isUngreedy
                if next == "?" {
                    position += 1
                    isGreedy.toggle()
                }
                parts.append(.repetition(last, countMin: least, countMax: most, isGreedy: isGreedy))
                repeated = start
                continue
            }
            repeated = nil
            if skip("\\Q") {
                while position < scalars.count, !skip("\\E") {
                    parts.append(literal(scalars[position]))
                    position += 1
                }
            } else if let part = try atom() {
                parts.append(part)
            }
        }
        return parts.count == 1 ? parts[0] : parts.isEmpty ? .empty : .concatenation(parts)
    }

    /// Parses a repetition operator, if there is one. A `{` without a valid count is an ordinary character.
    private mutating func repetition() throws(RegularExpressionError) -> (Int, Int?)? {
        switch next {
        case "*": position += 1; return (0, nil)
        case "+": position += 1; return (1, nil)
        case "?": position += 1; return (0, 1)
        case "{": break
        default: return nil
        }
        let start = position
        position += 1
        guard let least = number() else { position = start; return nil }
        var most: Int? = least
        if next == "," {
            position += 1
            most = next == "}" ? nil : number() ?? -1
        }
        guard next == "}", most != -1 else { position = start; return nil }
        position += 1
        if least > Self.countMax || (most ?? 0) > Self.countMax || (most ?? least) < least {
            throw RegularExpressionError(.invalidRepeatSize, text(from: start))
        }
        return (least, most)
    }

    /// Parses digits without a leading zero. Returns limit + 1 for all numbers above the limit.
    private mutating func number() -> Int? {
        let start = position
        var value = 0
        while let digit = next.flatMap({ Int(String($0)) }), next?.isASCII == true {
            value = min(value * 10 + digit, Self.countMax + 1)
            position += 1
        }
        let isPadded = position - start > 1 && scalars[start] == "0"
        return position == start || isPadded ? nil : value
    }

    /// Parses one character, class, assertion or group; nil for flags, which match nothing.
    private mutating func atom() throws(RegularExpressionError) -> RegexNode? {
        guard let scalar = next else { return nil }
        switch scalar {
        case "(": return try group()
        case "[":
            var set = try bracketed()
            set.ignoresCase = flags.ignoresCase
            return .scalar(set)
        case "\\": return try escaped()
        default: position += 1
        }
        switch scalar {
        case "^": return .assertion(flags.isMultiline ? .lineStart : .textStart)
        case "$": return .assertion(flags.isMultiline ? .lineEnd : .textEnd)
        case ".": return .scalar(flags.dotMatchesLineEnd ? .all : .allButLineEnd)
        default: return literal(scalar)
        }
    }

    private func literal(_ scalar: Unicode.Scalar) -> RegexNode {
        var set = ScalarSet(scalar.value...scalar.value)
        set.ignoresCase = flags.ignoresCase
        return .scalar(set)
    }

    private mutating func escaped() throws(RegularExpressionError) -> RegexNode {
        let assertions: [Unicode.Scalar: RegexAssertion] = [
            "A": .textStart, "z": .textEnd, "b": .wordBoundary, "B": .noWordBoundary,
        ]
        if let assertion = peek(1).flatMap({ assertions[$0] }) {
            position += 2
            return .assertion(assertion)
        }
        if var set = try escapedClass() {
            set.ignoresCase = flags.ignoresCase && set.categories != 0
            return .scalar(set)
        }
        return literal(try escapedScalar())
    }

    // MARK: Groups

    private mutating func group() throws(RegularExpressionError) -> RegexNode? {
        let outside = flags
        let start = position
        position += 1
        if next == "?" {
            if peek(1) == "P" && peek(2) == "<" || peek(1) == "<" {
                try name(from: start)
            } else if try !readFlags(from: start) {
                return nil  // they hold until the group around them ends
            }
        }
        let node = try alternation()
        guard next == ")" else { throw RegularExpressionError(.missingParenthesis, pattern) }
        position += 1
        flags = outside
        return node
    }

    /// `?P<name>` or `?<name>`.
    private mutating func name(from start: Int) throws(RegularExpressionError) {
        position += peek(1) == "P" ? 3 : 2
        let first = position
        guard let end = scalars[position...].firstIndex(of: ">") else {
            throw RegularExpressionError(.invalidNamedCapture, text(from: start, to: scalars.count))
        }
        position = end + 1
        let isName = end > first && scalars[first..<end].allSatisfy { ScalarSet.wordParts.contains($0.value) }
        if !isName { throw RegularExpressionError(.invalidNamedCapture, text(from: start)) }
    }

    /// Parses `?flags:`, which opens a group, or `?flags)`, for which it returns false.
    private mutating func readFlags(from start: Int) throws(RegularExpressionError) -> Bool {
        position += 1
        var isSet = true
        var isEmpty = true
        while let scalar = next {
            position += 1
            switch scalar {
            case "i": flags.ignoresCase = isSet
            case "m": flags.isMultiline = isSet
            case "s": flags.dotMatchesLineEnd = isSet
            case "U": flags.isUngreedy = isSet
            case "-" where isSet:
                isSet = false
                isEmpty = true
                continue
            case ":" where isSet || !isEmpty: return true
            case ")" where isSet || !isEmpty: return false
            default: throw RegularExpressionError(.invalidPerlOperator, text(from: start))
            }
            isEmpty = false
        }
        throw RegularExpressionError(.missingParenthesis, pattern)
    }
}
