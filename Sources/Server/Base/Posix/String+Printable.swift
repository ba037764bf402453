extension String {
    /// The text as one line that a terminal or a CI system only displays.
    ///
    /// Control characters other than tabs get JSON's escapes, so a line of JSON keeps its meaning. Backslashes are not
    /// escaped, so escaping twice changes nothing.
    package var printable: String {
        if utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) { return self }
        var result = ""
        for scalar in unicodeScalars {
            switch scalar.value {
            case 0x09: result += "\t"
            case 0x0a: result += "\\n"
            case 0x0d: result += "\\r"
            // Also Unicode's line separators, changes of the writing direction, and what XML forbids.
            case 0..<0x20, 0x7f...0x9f, 0x2028...0x202e, 0x2066...0x2069, 0xfffe...0xffff:
                result += "\\u" + ("000" + String(scalar.value, radix: 16)).suffix(4)
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }

    /// The lines of a text whose line feeds are the program's own, each of them ``printable``.
    package var printableLines: [String] {
        utf8.split(separator: 0x0a, omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self).printable
        }
    }
}
