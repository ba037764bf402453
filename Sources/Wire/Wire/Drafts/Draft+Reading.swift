extension Draft {
    /// Reads an object from a request's body.
    ///
    /// - Returns: nil if ``ObjectCodec`` would report an error or an issue, and for bodies that are merely unusual.
    public init?(_ body: [UInt8], _ mediaType: MediaType, as type: MessageType) {
        guard body.count <= Self.bytesMax, !type.isCustom, mediaType != .yaml else { return nil }
        self.init(type, body: body)
        do {
            try body.withCursor { cursor in
                if mediaType == .json { try read(json: cursor) } else { try read(enveloped: cursor) }
            }
        } catch { return nil }
    }

    /// Takes the fields of a message of a built-in kind.
    public init?(_ object: Message) {
        guard !object.type.isCustom else { return nil }
        self.init(object.type, body: [])
        fill(Self.root, with: object)
    }

    /// Returns a message for a field. Those with other JSON forms are recursive, and no kind that needs a draft has one.
    private mutating func addMessage(for field: TranscodePlan.Field) throws(Unusual) -> Index {
        guard plan.messages[Int(field.message)].form == .fields else { throw Unusual() }
        return add(.message(field.message))
    }

    @inline(__always)
    private static func isPlain(_ range: Range<Int>, _ bytes: ByteCursor) -> Bool {
        bytes.endOfClean(from: range.lowerBound, to: range.upperBound) == range.upperBound
    }

    private func description(of field: TranscodePlan.Field, in message: Index) throws(Unusual) -> Field {
        guard let found = type(of: message).flatMap({ Schema.type(at: $0).field(Int(field.number)) }) else {
            throw Unusual()
        }
        return found
    }

    // MARK: JSON

    private mutating func read(json cursor: ByteCursor) throws {
        var syntax: JSONSyntax = JSONSyntax(cursor)
        try object(&syntax, into: Self.root)
        try syntax.end()
    }

    private mutating func object(_ syntax: inout JSONSyntax, into message: Index) throws {
        guard try syntax.kind() == .object, let type = type(of: message) else { throw Unusual() }
        guard try syntax.enterObject() else { return }
        let names: JSONNames = Schema.type(at: type).jsonNames
        var seen: NameSet = NameSet()
        repeat {
            let quoted: Range<Int> = try syntax.key()
            let key: Range<Int> = quoted.lowerBound + 1..<quoted.upperBound - 1
            guard let index = names.find(syntax.cursor, key), seen.insert(index) else { throw Unusual() }
            try member(names.entries[index], key, &syntax, into: message)
        } while try syntax.nextMember()
    }

    private mutating func member(
        _ entry: JSONNames.Entry, _ key: Range<Int>, _ syntax: inout JSONSyntax, into message: Index
    ) throws {
        if entry.via != 0 { return try inlined(field(entry.via, in: message), key, &syntax, into: message) }
        guard entry.number != 0 else {
            guard message == Self.root, try syntax.kind() == .string else { throw Unusual() }
            let expected: String = syntax.cursor.equals(key, "kind") ? type.kind : type.clientAPIVersion
            guard syntax.text(try syntax.string()) == expected else { throw Unusual() }
            return
        }
        let field: TranscodePlan.Field = field(entry.number, in: message)
        switch try syntax.kind() {
        case .null: try syntax.literal("null")
        case .array where field.isList:
            guard try syntax.enterArray() else { return }
            repeat {
                link(try element(field, &syntax, of: message), as: entry.number, to: message)
            } while try syntax.nextElement()
        case .object where field.isMap:
            guard try syntax.enterObject() else { return }
            repeat {
                let key: Content = text(try syntax.key(), syntax)
                let node: Index = try element(field, &syntax, of: message)
                self[node].key = key
                try insert(node, as: entry.number, to: message)
            } while try syntax.nextMember()
        case _ where field.isList || field.isMap: throw Unusual()
        default: link(try element(field, &syntax, of: message), asValueOf: field, to: message)
        }
    }

    private mutating func inlined(
        _ via: TranscodePlan.Field, _ key: Range<Int>, _ syntax: inout JSONSyntax, into message: Index
    ) throws {
        let names: JSONNames = Schema.type(at: Int(via.message)).jsonNames
        guard let index = names.find(syntax.cursor, key) else { throw Unusual() }
        let there: Index = first(Int(via.number), of: message)
        let inner: Index = there != 0 ? there : try addMessage(for: via)
        try member(names.entries[index], key, &syntax, into: inner)
        if there == 0 { link(inner, asValueOf: via, to: message) }
    }

    private mutating func element(
        _ field: TranscodePlan.Field, _ syntax: inout JSONSyntax, of message: Index
    ) throws -> Index {
        switch (field.kind, try syntax.kind()) {
        case (.message, _):
            let inner: Index = try addMessage(for: field)
            try object(&syntax, into: inner)
            return inner
        case (.string, .string): return add(text(try syntax.string(), syntax))
        case (.bool, .bool): return add(.bool(try syntax.bool()))
        case (.items, _), (.raw, _), (_, .null): throw Unusual()
        default:
            switch try JSONReader.scalar(of: description(of: field, in: message), &syntax) {
            case .null: throw Unusual()
            case .int(let number): return add(.int(number))
            case let value: return add(hold(value))
            }
        }
    }

    private mutating func text(_ quoted: Range<Int>, _ syntax: JSONSyntax) -> Content {
        let range: Range<Int> = quoted.lowerBound + 1..<quoted.upperBound - 1
        return Self.isPlain(range, syntax.cursor) ? .text(Text(range)) : hold(.string(syntax.text(quoted)))
    }

    // MARK: Protobuf

    private mutating func read(enveloped cursor: ByteCursor) throws {
        let envelope: Envelope = try Envelope(cursor)
        guard envelope.kind == type.kind, envelope.apiVersion == type.clientAPIVersion else { throw Unusual() }
        try fields(cursor.subrange(envelope.raw), into: Self.root, depth: 0)
    }

    private mutating func fields(_ bytes: ByteCursor, into message: Index, depth: Int) throws {
        guard depth < InputLimits.depthMax / 2, let type = type(of: message) else { throw Unusual() }
        var cursor: ByteCursor = bytes
        var before: Int = 0
        while !cursor.isAtEnd {
            let tag: Tag = try cursor.tag()
            // Encoders write the fields in order, and only lists and maps more than once.
            guard let field = plan.field(tag.number, of: type),
                tag.number > before || tag.number == before && (field.isList || field.isMap)
            else { throw Unusual() }
            before = tag.number
            if field.isMap {
                try entry(field, cursor.subrange(try cursor.delimited(tag)), into: message, depth: depth)
            } else if field.isList {
                guard let node = try element(field, tag, &cursor, depth: depth) else { throw Unusual() }
                link(node, as: tag.number, to: message)
            } else if let node = try element(field, tag, &cursor, depth: depth) {
                link(node, asValueOf: field, to: message)
            }
        }
    }

    private mutating func entry(
        _ field: TranscodePlan.Field, _ bytes: ByteCursor, into message: Index, depth: Int
    ) throws {
        var cursor: ByteCursor = bytes
        guard try cursor.tag() == Tag(number: 1, wireType: WireType.lengthDelimited) else { throw Unusual() }
        let key: Content = try text(try cursor.delimited(), cursor)
        let tag: Tag = try cursor.tag()
        guard tag.number == 2, let node = try element(field, tag, &cursor, depth: depth), cursor.isAtEnd else {
            throw Unusual()
        }
        self[node].key = key
        try insert(node, as: Int(field.number), to: message)
    }

    /// Returns nil for a time that is not set.
    private mutating func element(
        _ field: TranscodePlan.Field, _ tag: Tag, _ cursor: inout ByteCursor, depth: Int
    ) throws -> Index? {
        switch field.kind {
        case .string: return add(try text(try cursor.delimited(tag), cursor))
        case .bool: return add(.bool(try cursor.varint(tag) != 0))
        case .int32: return add(.int(Int64(Int32(truncatingIfNeeded: try cursor.varint(tag)))))
        case .int64: return add(.int(Int64(bitPattern: try cursor.varint(tag))))
        case .bytes: return add(hold(.bytes(cursor.array(try cursor.delimited(tag)))))
        case .message:
            let inner: Index = try addMessage(for: field)
            try fields(cursor.subrange(try cursor.delimited(tag)), into: inner, depth: depth + 1)
            return inner
        case .quantity, .time, .microTime, .duration, .intOrString:
            let value: Value = try ProtobufDecoder.special(field.kind, cursor.subrange(try cursor.delimited(tag)))
            return value.unlessNull.map { add(hold($0)) }
        case .double, .raw, .items, .content: throw Unusual()
        }
    }

    private mutating func text(_ range: Range<Int>, _ bytes: ByteCursor) throws(Unusual) -> Content {
        if Self.isPlain(range, bytes) { return .text(Text(range)) }
        guard let text = bytes.string(range) else { throw Unusual() }
        return hold(.string(text))
    }
}
