/// Free-form JSON, for patches and custom resources.
extension Value {
    /// Reads any JSON into a tree of maps and lists.
    ///
    /// Numbers are `.int` if they have no fraction or exponent and fit into 64 bits, otherwise `.double`. The last of
    /// duplicate keys applies.
    public init(json bytes: RawSpan) throws(JSONError) {
        var repeated: [String] = []
        try self.init(json: bytes, repeated: &repeated)
    }

    public init(json bytes: [UInt8]) throws(JSONError) {
        self = try bytes.withRawSpan { (span) throws(JSONError) in try Value(json: span) }
    }

    /// Like ``init(json:)``, but adds the paths of duplicate keys, such as `spec.a[0].b`, to `repeated`.
    public init(json bytes: RawSpan, repeated: inout [String]) throws(JSONError) {
        guard bytes.byteCount <= InputLimits.objectBytesMax else { throw .tooBig }
        self = try bytes.withCursor { (cursor) throws(JSONError) in
            var reader = FreeJSONReader(JSONSyntax(cursor))
            let value = try reader.document()
            repeated += reader.repeated
            return value
        }
    }

    /// Reads JSON that this program wrote. Its depth can exceed that of the tree: JSON has a list or map around each
    /// message, the last message may hold an object in an envelope, and that may hold raw JSON.
    ///
    /// - Parameter quotesHugeNumbers: Whether a number of raw JSON that no double holds becomes text, and no error.
    init(written json: RawSpan, quotesHugeNumbers: Bool = false) throws(JSONError) {
        self = try json.withCursor { (cursor) throws(JSONError) in
            var reader = FreeJSONReader(JSONSyntax(cursor, depthMax: InputLimits.writtenDepthMax))
            reader.quotesHugeNumbers = quotesHugeNumbers
            return try reader.document()
        }
    }

    /// Decodes the members of a custom object from its stored bytes.
    init(content json: ByteCursor) throws(JSONError) {
        var reader = FreeJSONReader(JSONSyntax(json, depthMax: InputLimits.writtenDepthMax))
        self = try reader.document()
    }

    /// Like ``init(content:)``, but only checks the members that are maps. They keep `bytes`, in which the cursor is.
    init(content json: ByteCursor, keeping bytes: [UInt8]) throws(JSONError) {
        var reader = FreeJSONReader(JSONSyntax(json, depthMax: InputLimits.writtenDepthMax))
        self = try reader.document(keeping: bytes)
    }

    /// The bytes of free-form JSON, maps sorted by key.
    public var json: [UInt8] {
        var writer = ByteWriter()
        JSONWriter.write(self, into: &writer)
        return writer.array()
    }
}

/// Reads values without a schema, and collects the paths of duplicate keys.
struct FreeJSONReader {
    private enum Step {
        case index(Int)
        case key(Range<Int>)
    }

    private var syntax: JSONSyntax
    private var steps: [Step] = []
    private(set) var repeated: [String] = []
    fileprivate var quotesHugeNumbers: Bool = false

    init(_ syntax: JSONSyntax) { self.syntax = syntax }

    /// Reads the value of a member of an enclosing object, and moves `syntax` past it.
    static func member(
        _ key: Range<Int>, in syntax: inout JSONSyntax, repeated: inout [String]
    ) throws(JSONError) -> Value {
        var reader = FreeJSONReader(syntax)
        reader.steps.append(.key(key))
        let value = try reader.value()
        syntax = reader.syntax
        repeated += reader.repeated
        return value
    }

    mutating func document() throws(JSONError) -> Value {
        let value = try value()
        try syntax.end()
        return value
    }

    fileprivate mutating func document(keeping bytes: [UInt8]) throws(JSONError) -> Value {
        guard try syntax.kind() == .object else { return try document() }
        var entries: [ValueMap.Entry] = []
        var hasMore = try syntax.enterObject()
        while hasMore {
            let key = syntax.text(try syntax.key())
            entries.append(ValueMap.Entry(key: key, value: try value(keeping: bytes)))
            hasMore = try syntax.nextMember()
        }
        try syntax.end()
        var map = ValueMap()
        map.add(entries)
        return .map(map)
    }

    private mutating func value(keeping bytes: [UInt8]) throws(JSONError) -> Value {
        var ahead = syntax
        guard try ahead.kind() == .object, try ahead.enterObject() else { return try value() }
        let start = syntax.cursor.position
        try syntax.skipFreeValue()
        return .map(ValueMap(StoredMap(bytes, start..<syntax.cursor.position)))
    }

    @inline(__always)
    private mutating func value(at step: Step) throws(JSONError) -> Value {
        if try syntax.kind() == .string { return .string(syntax.text(try syntax.string())) }
        steps.append(step)
        defer { steps.removeLast() }
        return try value()
    }

    private mutating func value() throws(JSONError) -> Value {
        switch try syntax.kind() {
        case .object: return .map(try map())
        case .array: return .list(try list())
        case .string: return .string(syntax.text(try syntax.string()))
        case .number: return try syntax.freeNumber(quotesHuge: quotesHugeNumbers)
        case .bool: return .bool(try syntax.bool())
        case .null:
            try syntax.literal("null")
            return .null
        }
    }

    private mutating func map() throws(JSONError) -> ValueMap {
        var map = ValueMap()
        guard try syntax.enterObject() else { return map }
        var entries: [ValueMap.Entry] = []
        entries.reserveCapacity(2)
        repeat {
            let key = try syntax.key()
            entries.append(ValueMap.Entry(key: syntax.text(key), value: try value(at: .key(key))))
        } while try syntax.nextMember()
        for index in map.add(entries) where repeated.count < InputLimits.issuesMax {
            repeated.append(path(to: entries[index].key))
        }
        return map
    }

    private mutating func list() throws(JSONError) -> [Value] {
        var list: [Value] = []
        guard try syntax.enterArray() else { return list }
        repeat {
            list.append(try value(at: .index(list.count)))
        } while try syntax.nextElement()
        return list
    }

    private func path(to last: String) -> String {
        var path = ""
        guard Budget.spend() else { return path }
        defer { _ = Budget.spend(bytes: 8 * path.utf8.count) }
        for step in steps {
            switch step {
            case .index(let index): path += "[\(index)]"
            case .key(let key): path += path.isEmpty ? syntax.text(key) : ".\(syntax.text(key))"
            }
        }
        path += path.isEmpty ? last : ".\(last)"
        return path
    }
}

extension JSONSyntax {
    /// Reads a number that has no schema.
    mutating func freeNumber(quotesHuge: Bool = false) throws(JSONError) -> Value {
        let place = try number()
        if let int = cursor.int(place) { return .int(int) }
        let text = cursor.repairedString(place)
        guard let double = Double(text), double.isFinite else {
            if quotesHuge { return .string(text) }
            throw .mismatch(
                "json: cannot unmarshal number \(text) into Go value of type float64",
                offset: place.lowerBound)
        }
        return .double(double)
    }

    /// Moves past a value, and throws what ``FreeJSONReader`` would.
    fileprivate mutating func skipFreeValue() throws(JSONError) {
        switch try kind() {
        case .object: try object { (syntax, _) throws(JSONError) in try syntax.skipFreeValue() }
        case .array: try array { (syntax, _) throws(JSONError) in try syntax.skipFreeValue() }
        case .number: _ = try freeNumber()
        case .string, .bool, .null: try skipValue()
        }
    }
}
