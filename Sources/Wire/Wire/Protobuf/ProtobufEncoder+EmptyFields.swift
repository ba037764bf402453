/// What kube-apiserver writes into etcd: Go's encoder omits pointers, lists and maps that are empty, and nothing else.
extension ProtobufEncoder {
    static func encodeComplete(_ message: Message, into writer: inout ByteWriter) {
        var slots = message.slots[...]
        for field in message.type.fieldsByNumber {
            if slots.first?.number == field.number {
                encode(slots.removeFirst().value, field, into: &writer)
            } else if field.presence != .optional, !field.isList, !field.isMap {
                encodeEmpty(field, into: &writer)
            }
        }
    }

    private static func encodeEmpty(_ field: Field, into writer: inout ByteWriter) {
        switch field.kind {
        case .bool, .int32, .int64: writer.appendField(field.number, varint: 0)
        case .double: writer.appendField(field.number, fixed64: 0)
        case .string: writer.appendField(field.number, "")
        case .bytes, .items, .content: break
        case .message:
            guard let type = field.type else { preconditionFailure("a message has a type") }
            let start = writer.beginField(field.number)
            encodeComplete(Message(type), into: &writer)
            writer.endField(start)
        case .time, .microTime, .raw:
            let start = writer.beginField(field.number)
            writer.endField(start)
        case .duration:
            let start = writer.beginField(field.number)
            writer.appendField(1, varint: 0)
            writer.endField(start)
        case .quantity, .intOrString: encode(field.zero, field, into: &writer)
        }
    }
}

extension ObjectCodec {
    /// Writes a built-in object as kube-apiserver stores it in etcd: in an envelope, with the fields that Go's structures
    /// always have.
    ///
    /// - Parameter apiVersion: The version that the envelope names; nil for the object's own.
    public static func encodeForEtcd(_ object: Message, apiVersion: String? = nil) -> [UInt8] {
        var writer = ByteWriter()
        writer.addsEmptyFields = true
        encode(object, .protobuf, apiVersion: apiVersion, into: &writer)
        return writer.array()
    }
}
