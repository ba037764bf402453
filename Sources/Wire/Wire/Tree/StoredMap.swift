internal import Synchronization

/// A top-level field of a stored custom object, such as its `spec`: JSON that is parsed when it is first read.
final class StoredMap: Sendable {
    private final class Parsed: Sendable {
        let entries: [ValueMap.Entry]

        init(_ entries: [ValueMap.Entry]) { self.entries = entries }
    }

    private let bytes: [UInt8]
    private let range: Range<Int>
    private let parsed = AtomicLazyReference<Parsed>()
    private let searchCount: Atomic<Int> = Atomic(0)

    /// Parsing takes as long as so many searches.
    private static let searchesMax: Int = 4

    /// The range must hold an object with members that ``FreeJSONReader`` accepts.
    init(_ bytes: [UInt8], _ range: Range<Int>) {
        self.bytes = bytes
        self.range = range
    }

    var entries: [ValueMap.Entry] { (parsed.load() ?? parsed.storeIfNil(Parsed(parse()))).entries }

    private func parse() -> [ValueMap.Entry] {
        guard case .map(let map)? = bytes.withCursor({ try? Value(content: $0.subrange(range)) }) else {
            preconditionFailure("the JSON of a stored map has been checked")
        }
        return map.entries
    }

    /// Returns the value of a key. The first few calls parse only that value.
    func search(_ key: String) -> Value? {
        guard parsed.load() == nil, searchCount.add(1, ordering: .relaxed).oldValue < Self.searchesMax else {
            return ValueMap(self)[key]
        }
        do throws(JSONError) {
            return try bytes.withCursor { (cursor) throws(JSONError) in
                var syntax = JSONSyntax(cursor.subrange(range), depthMax: InputLimits.writtenDepthMax)
                return try syntax.skipObject(finding: key).map { (place) throws(JSONError) in
                    try Value(content: cursor.subrange(place))
                }
            }
        } catch { preconditionFailure("the JSON of a stored map has been checked") }
    }

    func write(to writer: inout ByteWriter) { bytes.withCursor { writer.append($0, range) } }

    /// Whether the bytes show that a map is the same, without being parsed. If not, the entries have to be compared.
    func isKnownToEqual(_ map: ValueMap) -> Bool {
        if let other = map.stored {
            return bytes.withCursor { mine in other.bytes.withCursor { mine.equals(range, $0, other.range) } }
        }
        guard parsed.load() == nil else { return false }
        let isSame = bytes.withCursor { cursor in
            var syntax = JSONSyntax(cursor.subrange(range))
            return (try? syntax.skip(.map(map))) == true
        }
        if isSame { _ = parsed.storeIfNil(Parsed(map.entries)) }
        return isSame
    }
}

extension JSONSyntax {
    /// Moves past an object, and returns the place of the last value with a key.
    fileprivate mutating func skipObject(finding key: String) throws(JSONError) -> Range<Int>? {
        var found: Range<Int>?
        try object { (syntax, name) throws(JSONError) in
            let start: Int = syntax.cursor.position
            try syntax.skipValue()
            if syntax.has(key, at: name) { found = start..<syntax.cursor.position }
        }
        return found
    }

    /// Moves past the next value if parsing it would give exactly `value`.
    fileprivate mutating func skip(_ value: Value) throws(JSONError) -> Bool {
        let kind = try kind()
        switch value {
        case .string(let text): return kind == .string ? has(text, at: try string()) : false
        case .bool(let flag): return kind == .bool ? try bool() == flag : false
        case .int, .double: return kind == .number ? try freeNumber().isIdentical(to: value) : false
        case .null:
            try literal("null")
            return true
        case .list(let list):
            guard kind == .array else { return false }
            var hasMore = try enterArray()
            for item in list {
                guard hasMore, try skip(item) else { return false }
                hasMore = try nextElement()
            }
            return !hasMore
        case .map(let map):
            guard kind == .object else { return false }
            var hasMore = try enterObject()
            for entry in map.entries {
                guard hasMore, has(entry.key, at: try key()), try skip(entry.value) else { return false }
                hasMore = try nextMember()
            }
            return !hasMore
        case .bytes, .timestamp, .message: return false
        }
    }

    private func has(_ expected: String, at range: Range<Int>) -> Bool {
        let inner = range.lowerBound + 1..<range.upperBound - 1
        if cursor.contains(UInt8(ascii: "\\"), in: inner) { return text(range) == expected }
        return expected.withBytes { cursor.equals(inner, $0.cursor, 0..<$0.endIndex) }
    }
}
