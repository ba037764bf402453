/// A part of a string that another tool replaces before the object reaches a cluster.
package struct Placeholder {
    package let range: Range<Int>
    /// The name in `${NAME}` and `${NAME:=default}`.
    private(set) var variable: String?
    /// Whether it only looks like a placeholder, as `<your domain>` does.
    private(set) var isGuess = true

    private static let lengthMax = 200
    /// The delimiters around an uppercase name.
    private static let delimiters: [(open: String, close: String)] = [
        ("$(", ")"), ("((", "))"), ("{", "}"), ("%", "%"), ("@", "@"), ("$", ""),
    ]

    /// Returns the placeholders of UTF-8 text in their order.
    package static func all(in text: [UInt8]) -> [Placeholder] {
        if text.starts(with: "ENC[AES256_GCM,".utf8) { return [Placeholder(range: text.indices, isGuess: false)] }
        var found: [Placeholder] = []
        var position = 0
        while position < text.count {
            let next: Placeholder? = placeholder(atStartOf: text[position...].prefix(lengthMax))
            if let next { found.append(next) }
            position = next?.range.upperBound ?? position + 1
        }
        return found
    }

    /// Whether a path is completed by another tool.
    static func isIn(_ path: String) -> Bool { ["{{", "$", "<", "*"].contains { path.contains($0) } }

    /// Returns the directories of a path above its first placeholder.
    static func fixedPart(of path: String) -> String {
        path.split(separator: "/").map(String.init).prefix { !isIn($0) }.joined(separator: "/")
    }

    private static func placeholder(atStartOf text: ArraySlice<UInt8>) -> Placeholder? {
        guard let first = text.first, "$({%@<_PRCY".utf8.contains(first) else { return nil }
        let start: Int = text.startIndex
        if text.starts(with: "${".utf8), let end = text.firstIndex(of: UInt8(ascii: "}")) {
            let name: ArraySlice<UInt8> = text.dropFirst(2).prefix { isUppercaseName($0) || (0x61...0x7a).contains($0) }
            // Other operators, such as `${NAME/a/b}`, change the value.
            let isPlain: Bool = ["}", ":=", ":-", "=", "-"].contains { text[name.endIndex...].starts(with: $0.utf8) }
            let last: Int = text[end...].prefix { $0 == UInt8(ascii: "}") }
                .prefix(text[..<end].count { $0 == UInt8(ascii: "{") }).endIndex
            return Placeholder(
                range: start..<last, variable: isPlain ? String(decoding: name, as: UTF8.self) : nil, isGuess: false)
        }
        for (open, close) in [("{{", "}}"), ("<", ">"), ("__", "__")] where text.starts(with: open.utf8) {
            return text.dropFirst(open.count + 1).firstRange(of: close.utf8).map {
                Placeholder(range: start..<$0.upperBound)
            }
        }
        for (open, close) in delimiters where text.starts(with: open.utf8) {
            let name: ArraySlice<UInt8> = text.dropFirst(open.count).prefix(while: isUppercaseName)
            guard name.count > 1, name[name.startIndex] > UInt8(ascii: "9"),
                text[name.endIndex...].starts(with: close.utf8)
            else { continue }
            return Placeholder(range: start..<name.endIndex + close.count)
        }
        guard
            ["PLACEHOLDER", "REPLACE_", "CHANGEME", "CHANGE_ME", "YOUR_"].contains(where: { text.starts(with: $0.utf8) }
            )
        else { return nil }
        return Placeholder(range: text.prefix(while: isUppercaseName).indices)
    }

    private static func isUppercaseName(_ byte: UInt8) -> Bool {
        (0x41...0x5a).contains(byte) || (0x30...0x39).contains(byte) || byte == UInt8(ascii: "_")
    }
}
