/// One step of a field's path, as in `fieldsV1`: `f:spec`, `k:{"name":"main"}`, `v:"blue"`, `i:0`.
///
/// Equal steps have equal text, as the members of `k:` are sorted and written without spaces.
struct PathElement: Hashable, Comparable, Sendable {
    let text: String

    /// The type of a step.
    enum Kind { case field, key, value, index }

    /// A field of an object, or a key of a map.
    init(field name: String) {
        var writer = ByteWriter(capacity: 64)
        writer.append("f:" as StaticString)
        writer.append(name)
        text = writer.text
    }

    /// An item of a set.
    init(value: Value) { text = "v:" + value.jsonText }

    /// An item of a list whose items are identified by some of their fields.
    init(keys: [(name: String, value: Value)]) {
        var writer = ByteWriter(capacity: 128)
        var separator: StaticString = "k:{\""
        for key in keys.count == 1 ? keys : keys.sorted(by: { $0.name < $1.name }) {
            writer.append(separator)
            writer.append(key.name)
            writer.append("\":" as StaticString)
            JSONWriter.write(key.value, into: &writer)
            separator = ",\""
        }
        writer.append(keys.isEmpty ? "k:{}" as StaticString : "}")
        text = writer.text
    }

    /// An item with one key, whose text needs no escapes.
    init(key name: String, plain value: String) {
        var writer = ByteWriter(capacity: 128)
        writer.append("k:{\"" as StaticString)
        writer.append(name)
        writer.append("\":\"" as StaticString)
        writer.append(value)
        writer.append("\"}" as StaticString)
        text = writer.text
    }

    /// Reads a step that this program wrote.
    init(canonical text: String) { self.text = text }

    var kind: Kind {
        switch text.utf8.first {
        case UInt8(ascii: "k"): .key
        case UInt8(ascii: "v"): .value
        case UInt8(ascii: "i"): .index
        default: .field
        }
    }

    /// The text after the colon: the name of a field.
    var name: String { String(text.dropFirst(2)) }

    static func < (a: PathElement, b: PathElement) -> Bool { a.text < b.text }

    /// Whether Kubernetes writes this step before another one: as `<`, but with numbers by their value.
    func isWritten(before other: PathElement) -> Bool {
        text.withBytes { mine in other.text.withBytes { Self.hasShorterNumber(mine, than: $0) } }
            ?? (self < other)
    }

    /// Nil unless both are keys that first differ within numbers of different lengths.
    private static func hasShorterNumber(_ mine: TextBytes, than others: TextBytes) -> Bool? {
        let common = mine.cursor.commonPrefixCount(others.cursor)
        func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
        guard common > 0, mine[0] == UInt8(ascii: "k"),
            common < mine.endIndex && isDigit(mine[common]) || common < others.endIndex && isDigit(others[common])
        else { return nil }
        let start = (mine[..<common].lastIndex { !isDigit($0) } ?? -1) + 1
        // Numbers outside of strings follow a colon, after an even number of quotation marks.
        guard start > 0, mine[start - 1] == UInt8(ascii: ":"),
            mine[..<start].count(where: { $0 == UInt8(ascii: "\"") }).isMultiple(of: 2)
        else { return nil }
        let lengths = (mine[start...].prefix(while: isDigit).count, others[start...].prefix(while: isDigit).count)
        return lengths.0 == lengths.1 ? nil : lengths.0 < lengths.1
    }
}

/// The format in messages: `.spec`, `[name="main"]`, `[="blue"]`, `[0]`.
extension PathElement: CustomStringConvertible {
    var description: String {
        switch kind {
        case .field: return "." + name
        case .index: return "[\(name)]"
        case .value: return "[=\(Self.shown(name))]"
        case .key:
            guard case .map(let map)? = try? Value(json: Array(name.utf8)) else { return "[\(name)]" }
            return "[" + map.entries.map { "\($0.key)=\($0.value.shownInPath)" }.joined(separator: ",") + "]"
        }
    }

    private static func shown(_ json: String) -> String {
        (try? Value(json: Array(json.utf8)))?.shownInPath ?? json
    }
}

extension Value {
    fileprivate var shownInPath: String {
        switch self {
        case .null: "null"
        case .string(let text): goQuoted(text)
        default: goText
        }
    }

    fileprivate var jsonText: String {
        if case .string(let text) = self, text.standsInJSON { return "\"" + text + "\"" }
        return String(decoding: json, as: UTF8.self)
    }
}

extension String {
    /// Whether it is ASCII and needs no escapes in JSON.
    var standsInJSON: Bool { withBytes { $0.cursor.endOfClean(from: 0, to: $0.endIndex) == $0.endIndex } }
}
