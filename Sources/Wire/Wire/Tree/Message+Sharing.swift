extension Message {
    /// Replaces each part that equals that of an earlier version with that part, which is then compared in constant time
    /// and encoded by a copy. The value of the message stays the same.
    ///
    /// - Complexity: Compares each part that is not shared yet once for each changed message around it.
    public mutating func shareUnchangedParts(with old: Message) {
        guard type === old.type else { return }
        self = (isEncoded ? sharing(old) : sharingFields(old, mayBeSame: true)) ?? old
    }

    /// Returns nil if both are the same.
    private func sharing(_ old: Message) -> Message? {
        if isEncoded || old.isEncoded, self == old { return nil }
        return isEncoded ? self : sharingFields(old, mayBeSame: !old.isEncoded)
    }

    private func sharingFields(_ old: Message, mayBeSame: Bool) -> Message? {
        var slots = slots
        var isSame = mayBeSame && fieldNumbers.bits == old.fieldNumbers.bits
        for index in slots.indices {
            let slot = slots[index]
            guard slot.value.hasMessages || slot.number == CustomLayout.content && type.isCustom else {
                if isSame { isSame = old.holds(slot.value, at: slot.number) }
                continue
            }
            guard let part = old[slot.number] else { continue }
            let changed = Self.sharing(slot.value, part)
            slots[index].value = changed ?? part
            if changed != nil { isSame = false }
        }
        return isSame ? nil : Message(type, slots)
    }

    /// Returns nil if both are the same.
    private static func sharing(_ new: Value, _ old: Value) -> Value? {
        switch (new, old) {
        case (.message(let new), .message(let old)): return new.sharing(old).map(Value.message)
        case (.list(let new), .list(var list)):
            guard new.count == list.count else {
                return .list(zip(new, list).map { sharing($0, $1) ?? $1 } + new.dropFirst(list.count))
            }
            var isSame = true
            for index in new.indices {
                guard let changed = sharing(new[index], list[index]) else { continue }
                list[index] = changed
                isSame = false
            }
            return isSame ? nil : .list(list)
        case (.map(var content), .map(let old)):
            var isSame = content.count == old.count
            content.updateEach { key, value in
                if let part = old[key], part.isIdentical(to: value) { value = part } else { isSame = false }
                return true
            }
            return isSame ? nil : .map(content)
        default: return new
        }
    }

    /// Whether a field has exactly this value.
    func holds(_ value: Value, at number: Int) -> Bool {
        if case .encoded(let bytes, let part) = storage { return part.holds(value, at: number, in: bytes) }
        return self[number]?.isIdentical(to: value) ?? false
    }
}

extension Value {
    fileprivate var hasMessages: Bool {
        switch self {
        case .message: true
        case .list(let list): list.first?.asMessage != nil
        default: false
        }
    }

    /// Whether one value can replace the other. Unlike `==`, distinguishes 0 from -0.
    func isIdentical(to other: Value) -> Bool {
        switch self {
        case .double(let number):
            guard case .double(let others) = other else { return false }
            return number.bitPattern == others.bitPattern
        case .list(let list):
            guard case .list(let others) = other, list.count == others.count else { return false }
            return list.indices.allSatisfy { list[$0].isIdentical(to: others[$0]) }
        case .map(let map):
            guard case .map(let others) = other else { return false }
            return map.isKnownToEqual(others)
                || map.entries.elementsEqual(others.entries) {
                    $0.key == $1.key && $0.value.isIdentical(to: $1.value)
                }
        case .message(let message):
            guard case .message(let others) = other, message.fieldNumbers.bits == others.fieldNumbers.bits
            else { return false }
            return message.slots.allSatisfy { others.holds($0.value, at: $0.number) }
        case .null, .bool, .int, .string, .bytes, .timestamp: return self == other
        }
    }
}
