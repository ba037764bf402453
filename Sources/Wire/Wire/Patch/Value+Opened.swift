import Encodings

/// Patches see an object as JSON. They open it one level at a time, so that what they do not reach stays as it is:
/// a free form that may contain messages, bytes and times. ``MembersReader`` makes a message of it again.
extension Value {
    /// The value as JSON has it, down to one level: a message becomes the map of its members.
    var opened: Value {
        switch self {
        case .message(let message) where message.type.form == .raw:
            Value(writing: { $0.append(raw: message.rawJSON) })
        case .message(let message): .map(message.members)
        case .bytes(let bytes): .string(Base64.encode(bytes))
        case .timestamp(let time): Value(text: time, micro: time.nanoseconds != 0)
        default: self
        }
    }

    /// The value as JSON has it, on all levels.
    var fullyOpened: Value {
        switch opened {
        case .list(let list): return .list(list.map(\.fullyOpened))
        case .map(let map): return .map(map.mapValues(\.fullyOpened))
        case let plain: return plain
        }
    }

    fileprivate init(text time: Timestamp, micro: Bool) {
        var writer = ByteWriter(capacity: 64)
        writer.append(time: time, micro: micro)
        self = .string(writer.text)
    }

    /// The free form of what `write` writes.
    init(writing write: (inout ByteWriter) -> Void) {
        var writer = ByteWriter(capacity: 64)
        write(&writer)
        do {
            self = try writer.withBytes { (json) throws(JSONError) in try Value(written: json) }
        } catch {
            self = .double(.infinity)  // Raw JSON has a number that no double holds. ``MembersReader`` refuses it.
        }
    }
}

extension Message {
    /// The members of its JSON object, without kind and apiVersion.
    var members: ValueMap {
        var entries: [ValueMap.Entry] = []
        entries.reserveCapacity(fieldNumbers.count + 2)
        addMembers(to: &entries)
        var members = content
        members.add(entries)
        return members
    }

    private func addMembers(to entries: inout [ValueMap.Entry]) {
        let (message, type) = (listed, type)
        for number in message.fieldNumbers.union(type.alwaysWritten) {
            guard let field = type.field(number), field.kind != .content else { continue }
            let value = message[number] ?? field.empty
            if field.isInline {
                value.asMessage?.addMembers(to: &entries)
            } else {
                entries.append(ValueMap.Entry(key: field.name, value: field.member(value)))
            }
        }
    }

    /// The content of a message that stands for any JSON.
    var rawJSON: [UInt8] { if case .bytes(let json)? = self[1] { json } else { [] } }
}

extension Field {
    /// Whether the JSON of a value follows from the value alone.
    private var hasPlainValues: Bool {
        switch kind {
        case .message: type?.form == .fields && !saysKind
        case .double, .microTime, .raw: false
        default: true
        }
    }

    func member(_ value: Value) -> Value {
        if hasPlainValues { return value }
        switch value {
        case .list(let list) where isList: return .list(list.map(element))
        case .map(let map) where isMap: return .map(map.mapValues(element))
        default: return element(value)
        }
    }

    private func element(_ value: Value) -> Value {
        if kind == .microTime, case .timestamp(let time) = value { return Value(text: time, micro: true) }
        // Raw JSON keeps its bytes, with the order of its keys, unless a patch reaches into it.
        if kind == .raw, let type, case .bytes = value {
            return .message(Message(type, [Message.Slot(number: 1, value: value)]))
        }
        return Value(writing: { JSONWriter.writeElement(value, self, into: &$0) })
    }
}
