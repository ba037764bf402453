extension Draft {
    /// Returns the object in its stored encoding; nil if it has a value that a decoder would change or reject.
    public func encoded() -> Message? {
        var writer: ByteWriter = ByteWriter(capacity: 2 * body.count + 1024)
        body.withCursor { encode(Self.root, $0, into: &writer) }
        guard !writer.hasIrregularValue, writer.count <= InputLimits.objectBytesMax else { return nil }
        return Message(writer.array(), EncodedPart(type.index, 0..<writer.count))
    }

    private func encode(_ message: Index, _ bytes: ByteCursor, into writer: inout ByteWriter) {
        var head: Index = self[message].first
        while head != 0 {
            let number: Int = Int(self[head].number)
            let field: TranscodePlan.Field = field(number, in: message)
            var node: Index = head
            while node != 0 {
                if field.isMap {
                    let start: Int = writer.beginField(number)
                    encode(text: self[node].key, as: 1, bytes, into: &writer)
                    encode(node, as: 2, field, of: message, bytes, into: &writer)
                    writer.endField(start)
                } else {
                    encode(node, as: number, field, of: message, bytes, into: &writer)
                }
                node = self[node].more
            }
            head = self[head].next
        }
    }

    @inline(__always)
    private func encode(
        _ node: Index, as number: Int, _ field: TranscodePlan.Field, of message: Index, _ bytes: ByteCursor,
        into writer: inout ByteWriter
    ) {
        switch (self[node].content, field.kind) {
        case (.message, _):
            let start: Int = writer.beginField(number)
            encode(node, bytes, into: &writer)
            writer.endField(start)
        case (let content, .string): encode(text: content, as: number, bytes, into: &writer)
        case (.bool(let bool), _): writer.appendField(number, varint: bool ? 1 : 0)
        default:
            guard let whole = type(of: message).flatMap({ Schema.type(at: $0).field(Int(field.number)) }) else {
                preconditionFailure("a draft has only fields of its schema")
            }
            ProtobufEncoder.encodeElement(value(of: node), whole, number, into: &writer)
        }
    }

    private func encode(text content: Content, as number: Int, _ bytes: ByteCursor, into writer: inout ByteWriter) {
        guard case .text(let text) = content else { return writer.appendField(number, self.text(content)) }
        writer.appendTag(number, WireType.lengthDelimited)
        writer.appendVarint(UInt64(text.range.count))
        writer.append(bytes, text.range)
    }
}
