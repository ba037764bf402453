/// The keys that tell an object from other data.
struct TopKeys: OptionSet {
    let rawValue: UInt8

    static let apiVersion = TopKeys(rawValue: 1)
    static let kind = TopKeys(rawValue: 2)
    static let metadata = TopKeys(rawValue: 4)
    static let items = TopKeys(rawValue: 8)
    static let spec = TopKeys(rawValue: 16)
    static let type: TopKeys = [.apiVersion, .kind]

    private static let names: [(name: StaticString, key: TopKeys)] = [
        ("apiVersion", .apiVersion), ("kind", .kind), ("metadata", .metadata), ("items", .items), ("spec", .spec),
        ("apiversion", .apiVersion), ("ApiVersion", .apiVersion), ("Kind", .kind),
    ]
}

extension TopKeys {
    /// Whether these are the keys of an object or a list, of which one may be missing or misspelled.
    var suggestsObject: Bool { !isDisjoint(with: .type) && rawValue.nonzeroBitCount > 1 && self != [.kind, .items] }

    /// The key that begins at an offset, with or without quotes; empty for other text.
    init(at start: Int, in bytes: [UInt8]) {
        let quotes = bytes[start] == UInt8(ascii: "\"") || bytes[start] == UInt8(ascii: "'") ? 1 : 0
        let found = Self.names.first { name, _ in
            let end = start + name.utf8CodeUnitCount + 2 * quotes
            return bytes.has(name, at: start + quotes) && end < bytes.count
                && (bytes[end] == UInt8(ascii: ":") || bytes[end].isSpace)
        }
        self = found?.key ?? []
    }

    init(anywhereIn range: Range<Int>, of bytes: [UInt8]) {
        self = Self.names.reduce([]) { bytes.has($1.name, in: range) ? $0.union($1.key) : $0 }
    }
}
