import Encodings

/// JSON's primitives, as Go's encoding/json writes them.
extension ByteWriter {
    /// Writes a string with quotes; `<`, `>`, `&`, U+2028 and U+2029 are escaped, and bytes that
    /// are not UTF-8 become `\ufffd`.
    mutating func appendJSON(_ text: String) {
        if let bytes = text.restoredBytes { return bytes.withCursor { appendJSON($0, $0.position..<$0.end) } }
        var text = text
        text.withCursor { appendJSON($0, $0.position..<$0.end) }
    }

    @inline(__always)
    mutating func appendJSON(_ cursor: ByteCursor, _ range: Range<Int>) {
        reserve(range.count + 2)
        append(UInt8(ascii: "\""))
        appendUnquotedJSON(cursor, range)
        append(UInt8(ascii: "\""))
    }

    @inline(__always)
    mutating func appendUnquotedJSON(_ cursor: ByteCursor, _ range: Range<Int>) {
        var index = range.lowerBound
        while true {
            let end = cursor.endOfClean(from: index, to: range.upperBound)
            append(cursor, index..<end)
            guard end < range.upperBound else { break }
            index = appendEscaped(cursor, end, end: range.upperBound)
        }
    }

    /// Writes the character at `index`, which may need escaping, and returns the next one's index.
    private mutating func appendEscaped(_ cursor: ByteCursor, _ index: Int, end: Int) -> Int {
        let byte = cursor[index]
        guard byte >= 0x80 else {
            appendEscape(byte)
            return index + 1
        }
        let length = cursor.utf8Length(at: index, end: end)
        guard length > 0 else {
            append("\\ufffd")
            return index + 1
        }
        if byte == 0xe2, length == 3, cursor[index + 1] == 0x80, cursor[index + 2] & 0xfe == 0xa8 {
            append("\\u202")
            append(JSONEscapes.hex(cursor[index + 2] & 0xf))
        } else {
            append(cursor, index..<index + length)
        }
        return index + length
    }

    private mutating func appendEscape(_ byte: UInt8) {
        append(UInt8(ascii: "\\"))
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"): append(byte)
        case 0x08: append(UInt8(ascii: "b"))
        case 0x0c: append(UInt8(ascii: "f"))
        case 0x0a: append(UInt8(ascii: "n"))
        case 0x0d: append(UInt8(ascii: "r"))
        case 0x09: append(UInt8(ascii: "t"))
        default:
            append("u00")
            append(JSONEscapes.hex(byte >> 4))
            append(JSONEscapes.hex(byte & 0xf))
        }
    }

    mutating func appendBase64(_ cursor: ByteCursor, _ range: Range<Int>) {
        reserve((range.count + 2) / 3 * 4 + MemoryLayout<UInt64>.size)
        append(UInt8(ascii: "\""))
        Base64.encode(range, byte: { cursor[$0] }, write: { append($0, count: $1) })
        append(UInt8(ascii: "\""))
    }

    /// Writes a number as Go does: shortest digits, an exponent below 1e-6 and from 1e21 on. JSON
    /// has no infinity and no NaN; they become null.
    mutating func append(json double: Double) {
        append(double.isFinite ? GoNumber.text(double) : "null")
    }
}

enum JSONEscapes {
    /// Whether a byte is written unchanged in a string and cannot begin a sequence that needs escaping.
    @inline(__always)
    static func isClean(_ byte: UInt8) -> Bool {
        let word = byte < 64 ? cleanLow : cleanHigh
        return byte < 0x80 && word >> UInt64(byte & 63) & 1 == 1
    }

    /// Whether all eight bytes of a word need no escape. Uses bit operations to find a byte below 0x20, from 0x80 on,
    /// or equal to an escaped character. May return false for a word that needs none, never true for one that does.
    @inline(__always)
    static func areClean(_ word: UInt64) -> Bool {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let highs: UInt64 = 0x8080_8080_8080_8080
        @inline(__always) func has(_ byte: UInt8) -> UInt64 {
            let difference = word ^ (ones &* UInt64(byte))
            return (difference &- ones) & ~difference
        }
        let below = (word &- ones &* 0x20) & ~word
        let quoted = has(UInt8(ascii: "\"")) | has(UInt8(ascii: "\\"))
        let html = has(UInt8(ascii: "<")) | has(UInt8(ascii: ">")) | has(UInt8(ascii: "&"))
        return (word | below | quoted | html) & highs == 0
    }

    /// The lowest set bit is in the first byte that is a quote, a backslash or a control character; 0 if there is none.
    @inline(__always)
    static func endsOfText(_ word: UInt64) -> UInt64 {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let quotes = word ^ (ones &* UInt64(UInt8(ascii: "\"")))
        let slashes = word ^ (ones &* UInt64(UInt8(ascii: "\\")))
        let found =
            ((quotes &- ones) & ~quotes) | ((slashes &- ones) & ~slashes)
            | ((word &- ones &* 0x20) & ~word)
        return found & 0x8080_8080_8080_8080
    }

    /// Whether a byte is escaped even in JSON that is copied.
    @inline(__always)
    static func isHTML(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: "<") || byte == UInt8(ascii: ">") || byte == UInt8(ascii: "&")
    }

    /// Whether one of the eight bytes of a word is ``isHTML(_:)``. May return true for a word without one, never false
    /// for one with it.
    @inline(__always)
    static func haveHTML(_ word: UInt64) -> Bool {
        let ones: UInt64 = 0x0101_0101_0101_0101
        // `<` and `>` differ in one bit.
        let angles = word & ~(ones &* 2) ^ (ones &* UInt64(UInt8(ascii: "<")))
        let ampersands = word ^ (ones &* UInt64(UInt8(ascii: "&")))
        let found = ((angles &- ones) & ~angles) | ((ampersands &- ones) & ~ampersands)
        return found & 0x8080_8080_8080_8080 != 0
    }

    private static var cleanLow: UInt64 {
        ~0 << 32 & ~(1 << 0x22) & ~(1 << 0x26) & ~(1 << 0x3c) & ~(1 << 0x3e)
    }
    private static var cleanHigh: UInt64 { ~(1 << (0x5c - 64)) }

    static func hex(_ nibble: UInt8) -> UInt8 {
        nibble < 10 ? UInt8(ascii: "0") + nibble : UInt8(ascii: "a") + nibble - 10
    }
}

enum GoNumber {
    /// A finite number as encoding/json writes it.
    static func text(_ double: Double) -> String {
        let (digits, point) = decimal(double.magnitude.description)
        let sign = double.sign == .minus ? "-" : ""
        guard digits != "0" else { return sign + "0" }
        return sign + (-5...21 ~= point ? plain(digits, point) : scientific(digits, point))
    }

    /// A number as sigs.k8s.io/yaml writes it, which uses 32 bits for the keys of maps.
    static func yaml(_ number: some BinaryFloatingPoint & CustomStringConvertible) -> String {
        if number.isNaN { return ".nan" }
        let sign = number.sign == .minus ? "-" : ""
        if number.isInfinite { return sign + ".inf" }
        let (digits, point) = decimal(number.magnitude.description)
        guard digits != "0" else { return sign + "0" }
        return sign
            + (-3...6 ~= point
                ? plain(digits, point) : scientific(digits, point, exponentDigits: 2))
    }

    /// The shortest digits that parse to the number, and the position of the point from their beginning.
    private static func decimal(_ description: String) -> (digits: Substring, point: Int) {
        var text = Substring(description)
        var exponent = 0
        if let e = text.firstIndex(of: "e") {
            exponent = Int(text[text.index(after: e)...]) ?? 0
            text = text[..<e]
        }
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        let whole = parts[0]
        let fraction = parts.count > 1 && parts[1] != "0" ? parts[1] : ""
        let all = Substring(whole + fraction)
        let leading = all.prefix { $0 == "0" }.count
        var digits = all.dropFirst(leading)
        while digits.last == "0" { digits.removeLast() }
        if digits.isEmpty { digits = "0" }
        return (digits, whole.count + exponent - leading)
    }

    private static func scientific(
        _ digits: Substring, _ point: Int, exponentDigits: Int = 1
    ) -> String {
        let mantissa =
            digits.count == 1
            ? String(digits)
            : "\(digits.prefix(1)).\(digits.dropFirst())"
        let exponent = String((point - 1).magnitude)
        let zeros = String(repeating: "0", count: max(0, exponentDigits - exponent.count))
        return "\(mantissa)e\(point > 0 ? "+" : "-")\(zeros)\(exponent)"
    }

    private static func plain(_ digits: Substring, _ point: Int) -> String {
        if point <= 0 { return "0." + String(repeating: "0", count: -point) + digits }
        if digits.count <= point {
            return digits + String(repeating: "0", count: point - digits.count)
        }
        return "\(digits.prefix(point)).\(digits.dropFirst(point))"
    }
}
