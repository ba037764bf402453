extension RegexParser {
    /// `[a-z[:digit:]\d]`.
    mutating func bracketed() throws(RegularExpressionError) -> ScalarSet {
        let start = position
        var set = ScalarSet()
        position += 1
        if next == "^" {
            set.isNegated = true
            position += 1
        }
        var isFirst = true
        while isFirst || next != "]" {
            guard let scalar = next else {
                throw RegularExpressionError(.missingBracket, text(from: start, to: scalars.count))
            }
            isFirst = false
            if scalar == "[", peek(1) == ":", let named = try posixClass() {
                set.ranges += named
            } else if scalar == "\\", let escaped = try escapedClass() {
                set.ranges += escaped.ranges
                set.categories |= escaped.categories
            } else {
                set.ranges.append(try range(from: start))
            }
        }
        position += 1
        return set
    }

    /// `a` or `a-z`.
    private mutating func range(from start: Int) throws(RegularExpressionError) -> ClosedRange<UInt32> {
        let begin = position
        let low = try member(from: start)
        guard next == "-", let after = peek(1), after != "]" else { return low.value...low.value }
        position += 1
        let high = try member(from: start)
        guard low.value <= high.value else {
            throw RegularExpressionError(.invalidCharRange, text(from: begin))
        }
        return low.value...high.value
    }

    private mutating func member(from start: Int) throws(RegularExpressionError) -> Unicode.Scalar {
        guard let scalar = next else {
            throw RegularExpressionError(.missingBracket, text(from: start, to: scalars.count))
        }
        if scalar == "\\" { return try escapedScalar() }
        position += 1
        return scalar
    }

    /// `[:alpha:]` or `[:^alpha:]`; nil if the `[` is an ordinary character.
    private mutating func posixClass() throws(RegularExpressionError) -> [ClosedRange<UInt32>]? {
        let start = position
        var end = position + 2
        while end + 1 < scalars.count, !(scalars[end] == ":" && scalars[end + 1] == "]") { end += 1 }
        guard end + 1 < scalars.count else { return nil }
        var name = text(from: position + 2, to: end)
        let isNegated = name.hasPrefix("^")
        if isNegated { name.removeFirst() }
        guard let set = ScalarSet.named[name] else {
            throw RegularExpressionError(.invalidCharRange, text(from: start, to: end + 2))
        }
        position = end + 2
        return isNegated ? set.complement : set.ranges
    }

    /// `\d`, `\pL` and similar classes; nil for other escapes.
    mutating func escapedClass() throws(RegularExpressionError) -> ScalarSet? {
        let set: ScalarSet
        switch peek(1) {
        case "d": set = .digits
        case "D": set = ScalarSet(ranges: ScalarSet.digits.complement)
        case "s": set = .spaces
        case "S": set = ScalarSet(ranges: ScalarSet.spaces.complement)
        case "w": set = .wordParts
        case "W": set = ScalarSet(ranges: ScalarSet.wordParts.complement)
        case "p", "P": return try category()
        default: return nil
        }
        position += 2
        return set
    }

    /// `\pL`, `\p{Lu}`, `\P{Lu}` or `\p{^Lu}`.
    private mutating func category() throws(RegularExpressionError) -> ScalarSet {
        let start = position
        var isNegated = peek(1) == "P"
        position += 2
        var name = ""
        if next == "{" {
            guard let end = scalars[position...].firstIndex(of: "}") else {
                throw RegularExpressionError(.invalidCharRange, text(from: start, to: scalars.count))
            }
            name = text(from: position + 1, to: end)
            position = end + 1
        } else if let scalar = next {
            name = String(scalar)
            position += 1
        }
        if name.hasPrefix("^") {
            isNegated.toggle()
            name.removeFirst()
        }
        if name == "Any" { return isNegated ? ScalarSet() : .all }
        guard let categories = ScalarSet.categories(named: name) else {
            throw RegularExpressionError(.invalidCharRange, text(from: start))
        }
        var set = ScalarSet()
        set.categories = isNegated ? ~categories : categories
        return set
    }

    /// The character that an escape represents.
    mutating func escapedScalar() throws(RegularExpressionError) -> Unicode.Scalar {
        let start = position
        position += 1
        guard let scalar = next else { throw RegularExpressionError(.trailingBackslash, "") }
        position += 1
        let controls: [Unicode.Scalar: Unicode.Scalar] = [
            "a": "\u{07}", "f": "\u{0C}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{0B}",
        ]
        if let control = controls[scalar] { return control }
        switch scalar {
        case "0"..."7":
            // A single digit would be a backreference, which cannot be matched in linear time.
            let isOctal = scalar == "0" || next.map { "0"..."7" ~= $0 } ?? false
            if isOctal, let value = digits(radix: 8, from: position - 1, countMax: 3) { return value }
        case "x":
            if next == "{" {
                position += 1
                if let value = digits(radix: 16, from: position, countMax: 8), next == "}" {
                    position += 1
                    return value
                }
            } else if let value = digits(radix: 16, from: position, countMax: 2), position == start + 4 {
                return value
            }
        case _ where scalar.value < 0x80 && !ScalarSet.wordParts.contains(scalar.value): return scalar
        case "_": return scalar
        default: break
        }
        throw RegularExpressionError(.invalidEscape, text(from: start))
    }

    private mutating func digits(radix: Int, from start: Int, countMax: Int) -> Unicode.Scalar? {
        var end = start
        while end < scalars.count, end - start < countMax, scalars[end].isASCII,
            Int(String(scalars[end]), radix: radix) != nil
        { end += 1 }
        position = end
        return UInt32(text(from: start, to: end), radix: radix).flatMap(Unicode.Scalar.init)
    }
}
