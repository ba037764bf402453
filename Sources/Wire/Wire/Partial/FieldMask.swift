/// ``FieldNames`` for one type of message, by the numbers of its fields.
struct FieldMask {
    enum Part {
        case omitted
        case whole
        case partial(FieldMask)
    }

    /// Indexed by a field's number.
    private let parts: [Part]

    /// Names that the type lacks have no effect, since a list may show objects that are older or newer.
    init(_ names: FieldNames, of type: MessageType) {
        var parts = [Part](repeating: .omitted, count: (type.fieldsByNumber.last?.number ?? 0) + 1)
        for (name, inner) in names.children {
            guard let field = type.field(name) else { continue }
            // The values of maps, quantities and times are small, and are not divided.
            if let message = field.type, field.kind == .message, !field.isMap, !inner.children.isEmpty {
                parts[field.number] = .partial(FieldMask(inner, of: message))
            } else {
                parts[field.number] = .whole
            }
        }
        self.parts = parts
    }

    subscript(number: Int) -> Part { number < parts.count ? parts[number] : .omitted }
}

extension ByteWriter {
    /// Copies the fields of a message that a mask has.
    ///
    /// - Throws: ``ProtobufError`` if the bytes are damaged.
    mutating func append(_ message: ByteCursor, _ mask: FieldMask) throws(ProtobufError) {
        var cursor = message
        while !cursor.isAtEnd {
            let start = cursor.position
            let tag = try cursor.tag()
            switch mask[tag.number] {
            case .omitted: try cursor.skip(tag)
            case .whole:
                try cursor.skip(tag)
                append(message, start..<cursor.position)
            case .partial(let inner):
                let range = try cursor.delimited(tag)
                let field = beginField(tag.number)
                try append(message.subrange(range), inner)
                endField(field)
            }
        }
    }
}
