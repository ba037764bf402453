/// Reads a message's bytes into a tree, by the schema.
///
/// Unknown fields are skipped, repeated numbers may be packed or unpacked, and a message that occurs twice is merged,
/// as protobuf specifies. Never traps, whatever the bytes.
struct ProtobufDecoder {
    private var returnsLeft = InputLimits.returnsMax
    /// Fields of this type are skipped.
    private let omitted: MessageType?
    /// All bytes, if messages in ``CanonicalForm`` may keep them.
    private let kept: [UInt8]?
    private var depthMax: Int = InputLimits.storedDepthMax
    /// Whether the object's own fields stay encoded if they are in ``CanonicalForm``.
    private var copiesParts: Bool = false
    /// The path of the first string that is not UTF-8.
    private var replaced: [String]?

    private init(omitting omitted: MessageType? = nil, keeping kept: [UInt8]? = nil) {
        (self.omitted, self.kept) = (omitted, kept)
    }

    static func decode(_ bytes: RawSpan, as type: MessageType, omitting omitted: MessageType? = nil)
        throws(ProtobufError) -> Message
    {
        try decode(bytes, 0..<bytes.byteCount, as: type, omitting: omitted).message
    }

    /// Reads the message in a part of `bytes`. Offsets in errors count from the beginning of `bytes`.
    ///
    /// - Returns: Also ``DecodedObject/replacedField``.
    static func decode(
        _ bytes: RawSpan, _ part: Range<Int>, as type: MessageType, omitting omitted: MessageType? = nil,
        depthMax: Int = InputLimits.storedDepthMax, copiesParts: Bool = false
    ) throws(ProtobufError) -> (message: Message, replacedField: String?) {
        guard part.count <= InputLimits.storedBytesMax else {
            throw ProtobufError(.tooBig, at: InputLimits.storedBytesMax)
        }
        return try bytes.withCursor { (cursor) throws(ProtobufError) in
            var message = MessageBuilder(type)
            var decoder = ProtobufDecoder(omitting: omitted)
            decoder.depthMax = depthMax
            decoder.copiesParts = copiesParts
            try decoder.decode(cursor.subrange(part), into: &message, depth: 0)
            return (message.message, decoder.replaced?.joined(separator: "."))
        }
    }

    /// Reads a message that keeps `bytes`, if they are in ``CanonicalForm``.
    static func decode(_ bytes: [UInt8], as type: MessageType) throws(ProtobufError) -> Message {
        if bytes.count <= InputLimits.storedBytesMax, bytes.withCursor({ CanonicalForm.has($0, type) }) {
            return Message(bytes, EncodedPart(type.index, 0..<bytes.count))
        }
        guard type.isCustom, bytes.count <= InputLimits.storedBytesMax else {
            return try bytes.withRawSpan { (span) throws(ProtobufError) in try decode(span, as: type) }
        }
        return try bytes.withCursor { (cursor) throws(ProtobufError) in
            var message = MessageBuilder(type)
            var decoder = ProtobufDecoder(keeping: bytes)
            try decoder.decode(cursor, into: &message, depth: 0)
            return message.message
        }
    }

    private mutating func decode(_ bytes: ByteCursor, into message: inout MessageBuilder, depth: Int)
        throws(ProtobufError)
    {
        guard depth < depthMax else { throw ProtobufError(.tooDeep, at: bytes.position) }
        var cursor = bytes
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            guard let field = message.type.field(tag.number), omitted == nil || field.type !== omitted
            else {
                try cursor.skip(tag)
                continue
            }
            let wasIntact: Bool = replaced == nil
            do {
                try decode(field, tag, &cursor, into: &message, depth: depth)
            } catch {
                throw error.within(field)
            }
            if wasIntact { replaced?.insert(field.name, at: 0) }
        }
    }

    private mutating func decode(
        _ field: Field, _ tag: Tag, _ cursor: inout ByteCursor, into message: inout MessageBuilder,
        depth: Int
    ) throws(ProtobufError) {
        if field.isMap {
            return try decodeMap(field, tag, &cursor, into: &message, depth: depth)
        }
        if field.isList {
            return try decodeList(field, tag, &cursor, into: &message, depth: depth)
        }
        // Go writes every string, and most are empty.
        if field.kind == .string, cursor.next == 0, tag.wireType == WireType.lengthDelimited,
            field.presence != .optional, !message.contains(field.number)
        {
            cursor.position += 1
            return
        }
        if field.kind == .message, let there = try leave(field, &message, at: cursor) {
            return try merge(field, there, tag, &cursor, into: &message, depth: depth)
        }
        let value = try element(field, tag, &cursor, depth: depth)
        if case .null = value {
            _ = message.removeValue(field.number)
        } else {
            message.set(field, value)
        }
    }

    /// Removes the current value of a field, to append to it.
    private mutating func leave(_ field: Field, _ message: inout MessageBuilder, at cursor: ByteCursor)
        throws(ProtobufError) -> Value?
    {
        guard let there = message.removeValue(field.number) else { return nil }
        guard returnsLeft > 0 else { throw ProtobufError(.tooManyReturns, at: cursor.position) }
        returnsLeft -= 1
        return there
    }

    /// Reads consecutive occurrences of a list and appends them to its elements.
    private mutating func decodeList(
        _ field: Field, _ first: Tag, _ cursor: inout ByteCursor, into message: inout MessageBuilder,
        depth: Int
    ) throws(ProtobufError) {
        var list: [Value] = []
        if case .list(let there)? = try leave(field, &message, at: cursor) { list = there }
        var tag = first
        while true {
            if tag.wireType == WireType.lengthDelimited, field.kind.isNumber {
                var packed = cursor.subrange(try cursor.delimited())
                while !packed.isAtEnd { list.append(try number(field, &packed)) }
            } else {
                let value = try element(field, tag, &cursor, depth: depth)
                if case .null = value { list.append(field.zero) } else { list.append(value) }
            }
            let place = cursor.position
            guard !cursor.isAtEnd, case let next = try cursor.tag(), next.number == first.number
            else {
                cursor.position = place
                break
            }
            tag = next
        }
        message.set(field, .list(list))
    }

    /// Reads consecutive entries of a map and adds them to its entries.
    private mutating func decodeMap(
        _ field: Field, _ first: Tag, _ cursor: inout ByteCursor, into message: inout MessageBuilder,
        depth: Int
    ) throws(ProtobufError) {
        var map = ValueMap()
        if case .map(let there)? = try leave(field, &message, at: cursor) { map = there }
        var entries: [ValueMap.Entry] = []
        var tag = first
        while true {
            let range = try cursor.delimited(tag)
            entries.append(try entry(field, cursor.subrange(range), depth: depth + 1))
            let place = cursor.position
            guard !cursor.isAtEnd, case let next = try cursor.tag(), next.number == first.number
            else {
                cursor.position = place
                break
            }
            tag = next
        }
        map.add(entries)
        message.set(field, .map(map))
    }

    private mutating func entry(_ field: Field, _ bytes: ByteCursor, depth: Int)
        throws(ProtobufError) -> ValueMap.Entry
    {
        var cursor = bytes
        var key = ""
        var value: Value?
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            switch tag.number {
            case 1: key = try text(tag, &cursor)
            case 2: value = try element(field, tag, &cursor, depth: depth)
            default: try cursor.skip(tag)
            }
        }
        if case .null? = value { value = nil }
        return ValueMap.Entry(key: key, value: value ?? field.zero)
    }

    /// Merges this occurrence into an existing message.
    private mutating func merge(
        _ field: Field, _ there: Value, _ tag: Tag, _ cursor: inout ByteCursor,
        into message: inout MessageBuilder, depth: Int
    ) throws(ProtobufError) {
        let part = cursor.subrange(try cursor.delimited(tag))
        guard var inner = there.asMessage.map({ MessageBuilder($0) }) else { return }
        try decode(part, into: &inner, depth: depth + 1)
        message.set(field, .message(inner.message))
    }
}

/// One value: an element of a list, a value of a map, or a field that is neither.
extension ProtobufDecoder {
    /// `.null` represents a time that is not set.
    private mutating func element(
        _ field: Field, _ tag: Tag, _ cursor: inout ByteCursor, depth: Int
    ) throws(ProtobufError) -> Value {
        switch field.kind {
        case .bool, .int32, .int64:
            guard tag.wireType == WireType.varint else {
                throw ProtobufError(.wrongWireType(tag.wireType), at: cursor.position)
            }
            return try number(field, &cursor)
        case .double: return .double(Double(bitPattern: try cursor.fixed64(tag)))
        case .string: return .string(try text(tag, &cursor))
        case .bytes: return .bytes(cursor.array(try cursor.delimited(tag)))
        case .message:
            guard let type = field.type else { preconditionFailure("a message has a type") }
            let range = try cursor.delimited(tag)
            if let kept, CanonicalForm.has(cursor.subrange(range), type) {
                return .message(Message(kept, EncodedPart(type.index, range)))
            }
            if depth == 0, copiesParts, CanonicalForm.has(cursor.subrange(range), type, depth: 1) {
                return .message(Message(cursor.array(range), EncodedPart(type.index, 0..<range.count)))
            }
            var message = MessageBuilder(type)
            try decode(cursor.subrange(range), into: &message, depth: depth + 1)
            return .message(message.message)
        case .content: return try content(cursor.subrange(try cursor.delimited(tag)))
        case .intOrString, .items:
            let part: ByteCursor = cursor.subrange(try cursor.delimited(tag))
            try checkTexts(in: part)
            return try Self.special(field.kind, part)
        case .quantity, .time, .microTime, .duration, .raw:
            return try Self.special(field.kind, cursor.subrange(try cursor.delimited(tag)), depthMax: depthMax)
        }
    }

    private mutating func text(_ tag: Tag, _ cursor: inout ByteCursor) throws(ProtobufError) -> String {
        let range: Range<Int> = try cursor.delimited(tag)
        return checkText(range, of: cursor) ? cursor.repairedString(range) : cursor.string(range)
    }

    /// Returns whether a string is UTF-8, and notes if it is not.
    private mutating func checkText(_ range: Range<Int>, of bytes: ByteCursor) -> Bool {
        if bytes.isPlainText(range) { return true }
        replaced = replaced ?? []
        return false
    }

    /// Checks a message that has only strings and numbers.
    private mutating func checkTexts(in bytes: ByteCursor) throws(ProtobufError) {
        var cursor = bytes
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            guard tag.wireType == WireType.lengthDelimited else {
                try cursor.skip(tag)
                continue
            }
            _ = checkText(try cursor.delimited(), of: bytes)
        }
    }

    private func content(_ json: ByteCursor) throws(ProtobufError) -> Value {
        do {
            if let kept { return try Value(content: json, keeping: kept) }
            return try Value(content: json)
        } catch {
            throw ProtobufError(.invalidJSON, at: error.offset)
        }
    }

    private func number(_ field: Field, _ cursor: inout ByteCursor) throws(ProtobufError)
        -> Value
    {
        switch field.kind {
        case .bool: .bool(try cursor.varint() != 0)
        case .int32: .int(Int64(Int32(truncatingIfNeeded: try cursor.varint())))
        case .double: .double(Double(bitPattern: try cursor.fixed64()))
        default: .int(Int64(bitPattern: try cursor.varint()))
        }
    }

    static func special(_ kind: FieldKind, _ bytes: ByteCursor, depthMax: Int = InputLimits.depthMax)
        throws(ProtobufError)
        -> Value
    {
        if kind == .items { return .list(try items(bytes)) }
        let fields = try SpecialFields(bytes, kind)
        switch kind {
        case .quantity:
            guard let range = fields.bytes, !range.isEmpty else { return .string("0") }
            return .string(try quantity(bytes, range))
        case .time, .microTime:
            if bytes.isAtEnd { return .null }
            let nanoseconds = kind == .time ? 0 : fields.second / 1000 * 1000
            guard 0..<1_000_000_000 ~= nanoseconds else { throw ProtobufError(.invalidTime, at: bytes.position) }
            return .timestamp(Timestamp(seconds: fields.first, nanoseconds: Int32(nanoseconds)).clamped)
        case .duration: return .string(GoDuration(nanoseconds: fields.first).text)
        case .intOrString: return try intOrString(fields, bytes)
        case .raw:
            guard let range = fields.bytes else { return .bytes([]) }
            guard JSONSyntax.isRaw(bytes.subrange(range), depthMax: depthMax) else {
                let isDeep: Bool = bytes.subrange(range).nests(deeperThan: depthMax)
                throw ProtobufError(isDeep ? .tooDeep : .invalidJSON, at: range.lowerBound)
            }
            return .bytes(bytes.array(range))
        default: preconditionFailure("\(kind) has a form of its own")
        }
    }

    private static func items(_ bytes: ByteCursor) throws(ProtobufError) -> [Value] {
        var cursor = bytes
        var list: [Value] = []
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            if tag.number == 1 {
                list.append(.string(try cursor.text(tag)))
            } else {
                try cursor.skip(tag)
            }
        }
        return list
    }

    private static func quantity(_ bytes: ByteCursor, _ range: Range<Int>) throws(ProtobufError)
        -> String
    {
        do {
            return try unsafe Quantity(utf8: bytes.buffer(range)).text
        } catch {
            throw ProtobufError(.invalidQuantity, at: range.lowerBound)
        }
    }

    private static func intOrString(_ fields: SpecialFields, _ bytes: ByteCursor)
        throws(ProtobufError) -> Value
    {
        switch fields.first {
        case 0: .int(Int64(Int32(truncatingIfNeeded: fields.second)))
        case 1: .string(bytes.string(fields.bytes ?? bytes.end..<bytes.end))
        default: throw ProtobufError(.invalidIntOrString, at: bytes.position)
        }
    }
}

extension FieldKind {
    var isNumber: Bool { self == .bool || self == .int32 || self == .int64 || self == .double }
}

extension Field {
    /// The default value of an element of a list or map.
    var zero: Value {
        switch kind {
        case .string, .duration: .string("")
        case .bool: .bool(false)
        case .int32, .int64, .intOrString: .int(0)
        case .double: .double(0)
        case .bytes, .raw: .bytes([])
        case .message: type.map { .message(Message($0)) } ?? .null
        case .quantity: .string("0")
        case .time, .microTime: .null
        case .items: .list([])
        case .content: .map(ValueMap())
        }
    }
}
