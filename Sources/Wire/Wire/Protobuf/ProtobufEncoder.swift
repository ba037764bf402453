/// Writes a tree as protobuf: fields by number, maps by key, as Kubernetes writes them.
///
/// The tree must conform to its schema, which every decoder ensures. Traps if it does not, which is a programming
/// error.
enum ProtobufEncoder {
    static func encode(_ message: Message, into writer: inout ByteWriter) {
        if writer.addsEmptyFields { return encodeComplete(message, into: &writer) }
        if case .encoded(let bytes, let part) = message.storage {
            return bytes.withCursor { writer.append($0, part.range) }
        }
        let type = message.type
        for slot in message.slots {
            guard let field = type.field(slot.number) else {
                preconditionFailure("\(type.name) has no field \(slot.number)")
            }
            encode(slot.value, field, into: &writer)
        }
        if let parts = type.custom {
            StoredForm(version: type.version, schema: parts.fingerprint).write(to: &writer)
        }
    }

    static func encode(_ value: Value, _ field: Field, into writer: inout ByteWriter) {
        switch value {
        case .list(let list) where field.isList:
            for element in list { encodeElement(element, field, field.number, into: &writer) }
        case .map(let map) where field.isMap:
            for entry in map.entries {
                let start = writer.beginField(field.number)
                encode(entry.key, 1, into: &writer)
                encodeElement(entry.value, field, 2, into: &writer)
                writer.endField(start)
            }
        default: encodeElement(value, field, field.number, into: &writer)
        }
    }

    static func encodeElement(
        _ value: Value, _ field: Field, _ number: Int, into writer: inout ByteWriter
    ) {
        switch (field.kind, value) {
        case (.string, .string(let text)): encode(text, number, into: &writer)
        case (.bool, .bool(let bool)): writer.appendField(number, varint: bool ? 1 : 0)
        case (.int32, .int(let int)), (.int64, .int(let int)):
            if field.kind == .int32, Int32(exactly: int) == nil { writer.hasIrregularValue = true }
            writer.appendField(number, varint: UInt64(bitPattern: int))
        case (.double, .double(let double)): encode(double, number, into: &writer)
        case (.double, .int(let int)): encode(Double(int), number, into: &writer)
        case (.bytes, .bytes(let bytes)): writer.appendField(number, bytes)
        case (.message, .message(let message)):
            let start = writer.beginField(number)
            encode(message, into: &writer)
            if writer.count == start, !message.isEmpty { writer.hasIrregularValue = true }
            writer.endField(start)
        case (.content, .map):
            let start = writer.beginField(number)
            JSONWriter.write(value, into: &writer)
            let isDeep: Bool = writer.withBytes { bytes in
                bytes.withCursor { $0.subrange(start..<$0.end).nests(deeperThan: InputLimits.depthMax) }
            }
            if isDeep { writer.hasIrregularValue = true }
            writer.endField(start)
        default: encodeSpecial(value, field, number, into: &writer)
        }
    }

    private static func nanoseconds(_ text: String) -> Int64 {
        do {
            return try GoDuration(parsing: text).nanoseconds
        } catch {
            preconditionFailure("a tree holds a duration that is none: \(text)")
        }
    }

    @inline(__always)
    private static func encode(_ text: String, _ number: Int, into writer: inout ByteWriter) {
        guard let bytes = text.restoredBytes else { return writer.appendField(number, text) }
        writer.hasIrregularValue = true
        writer.appendField(number, bytes)
    }

    private static func encode(_ double: Double, _ number: Int, into writer: inout ByteWriter) {
        writer.appendField(number, fixed64: double.bitPattern)
    }

    /// The small messages that JSON writes as one value.
    private static func encodeSpecial(
        _ value: Value, _ field: Field, _ number: Int, into writer: inout ByteWriter
    ) {
        let start = writer.beginField(number)
        switch (field.kind, value) {
        case (.quantity, .string(let text)): writer.appendField(1, text)
        case (.raw, .bytes(let bytes)):
            if !bytes.isEmpty { writer.appendField(1, bytes) }
            if bytes.withCursor({ $0.nests(deeperThan: InputLimits.depthMax) }) { writer.hasIrregularValue = true }
        case (.time, .timestamp(let time)), (.microTime, .timestamp(let time)):
            writer.appendField(1, varint: UInt64(bitPattern: time.clamped.seconds))
            let nanoseconds = field.kind == .time ? 0 : time.nanoseconds
            if nanoseconds % 1000 != 0 { writer.hasIrregularValue = true }
            writer.appendField(2, varint: UInt64(nanoseconds))
        case (.time, .null), (.microTime, .null): writer.hasIrregularValue = true
        case (.duration, .string(let text)):
            writer.appendField(1, varint: UInt64(bitPattern: nanoseconds(text)))
        case (.intOrString, .int(let int)):
            if Int32(exactly: int) == nil { writer.hasIrregularValue = true }
            writer.appendField(1, varint: 0)
            writer.appendField(2, varint: UInt64(bitPattern: int))
            writer.appendField(3, "")
        case (.intOrString, .string(let text)):
            writer.appendField(1, varint: 1)
            writer.appendField(2, varint: 0)
            encode(text, 3, into: &writer)
        case (.items, .list(let list)):
            for case .string(let text) in list { encode(text, 1, into: &writer) }
        default: preconditionFailure("\(field.name) does not hold what its schema says")
        }
        writer.endField(start)
    }
}
