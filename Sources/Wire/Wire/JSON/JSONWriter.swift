/// Writes a tree as JSON, like kube-apiserver: kind and apiVersion first, then fields in the schema's order. A
/// field's ``Presence`` determines how it is written if empty.
public enum JSONWriter {
    /// Writes an object with its kind and apiVersion, if its type is a kind.
    ///
    /// - Parameter apiVersion: The apiVersion to write, if not ``MessageType/clientAPIVersion``.
    public static func write(
        object: Message, apiVersion: String? = nil, into writer: inout ByteWriter
    ) {
        guard object.type.isKind else { return write(object, into: &writer) }
        if case .encoded(let bytes, let part) = object.storage, writer.addsKinds,
            apiVersion == nil || apiVersion == object.type.clientAPIVersion
        {
            return write(bytes, part, object.type, withKind: true, into: &writer)
        }
        if object.type.isCustom {
            writer.beginCustomObject(object.type, apiVersion: apiVersion)
        } else {
            writer.append("{\"kind\":")
            writer.appendJSON(object.type.kind)
            writer.append(",\"apiVersion\":")
            writer.appendJSON(apiVersion ?? object.type.clientAPIVersion)
        }
        var isFirst = false
        fields(of: object, isFirst: &isFirst, into: &writer)
        writer.append(UInt8(ascii: "}"))
    }

    /// Writes a message that is still encoded, without a list of its fields.
    private static func write(
        _ bytes: [UInt8], _ part: EncodedPart, _ type: MessageType, withKind: Bool, into writer: inout ByteWriter
    ) {
        var transcoder = Transcoder()
        do throws(ProtobufError) {
            try unsafe transcoder.transcode(
                protobuf: bytes.span.bytes.extracting(part.range), as: type, withKind: withKind, into: &writer)
        } catch { preconditionFailure("canonical bytes are damaged: \(error)") }
    }

    /// Writes free-form JSON: a tree without messages, whose maps are sorted by key.
    public static func write(_ value: Value, into writer: inout ByteWriter) {
        switch value {
        case .null: writer.append("null")
        case .bool(let bool): writer.append(json: bool)
        case .int(let int): writer.append(decimal: int)
        case .double(let double): writer.append(json: double)
        case .string(let text): writer.appendJSON(text)
        case .bytes(let bytes): writer.append(base64: bytes)
        case .timestamp(let time): writer.append(json: time, micro: time.nanoseconds != 0)
        case .message(let message): write(message, into: &writer)
        case .list(let list):
            writer.appendList(list) { writer, element in write(element, into: &writer) }
        case .map(let map):
            if let stored = map.stored { return stored.write(to: &writer) }
            writer.appendMap(map) { writer, element in write(element, into: &writer) }
        }
    }

    /// Writes a nested message, without its kind.
    private static func write(_ message: Message, into writer: inout ByteWriter) {
        switch message.type.form {
        case .oneOrMany, .oneOrStrings:
            let number = message[2] == nil ? 1 : 2
            writeOne(message, number, else: .null, into: &writer)
        case .oneOrBool:
            let number = message[2] == nil ? 1 : 2
            writeOne(message, number, else: .bool(false), into: &writer)
        default:
            if case .encoded(let bytes, let part) = message.storage, writer.addsKinds {
                return write(bytes, part, message.type, withKind: false, into: &writer)
            }
            var isFirst = true
            writer.append(UInt8(ascii: "{"))
            fields(of: message, isFirst: &isFirst, into: &writer)
            writer.append(UInt8(ascii: "}"))
        }
    }

    private static func writeOne(
        _ message: Message, _ number: Int, else empty: Value, into writer: inout ByteWriter
    ) {
        guard let value = message[number], let field = message.type.field(number) else {
            return write(empty, into: &writer)
        }
        write(value, field, into: &writer)
    }

    private static func fields(
        of message: Message, isFirst: inout Bool, into writer: inout ByteWriter
    ) {
        let message = message.listed
        let type: MessageType = message.type
        let written: FieldNumbers = message.fieldNumbers.union(type.alwaysWritten)
        for number in type.numbersInJSONOrder where written.contains(Int(number)) {
            guard let field = type.field(Int(number)) else { continue }
            let value = message[field.number]
            if field.kind == .content {
                guard case .map(let members)? = value else { continue }
                for member in members.entries {
                    if !isFirst { writer.append(UInt8(ascii: ",")) }
                    isFirst = false
                    writer.appendJSON(member.key)
                    writer.append(UInt8(ascii: ":"))
                    write(member.value, into: &writer)
                }
            } else if field.isInline, let type = field.type {
                var inner = Message(type)
                if case .message(let there)? = value { inner = there }
                fields(of: inner, isFirst: &isFirst, into: &writer)
            } else if value != nil || field.isAlwaysWritten {
                if !isFirst { writer.append(UInt8(ascii: ",")) }
                isFirst = false
                writer.append(field.keyBytes)
                write(value ?? field.empty, field, into: &writer)
            }
        }
    }

    /// Writes the value of a field.
    static func write(_ value: Value, _ field: Field, into writer: inout ByteWriter) {
        switch value {
        case .list(let list) where field.isList:
            writer.appendList(list) { writer, element in
                writeElement(element, field, into: &writer)
            }
        case .map(let map) where field.isMap:
            writer.appendMap(map) { writer, element in
                writeElement(element, field, into: &writer)
            }
        default: writeElement(value, field, into: &writer)
        }
    }

    /// Writes a value in the list or map of a field, or that of a field that is neither.
    static func writeElement(
        _ value: Value, _ field: Field, into writer: inout ByteWriter
    ) {
        switch (field.kind, value) {
        case (.raw, .bytes(let bytes)): writer.append(raw: bytes)
        case (.time, .timestamp(let time)): writer.append(json: time, micro: false)
        case (.microTime, .timestamp(let time)): writer.append(json: time, micro: true)
        case (.message, .message(let object)) where field.saysKind && writer.addsKinds:
            write(object: object, into: &writer)
        default: write(value, into: &writer)
        }
    }
}

extension Field {
    /// The value of an absent field that is always written.
    var empty: Value {
        if isObjects { return .list([]) }
        if isList || isMap || isNullWhereAbsent { return .null }
        switch kind {
        case .bytes, .raw, .time, .microTime, .items: return .null
        case .duration: return .string("0s")
        default: return zero
        }
    }
}

extension ByteWriter {
    /// Writes `{"apiVersion":"example.com/v1","kind":"Widget"`, in this order, as Kubernetes does.
    mutating func beginCustomObject(_ type: MessageType, apiVersion: String? = nil) {
        append("{\"apiVersion\":")
        appendJSON(apiVersion ?? type.apiVersion)
        append(",\"kind\":")
        appendJSON(type.kind)
    }

    mutating func append(json bool: Bool) {
        if bool { append("true") } else { append("false") }
    }

    mutating func append(json time: Timestamp, micro: Bool) {
        append(UInt8(ascii: "\""))
        append(time: time, micro: micro)
        append(UInt8(ascii: "\""))
    }

    mutating func append(base64 bytes: [UInt8]) {
        bytes.withCursor { appendBase64($0, 0..<$0.end) }
    }

    /// Writes raw JSON, escaped as Go does in strings. Decodes an object in protobuf.
    mutating func append(raw bytes: [UInt8]) {
        bytes.withCursor { appendRaw($0, 0..<$0.end) }
    }

    mutating func appendRaw(_ cursor: ByteCursor, _ range: Range<Int>) {
        if range.isEmpty { return append("null") }
        if Envelope.isMagic(cursor.subrange(range)) { return appendEnveloped(cursor.array(range)) }
        var index = range.lowerBound
        while true {
            let end = cursor.endWithoutHTML(from: index, to: range.upperBound)
            append(cursor, index..<end)
            guard end < range.upperBound else { return }
            let byte = cursor[end]
            append("\\u00")
            append(JSONEscapes.hex(byte >> 4))
            append(JSONEscapes.hex(byte & 0xf))
            index = end + 1
        }
    }

    /// Writes an object in a raw field, as in watch events. Writes null if it is damaged or nested in another such
    /// object, as the nesting could be unlimited.
    private mutating func appendEnveloped(_ bytes: [UInt8]) {
        guard !isWithinEnvelope else { return append("null") }
        isWithinEnvelope = true
        defer { isWithinEnvelope = false }
        do {
            let envelope = try Envelope(bytes)
            guard let type = Schema.kind(envelope.apiVersion, envelope.kind) else {
                return append("null")
            }
            let object = try ProtobufDecoder.decode(Array(bytes[envelope.raw]), as: type)
            JSONWriter.write(object: object, apiVersion: envelope.apiVersion, into: &self)
        } catch {
            append("null")
        }
    }

    mutating func appendList(_ list: [Value], _ body: (inout ByteWriter, Value) -> Void) {
        var separator = UInt8(ascii: "[")
        for element in list {
            append(separator)
            body(&self, element)
            separator = UInt8(ascii: ",")
        }
        if list.isEmpty { append(separator) }
        append(UInt8(ascii: "]"))
    }

    mutating func appendMap(_ map: ValueMap, _ body: (inout ByteWriter, Value) -> Void) {
        var separator = UInt8(ascii: "{")
        for entry in map.entries {
            append(separator)
            appendJSON(entry.key)
            append(UInt8(ascii: ":"))
            body(&self, entry.value)
            separator = UInt8(ascii: ",")
        }
        if map.isEmpty { append(separator) }
        append(UInt8(ascii: "}"))
    }
}
