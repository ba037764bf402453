/// A `${VARIABLE}` or a value of SOPS, which another tool replaces before the object reaches a cluster.
package struct Placeholder {
    package let range: Range<Int>
    /// The name in `${NAME}` and `${NAME:=default}`.
    private(set) var variable: String?

    private static let lengthMax = 200

    /// Returns the placeholders of UTF-8 text in their order.
    package static func all(in text: [UInt8]) -> [Placeholder] {
        if text.starts(with: "ENC[AES256_GCM,".utf8) { return [Placeholder(range: text.indices)] }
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
        guard text.starts(with: "${".utf8), let end = text.firstIndex(of: UInt8(ascii: "}")) else { return nil }
        let name: ArraySlice<UInt8> = text.dropFirst(2).prefix { byte in
            let character = Character(Unicode.Scalar(byte))
            return character.isASCII && (character.isLetter || character.isNumber || character == "_")
        }
        // Other operators, such as `${NAME/a/b}`, change the value.
        let isPlain: Bool = ["}", ":=", ":-", "=", "-"].contains { text[name.endIndex...].starts(with: $0.utf8) }
        let last: Int = text[end...].prefix { $0 == UInt8(ascii: "}") }
            .prefix(text[..<end].count { $0 == UInt8(ascii: "{") }).endIndex
        return Placeholder(
            range: text.startIndex..<last, variable: isPlain ? String(decoding: name, as: UTF8.self) : nil)
    }
}
