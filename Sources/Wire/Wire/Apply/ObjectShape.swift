extension Message {
    /// Everything that ``ManagedFields/init(creationOf:by:at:ignoring:)`` reads of an object of a built-in kind: its type,
    /// the fields that are set, the keys of maps and the identities of list items. Cheaper than that result.
    public var shape: [UInt8] {
        precondition(!type.isCustom, "the fields of a custom object depend on its schema")
        var shape: ObjectShape = ObjectShape()
        shape.add(number: type.index)
        shape.add(self)
        return shape.writer.array()
    }
}

/// Has the cases of ``NewFields``. No encoding of a part is the beginning of another one.
private struct ObjectShape: ~Copyable {
    var writer: ByteWriter = ByteWriter(capacity: 1000)

    mutating func add(number: Int) { writer.append(UInt64(number), count: 4) }

    mutating func add(_ message: Message) {
        let type: MessageType = message.type
        let numbers: FieldNumbers = message.fieldNumbers
        writer.append(numbers.bits, count: 8)
        for number in numbers {
            guard let field = type.field(number) else { continue }
            if field.isScalar {
                guard field.kind == .quantity || field.kind == .duration else { continue }
                add(number: message[number] == field.valueIfAbsent ? 0 : 1)
            } else if field.isInline, let inner = field.type {
                add(message[number]?.asMessage ?? Message(inner))
            } else {
                let schema: MergeSchema = field.mergeSchema
                if case .whole = schema { continue }
                add(message[number] ?? .null, schema)
            }
        }
    }

    private mutating func add(_ value: Value, _ schema: MergeSchema) {
        switch (schema, value) {
        case (.whole, _): break
        case (.message, .message(let message)):
            writer.append(UInt8(ascii: "m"))
            add(message)
        case (.map(let members), .map(let map)):
            writer.append(UInt8(ascii: "{"))
            add(number: map.count)
            for entry in map.entries {
                add(text: entry.key)
                add(entry.value, members.schema(of: entry.key))
            }
        case (.list(let keys, let element), .list(let list)) where !keys.isEmpty:
            writer.append(UInt8(ascii: "["))
            add(number: list.count)
            for item in list {
                for key in keys { add(whole: item.member(key) ?? .null) }
                add(item, element.schema)
            }
        default: add(whole: value)
        }
    }

    private mutating func add(whole value: Value) {
        if case .string(let text) = value {
            writer.append(UInt8(ascii: "s"))
            return add(text: text)
        }
        let json: [UInt8] = value.json
        writer.append(UInt8(ascii: "j"))
        add(number: json.count)
        writer.append(json)
    }

    private mutating func add(text: String) {
        add(number: text.utf8.count)
        writer.append(text)
    }
}
