import Encodings

/// The text in double quotes, with escapes as Go's `%q` writes them.
public func goQuoted(_ text: String) -> String {
    var result = "\""
    result.reserveCapacity(text.utf8.count + 2)
    for scalar in text.unicodeScalars {
        result += StandIn.byte(of: scalar).map { "\\x" + Hexadecimal.text(UInt64($0), digits: 2) } ?? scalar.quoted
    }
    return result + "\""
}

extension Unicode.Scalar {
    fileprivate var quoted: String {
        switch self {
        case "\"": "\\\""
        case "\\": "\\\\"
        case "\u{7}": "\\a"
        case "\u{8}": "\\b"
        case "\u{c}": "\\f"
        case "\n": "\\n"
        case "\r": "\\r"
        case "\t": "\\t"
        case "\u{b}": "\\v"
        case let control where control.value < 0x20 || control.value == 0x7f:
            "\\x" + Hexadecimal.text(UInt64(control.value), digits: 2)
        case let hidden where !hidden.isPrintable:
            hidden.value < 0x10000
                ? "\\u" + Hexadecimal.text(UInt64(hidden.value), digits: 4)
                : "\\U" + Hexadecimal.text(UInt64(hidden.value), digits: 8)
        default: String(self)
        }
    }

    /// Whether Go treats the character as printable: letters, marks, numbers, punctuation, symbols, the ASCII space.
    private var isPrintable: Bool {
        if isASCII { return true }
        // Go's tables are from Unicode 15.0.
        guard let age = properties.age, (age.major, age.minor) <= (15, 0) else { return false }
        return switch properties.generalCategory {
        case .control, .format, .surrogate, .privateUse, .unassigned, .spaceSeparator,
            .lineSeparator, .paragraphSeparator:
            false
        default: true
        }
    }
}
