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
    init(written json: RawSpan) throws(JSONError) {
        self = try json.withCursor { (cursor) throws(JSONError) in
            var reader = FreeJSONReader(JSONSyntax(cursor, depthMax: 8 * InputLimits.depthMax))
            return try reader.document()
        }
    }

    /// Decodes the members of a custom object from its stored bytes.
    init(content json: ByteCursor) throws(JSONError) {
        var reader = FreeJSONReader(JSONSyntax(json, depthMax: 8 * InputLimits.depthMax))
        self = try reader.document()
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

    private mutating func value() throws(JSONError) -> Value {
        switch try syntax.kind() {
        case .object: return .map(try map())
        case .array: return .list(try list())
        case .string: return .string(syntax.text(try syntax.string()))
        case .number: return try number()
        case .bool: return .bool(try syntax.bool())
        case .null:
            try syntax.literal("null")
            return .null
        }
    }

    private mutating func map() throws(JSONError) -> ValueMap {
        var map = ValueMap()
        guard try syntax.enterObject() else { return map }
        var keys: [Range<Int>] = []
        var entries: [ValueMap.Entry] = []
        repeat {
            let key = try syntax.key()
            steps.append(.key(key))
            entries.append(ValueMap.Entry(key: syntax.text(key), value: try value()))
            steps.removeLast()
            keys.append(key)
        } while try syntax.nextMember()
        for index in map.add(entries) where repeated.count < InputLimits.issuesMax {
            repeated.append(path(.key(keys[index])))
        }
        return map
    }

    private mutating func list() throws(JSONError) -> [Value] {
        var list: [Value] = []
        guard try syntax.enterArray() else { return list }
        repeat {
            steps.append(.index(list.count))
            list.append(try value())
            steps.removeLast()
        } while try syntax.nextElement()
        return list
    }

    private mutating func number() throws(JSONError) -> Value {
        let place = try syntax.number()
        if let int = syntax.cursor.int(place) { return .int(int) }
        let text = syntax.cursor.repairedString(place)
        guard let double = Double(text), double.isFinite else {
            throw .mismatch(
                "json: cannot unmarshal number \(text) into Go value of type float64",
                offset: place.lowerBound)
        }
        return .double(double)
    }

    private func path(_ last: Step) -> String {
        var path = ""
        guard Budget.spend() else { return path }
        defer { _ = Budget.spend(bytes: 8 * path.utf8.count) }
        for step in steps + [last] {
            switch step {
            case .index(let index): path += "[\(index)]"
            case .key(let key): path += path.isEmpty ? syntax.text(key) : ".\(syntax.text(key))"
            }
        }
        return path
    }
}
