/// Finds the ends of a pattern's tokens. It accepts invalid ones too, which RE2 rejects later.
struct PatternReader {
    /// About the instructions that RE2 needs for all characters outside of ASCII, for a range of them, and for `\pL`.
    private static let anySize: Int = 10
    private static let rangeSize: Int = 20
    private static let unicodeClassSize: Int = 1600

    private let bytes: [UInt8]
    private var tokenStart: Int = 0
    private var position: Int = 0
    /// Whether `:]` may still follow.
    private var mayHavePOSIXClass: Bool = true

    init(_ pattern: String) { bytes = Array(pattern.utf8) }

    var isAtEnd: Bool { position == bytes.count }
    /// What was read since ``startToken()``.
    var token: String { String(decoding: bytes[tokenStart..<position], as: UTF8.self) }

    mutating func startToken() { tokenStart = position }

    mutating func skip(_ text: String) -> Bool {
        guard has(text, at: position) else { return false }
        position += text.utf8.count
        return true
    }

    mutating func skipScalar() {
        position = min(position + 1, bytes.count)
        skip(while: UTF8.isContinuation)
    }

    private func has(_ text: String, at index: Int) -> Bool {
        index < bytes.count && bytes[index] == text.utf8.first && bytes[index...].starts(with: text.utf8)
    }

    private mutating func skip(countMax: Int = .max, while isWanted: (UInt8) -> Bool) {
        let start = position
        while !isAtEnd, position - start < countMax, isWanted(bytes[position]) { position += 1 }
    }

    /// Without `end`, it skips the rest of the pattern and returns false.
    private mutating func skip(past end: String) -> Bool {
        while !isAtEnd {
            if skip(end) { return true }
            position += 1
        }
        return false
    }

    // MARK: Operators

    /// Reads `*`, `+`, `?` or a count. A `{` without a count is an ordinary character.
    mutating func repetition() -> (least: Int, most: Int?)? {
        if skip("*") { return (0, nil) }
        if skip("+") { return (1, nil) }
        if skip("?") { return (0, 1) }
        if skip("{"), let least = number() {
            if skip("}") { return (least, least) }
            if skip(",}") { return (least, nil) }
            if skip(","), let most = number(), skip("}") { return (least, most) }
        }
        position = tokenStart
        return nil
    }

    private mutating func number() -> Int? {
        let start = position
        skip { UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 }
        guard position == start + 1 || position > start && !has("0", at: start) else { return nil }
        return Int(String(decoding: bytes[start..<position], as: UTF8.self)) ?? .max
    }

    /// Reads `?P<name>` or `?<name>`, and returns whether it is valid.
    mutating func groupName() -> Bool? {
        let start = position
        guard skip("?P<") || skip("?<"), !isAtEnd else {
            position = start
            return nil
        }
        let nameStart = position
        skip(while: Self.isWordPart)
        let isValid = position > nameStart && has(">", at: position)
        return skip(past: ">") && isValid
    }

    /// Reads flags such as `im-s`.
    mutating func flags(ignoresCase: inout Bool, isMultiline: inout Bool) {
        var isSet = true
        while true {
            if skip("i") {
                ignoresCase = isSet
            } else if skip("m") {
                isMultiline = isSet
            } else if isSet, skip("-") {
                isSet = false
            } else if !skip("s"), !skip("U") {
                return
            }
        }
    }

    // MARK: Characters

    /// Reads the text after `\Q`.
    mutating func quotation() -> String {
        let start = position
        let end = skip(past: #"\E"#) ? position - 2 : position
        return String(decoding: bytes[start..<end], as: UTF8.self)
    }

    /// Reads a literal or a class, and returns about how many instructions it takes.
    mutating func character(ignoresCase: Bool) -> Int {
        if skip(".") { return Self.anySize }
        guard skip("[") else { return escapedClass() ?? (literal() ? 1 : 4) * (ignoresCase ? 2 : 1) }
        var size = skip("^") ? Self.anySize : 0
        repeat {
            size += posixClass() ?? escapedClass() ?? range(ignoresCase: ignoresCase)
        } while !isAtEnd && !skip("]")
        return size
    }

    private mutating func posixClass() -> Int? {
        let start = position
        guard skip("[:") else { return nil }
        mayHavePOSIXClass = mayHavePOSIXClass && skip(past: ":]")
        if mayHavePOSIXClass { return has("[:^", at: start) ? 4 + Self.anySize : 4 }
        position = start
        // RE2 searches the rest of the pattern each time.
        return range(ignoresCase: false) + (bytes.count - start) / 256
    }

    private mutating func escapedClass() -> Int? {
        guard has(#"\"#, at: position) else { return nil }
        if skip(#"\d"#) || skip(#"\s"#) || skip(#"\w"#) { return 4 }
        if skip(#"\D"#) || skip(#"\S"#) || skip(#"\W"#) { return 4 + Self.anySize }
        guard skip(#"\p"#) || skip(#"\P"#) else { return nil }
        if skip("{") { _ = skip(past: "}") } else { skipScalar() }
        return Self.unicodeClassSize
    }

    private mutating func range(ignoresCase: Bool) -> Int {
        let isASCII = literal()
        guard !has("-]", at: position), skip("-") else { return isASCII ? 1 : 4 }
        if literal() { return 1 }
        return ignoresCase ? Self.unicodeClassSize : Self.rangeSize
    }

    /// Reads one character, which may be escaped. Returns true only if it is in ASCII.
    private mutating func literal() -> Bool {
        if skip(#"\x{"#) {
            let start = position
            guard skip(past: "}") else { return false }
            return Int8(String(decoding: bytes[start..<position - 1], as: UTF8.self), radix: 16) != nil
        }
        if skip(#"\x"#) {
            let isASCII = bytes[position...].first ?? 0 < UInt8(ascii: "8")
            skipScalar()
            skipScalar()
            return isASCII
        }
        let isEscaped = skip(#"\"#)
        let start = position
        if isEscaped { skip(countMax: 3) { UInt8(ascii: "0")...UInt8(ascii: "7") ~= $0 } }
        if position > start { return false }
        skipScalar()
        return position == start + 1
    }

    private static func isWordPart(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "0"..."9", "A"..."Z", "a"..."z", "_": true
        default: false
        }
    }
}
