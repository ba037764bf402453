/// Reads fields of bytes in canonical form. Every access is within bounds all the same.
extension ByteCursor {
    @inline(__always)
    mutating func knownVarint() -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while true {
            let byte = self[position]
            position += 1
            value |= UInt64(byte & 0x7f) &<< shift
            if byte < 0x80 { return value }
            shift &+= 7
        }
    }

    /// The range of the bytes that follow their length.
    @inline(__always)
    mutating func knownPart() -> Range<Int> {
        let count = Int(truncatingIfNeeded: knownVarint())
        let start = position
        position += count
        return start..<position
    }

    /// The number of the field that begins here; nil at the end.
    @inline(__always)
    var nextNumber: Int? {
        guard !isAtEnd else { return nil }
        var copy = self
        return Int(copy.knownVarint() >> 3)
    }

    @inline(__always)
    mutating func skipKnown(_ tag: UInt64) {
        switch UInt8(truncatingIfNeeded: tag & 7) {
        case WireType.lengthDelimited: _ = knownPart()
        case WireType.varint: _ = knownVarint()
        default: position += 8
        }
    }

    /// Moves to the first tag of a field. Returns false if there is none.
    @inline(__always)
    mutating func seek(_ number: Int) -> Bool {
        var skipped = 0
        defer { Budget.visit(skipped, perStep: 32) }
        while !isAtEnd {
            let start = position
            let tag = knownVarint()
            if Int(tag >> 3) >= number {
                position = start
                return Int(tag >> 3) == number
            }
            skipped &+= 1
            skipKnown(tag)
        }
        return false
    }

    /// Moves behind the tag of a field that is neither a list nor a map. Returns nil if there is none.
    @inline(__always)
    mutating func seekContent(_ number: Int, of type: Int) -> TranscodePlan.Field? {
        guard seek(number), let field = TranscodePlan.shared.field(number, of: type), !field.isList, !field.isMap
        else { return nil }
        _ = knownVarint()
        return field
    }

    /// How often the field that begins here is repeated.
    var elementCount: Int {
        var (cursor, count) = (self, 0)
        let first = cursor.knownVarint()
        repeat {
            count += 1
            cursor.skipKnown(first)
        } while !cursor.isAtEnd && cursor.knownVarint() == first
        Budget.visit(count)
        return count
    }

    /// The key of a map's entry. Moves to the length or the number that is its value.
    mutating func knownEntryKey() -> String {
        _ = knownVarint()
        let key = repairedString(knownPart())
        _ = knownVarint()
        return key
    }

    /// The value of the field that begins here. Moves behind it.
    mutating func knownValue(_ field: TranscodePlan.Field, _ bytes: [UInt8]) -> Value {
        guard field.isList || field.isMap else {
            _ = knownVarint()
            return knownElement(field, bytes)
        }
        let count = elementCount
        if field.isList {
            var list: [Value] = []
            list.reserveCapacity(count)
            for _ in 0..<count {
                _ = knownVarint()
                list.append(knownElement(field, bytes))
            }
            return .list(list)
        }
        var entries: [ValueMap.Entry] = []
        entries.reserveCapacity(count)
        for _ in 0..<count {
            _ = knownVarint()
            var entry = subrange(knownPart())
            let key = entry.knownEntryKey()
            entries.append(ValueMap.Entry(key: key, value: entry.knownElement(field, bytes)))
        }
        return .map(ValueMap(sorted: entries))
    }

    private mutating func knownElement(_ field: TranscodePlan.Field, _ bytes: [UInt8]) -> Value {
        switch field.kind {
        case .string: return .string(repairedString(knownPart()))
        case .bool: return .bool(knownVarint() != 0)
        case .int32, .int64: return .int(Int64(bitPattern: knownVarint()))
        case .bytes: return .bytes(array(knownPart()))
        case .message: return .message(Message(bytes, EncodedPart(Int(field.message), knownPart())))
        case .quantity:
            var inner = subrange(knownPart())
            _ = inner.knownVarint()
            return .string(inner.repairedString(inner.knownPart()))
        case .raw:
            var inner = subrange(knownPart())
            guard !inner.isAtEnd else { return .bytes([]) }
            _ = inner.knownVarint()
            return .bytes(inner.array(inner.knownPart()))
        case .double, .time, .microTime, .duration, .intOrString, .items, .content:
            do throws(ProtobufError) {
                if field.kind == .double { return .double(Double(bitPattern: try fixed64())) }
                return try ProtobufDecoder.special(field.kind, subrange(knownPart()))
            } catch { preconditionFailure("canonical bytes are damaged: \(error)") }
        }
    }
}

/// Compares bytes in canonical form with values. Each function moves behind what it compared, if that is equal.
extension ByteCursor {
    /// Moves behind a tag, if it is that of a field.
    @inline(__always)
    mutating func skipTag(_ number: Int) -> Bool {
        guard nextNumber == number else { return false }
        _ = knownVarint()
        return true
    }

    mutating func skip(text: String) -> Bool {
        var text = text
        let part = knownPart()
        return text.withCursor { equals(part, $0, 0..<$0.end) }
    }

    /// Compares the field that begins here, with all its elements.
    mutating func skip(_ value: Value, _ number: Int, of type: Int, _ bytes: [UInt8]) -> Bool {
        guard let field = TranscodePlan.shared.field(number, of: type) else { return false }
        switch value {
        case .list(let list) where field.isList:
            guard list.allSatisfy({ skipTag(number) && skip(element: $0, field, bytes) }) else { return false }
        case .map(let map) where field.isMap:
            for entry in map.entries {
                guard skipTag(number) else { return false }
                var inner = subrange(knownPart())
                guard inner.skipTag(1), inner.skip(text: entry.key), inner.skipTag(2),
                    inner.skip(element: entry.value, field, bytes)
                else { return false }
            }
        default:
            guard !field.isList, !field.isMap, skipTag(number), skip(element: value, field, bytes) else { return false }
        }
        return nextNumber != number
    }

    private mutating func skip(element: Value, _ field: TranscodePlan.Field, _ bytes: [UInt8]) -> Bool {
        if field.kind == .string, case .string(let text) = element { return skip(text: text) }
        if field.kind == .message, case .message(let message) = element {
            let part = EncodedPart(Int(field.message), knownPart())
            switch message.storage {
            case .slots(let slots, let type): return part.type == type.object.index && part.holds(slots, in: bytes)
            case .encoded(let others, let other):
                return part.type == other.type && part.equals(bytes, others, at: other)
            case .custom: return false
            }
        }
        if field.kind == .raw, case .bytes(let json) = element {
            var inner = subrange(knownPart())
            guard inner.skipTag(1) else { return json.isEmpty }
            let part = inner.knownPart()
            return json.withCursor { equals(part, $0, 0..<$0.end) }
        }
        return knownElement(field, bytes) == element
    }
}

extension ByteCursor {
    /// Whether two canonical messages have the same bytes before, between and after some fields.
    func hasSameFields(as other: ByteCursor, except ignored: FieldNumbers) -> Bool {
        var one: ByteCursor = self
        var other: ByteCursor = other
        for number in ignored {
            guard equals(one.skip(upTo: number), other, other.skip(upTo: number)) else { return false }
            _ = one.seek(number + 1)
            _ = other.seek(number + 1)
        }
        return equals(one.position..<one.end, other, other.position..<other.end)
    }

    /// Returns those of some fields whose bytes differ in another canonical message.
    func fields(_ numbers: FieldNumbers, differingFrom other: ByteCursor) -> FieldNumbers {
        var one: ByteCursor = self
        var other: ByteCursor = other
        var differing: FieldNumbers = FieldNumbers()
        for number in numbers {
            _ = one.seek(number)
            _ = other.seek(number)
            if !equals(one.skip(upTo: number + 1), other, other.skip(upTo: number + 1)) { differing.insert(number) }
        }
        return differing
    }

    /// Moves past the fields with lower numbers, and returns their range.
    private mutating func skip(upTo number: Int) -> Range<Int> {
        let start: Int = position
        _ = seek(number)
        return start..<position
    }
}
