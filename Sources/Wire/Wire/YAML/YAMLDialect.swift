/// Where Kubernetes' YAML parser differs from libyaml. The tools read what either of them reads.
///
/// | spelling | Kubernetes | libyaml |
/// |---|---|---|
/// | `"it\'s"`, `[backup:]` | accepts | rejects |
/// | `"^\/api"`, `[/health?ready]` | rejects | accepts |
///
/// - Source: scannerc.go of go.yaml.in/yaml/v2.
enum YAMLDialect {
    /// A text in which libyaml accepts the spellings that only Kubernetes has. The lines are the same.
    ///
    /// Whether a backslash or a colon is special depends on the kind of scalar, which only the parser knows. So they are
    /// marked wherever they occur, and each scalar is restored afterwards.
    struct Respelling {
        private(set) var bytes: [UInt8] = []
        /// Replaces a backslash before a single quote.
        private let backslashMark: Unicode.Scalar
        /// Separates a colon from a following `,`, `]` or `}`.
        private let colonMark: Unicode.Scalar

        /// Returns nil if the text has none of these spellings.
        init?(_ text: [UInt8]) {
            var unused: [Unicode.Scalar] = YAMLDialect.noncharacters(absentFrom: text)
            guard YAMLDialect.isUTF8(text), let first = unused.popLast(), let second = unused.popLast() else {
                return nil
            }
            backslashMark = first
            colonMark = second
            var isEscape = false
            for (index, byte) in text.enumerated() {
                let next: UInt8 = index + 1 < text.count ? text[index + 1] : 0
                isEscape = byte == UInt8(ascii: "\\") && !isEscape
                if isEscape, next == UInt8(ascii: "'") {
                    bytes += backslashMark.utf8
                    continue
                }
                bytes.append(byte)
                if byte == UInt8(ascii: ":"), ",]}".utf8.contains(next) { bytes += colonMark.utf8 }
            }
            if bytes.count == text.count { return nil }
        }

        func restored(_ scalar: String, isDoubleQuoted: Bool) -> String {
            var text = String.UnicodeScalarView()
            for character in scalar.unicodeScalars where character != colonMark {
                if character != backslashMark { text.append(character) } else if !isDoubleQuoted { text.append("\\") }
            }
            return String(text)
        }
    }

    /// Returns why Kubernetes' parser rejects the escape `\/` in the first document of a valid text; nil if it has none.
    static func escapedSlash(in text: ArraySlice<UInt8>, linesBefore: Int) -> YAMLError? {
        // Between double quotes, libyaml rejects another letter at the same place. Elsewhere it changes only text.
        var changed: [UInt8] = []
        var isEscape = false
        for index in text.indices {
            if isEscape, text[index] == UInt8(ascii: "/") {
                if changed.isEmpty { changed = Array(text) }
                changed[index - text.startIndex] = UInt8(ascii: "q")
            }
            isEscape = text[index] == UInt8(ascii: "\\") && !isEscape
        }
        guard !changed.isEmpty else { return nil }
        return changed.withRawSpan { span in
            var events = YAMLEvents(span, linesBefore: linesBefore, endsLine: true)
            do throws(YAMLError) { try events.skipDocument() } catch {
                return YAMLError(
                    "Kubernetes rejects the escape \\/ between double quotes: leave out the backslash, or double it",
                    line: error.sourceLine)
            }
            return nil
        }
    }

    static func questionMark(line: Int) -> YAMLError {
        YAMLError(
            "Kubernetes rejects a ? in an unquoted value between brackets or braces: put the value between quotes",
            line: line)
    }

    private static func isUTF8(_ text: [UInt8]) -> Bool { text.first != 0xff && text.first != 0xfe }

    /// Unicode reserves U+FDD0 to U+FDDF for a program's own use. Returns those that no character or escape can give.
    private static func noncharacters(absentFrom text: [UInt8]) -> [Unicode.Scalar] {
        var used: Set<UInt32> = []
        for index in text.indices.dropLast(2) {
            if text[index] == 0xef, text[index + 1] == 0xb7 { used.insert(0xfdc0 | UInt32(text[index + 2] & 0x3f)) }
            guard text[index] | 0x20 == UInt8(ascii: "f"), text[index + 1] | 0x20 == UInt8(ascii: "d"),
                let number = UInt32(String(decoding: text[index...].prefix(4), as: UTF8.self), radix: 16)
            else { continue }
            used.insert(number)
        }
        return (0xfdd0...0xfddf).filter { !used.contains($0) }.compactMap(Unicode.Scalar.init)
    }
}
