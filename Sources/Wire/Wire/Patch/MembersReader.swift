/// Makes a message of the members of an opened one, as ``JSONReader`` would of their JSON.
///
/// Its functions return nil for whatever that reader may have to report, and the caller then asks it.
struct MembersReader {
    /// Whether the members were parsed from a body, and the result must be what its text would give. The order of keys in
    /// raw JSON and the notation of a fraction are then unknown.
    var isParsed = false

    /// - Parameter depth: The number of maps and lists around the members.
    func message(_ members: ValueMap, as type: MessageType, depth: Int = 0) -> Message? {
        guard depth < InputLimits.depthMax / 2 else { return nil }
        var message = MessageBuilder(type)
        var content: [ValueMap.Entry] = []
        for entry in members.entries {
            if let (via, field) = type.path(to: entry.key) {
                guard let value = value(entry.value, of: field, depth + 1) else { return nil }
                if let outer = via.first, let innerType = outer.type {
                    var inner = message.removeValue(outer.number)?.asMessage ?? Message(innerType)
                    inner.setValue(via.dropFirst(), field, value.isNull ? nil : value)
                    message.set(outer, .message(inner))
                } else if !value.isNull {
                    message.set(field, value)
                }
            } else if type.isKind, entry.key == "kind" || entry.key == "apiVersion" {
                guard case .string = entry.value else { return nil }
            } else {
                guard type.isCustom, isUnchangedByJSON(entry.value, depth + 1) else { return nil }
                content.append(entry)
            }
        }
        if type.isCustom { message.set(CustomLayout.content, .map(ValueMap(sorted: content))) }
        return message.message
    }

    private func value(_ value: Value, of field: Field, _ depth: Int) -> Value? {
        switch value {
        case .null: return value
        case .string where field.kind == .string: return field.isList || field.isMap ? nil : value
        case .list(var list) where field.isList:
            for index in list.indices {
                guard let element = element(list[index], of: field, depth + 1) else { return nil }
                list[index] = element
            }
            return .list(list)
        case .map(var map) where field.isMap:
            let count = map.count
            map.updateEach { _, value in
                guard let element = element(value, of: field, depth + 1) else { return false }
                value = element
                return true
            }
            return map.count == count ? .map(map) : nil
        default: return field.isList || field.isMap ? nil : element(value, of: field, depth)
        }
    }

    private func element(_ value: Value, of field: Field, _ depth: Int) -> Value? {
        switch (field.kind, value) {
        case (.string, .string), (.bool, .bool), (.int64, .int), (.intOrString, .string), (.bytes, .bytes):
            return value
        case (.time, .timestamp(let time)): return .timestamp(time.wholeSeconds)
        case (.time, .string(let text)), (.microTime, .string(let text)), (.duration, .string(let text)):
            return try? JSONReader.timeOrDuration(field, text, 0)
        case (.quantity, .string(let text)) where text.standsInJSON:
            return text.withBytes { try? unsafe Quantity(utf8: $0.cursor.buffer(0..<$0.endIndex)) }.map {
                .string($0.text)
            }
        case (.int32, .int(let int)), (.intOrString, .int(let int)): return Int32(exactly: int) == nil ? nil : value
        case (.message, .message(let message)): return message.type === field.type ? value : nil
        case (.raw, .message(let raw)): return raw.type.form == .raw ? .bytes(raw.rawJSON) : nil
        case (.message, .map(let members)) where field.type?.form == .fields:
            return field.type.flatMap { message(members, as: $0, depth: depth) }.map(Value.message)
        case (.raw, _) where isParsed, (.message, _) where isParsed, (_, .double) where isParsed: return nil
        default: return isUnchangedByJSON(value, depth) ? JSONReader.element(value.json, of: field) : nil
        }
    }

    /// Whether a free form is the same after it was written and read: `1.0` becomes an integer.
    private func isUnchangedByJSON(_ value: Value, _ depth: Int) -> Bool {
        guard depth < InputLimits.depthMax / 2 else { return false }
        switch value {
        case .null, .bool, .int, .string: return true
        case .double(let double): return double != double.rounded()
        case .list(let list): return list.allSatisfy { isUnchangedByJSON($0, depth + 1) }
        case .map(let map):
            if depth == 1, map.stored != nil { return true }
            return map.entries.allSatisfy { isUnchangedByJSON($0.value, depth + 1) }
        case .bytes, .timestamp, .message: return false
        }
    }
}
