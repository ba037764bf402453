/// Tells whether bytes are exactly those that ``ProtobufEncoder`` writes for what they hold: fields in order and
/// each once, no zero values where they mean absent, values in their shortest form.
///
/// Such bytes need no decoding. All others are decoded, which reports what is wrong with them.
struct CanonicalForm {
    private let plan = TranscodePlan.shared

    /// - Complexity: O(*n*), without allocations.
    static func has(_ bytes: ByteCursor, _ type: MessageType, depth: Int = 0) -> Bool {
        !type.isCustom && CanonicalForm().isMessage(bytes, type.index, depth: depth)
    }

    private func isMessage(_ bytes: ByteCursor, _ type: Int, depth: Int) -> Bool {
        guard depth < InputLimits.depthMax else { return false }
        var cursor = bytes
        var last: UInt64 = 0
        var lastKey = 0..<0
        while !cursor.isAtEnd {
            guard let tag = cursor.shortVarint(), tag >= last, let field = plan.field(Int(tag >> 3), of: type),
                tag & 7 == (field.isMap ? UInt64(WireType.lengthDelimited) : field.kind.wireType)
            else { return false }
            let isRepeated = tag == last
            last = tag
            if field.isMap {
                guard let part = cursor.shortPart(), let key = key(of: field, cursor.subrange(part), depth + 1),
                    !isRepeated || cursor.precedes(lastKey, key)
                else { return false }
                lastKey = key
            } else if field.isList {
                guard isElement(field, &cursor, isZeroAllowed: true, isNullAllowed: true, depth) else { return false }
            } else {
                guard !isRepeated,
                    isElement(field, &cursor, isZeroAllowed: field.isOptional, isNullAllowed: false, depth)
                else { return false }
            }
        }
        return true
    }

    /// Checks an entry of a map and returns the range of its key.
    private func key(of field: TranscodePlan.Field, _ bytes: ByteCursor, _ depth: Int) -> Range<Int>? {
        var cursor = bytes
        guard cursor.skip(byte: 1 << 3 | WireType.lengthDelimited), let key = cursor.shortPart(),
            cursor.isPlainText(key),
            cursor.skip(byte: 2 << 3 | UInt8(field.kind.wireType)),
            isElement(field, &cursor, isZeroAllowed: true, isNullAllowed: true, depth), cursor.isAtEnd
        else { return nil }
        return key
    }

    /// - Parameter isNullAllowed: Whether a time that is not set can be there.
    private func isElement(
        _ field: TranscodePlan.Field, _ cursor: inout ByteCursor, isZeroAllowed: Bool, isNullAllowed: Bool,
        _ depth: Int
    ) -> Bool {
        switch field.kind {
        case .bool, .int32, .int64:
            guard let number = cursor.shortVarint(), number != 0 || isZeroAllowed else { return false }
            switch field.kind {
            case .bool: return number <= 1
            case .int32: return Int32(exactly: Int64(bitPattern: number)) != nil
            default: return true
            }
        case .double:
            guard cursor.remaining >= 8 else { return false }
            var isZero = true
            for offset in 0..<8 where cursor[cursor.position + offset] & (offset == 7 ? 0x7f : 0xff) != 0 {
                isZero = false
            }
            cursor.position += 8
            return !isZero || isZeroAllowed
        default:
            guard let part = cursor.shortPart() else { return false }
            if part.isEmpty {
                switch field.kind {
                case .time, .microTime: return isNullAllowed
                case .quantity, .duration, .intOrString, .content: return false
                default: return isZeroAllowed
                }
            }
            switch field.kind {
            case .string: return cursor.isPlainText(part)
            case .bytes: return true
            case .message: return isMessage(cursor.subrange(part), Int(field.message), depth: depth + 1)
            default: return isSpecial(field.kind, cursor.subrange(part), isZeroAllowed: isZeroAllowed)
            }
        }
    }

    /// Checks one of the small messages that JSON writes as one value.
    private func isSpecial(_ kind: FieldKind, _ bytes: ByteCursor, isZeroAllowed: Bool) -> Bool {
        var cursor = bytes
        switch kind {
        case .quantity:
            guard let text = cursor.only(1) else { return false }
            return cursor.isQuantity(text)
        case .raw:
            guard let json = cursor.only(1), !json.isEmpty else { return false }
            return JSONSyntax.isRaw(bytes.subrange(json))
        case .items:
            while !cursor.isAtEnd {
                guard cursor.skip(byte: 1 << 3 | WireType.lengthDelimited), let text = cursor.shortPart(),
                    cursor.isPlainText(text)
                else { return false }
            }
            return true
        case .duration: return cursor.number(1) != nil && cursor.isAtEnd
        case .time, .microTime:
            guard let seconds = cursor.number(1), Timestamp.secondsRange.contains(Int64(bitPattern: seconds)),
                let nanoseconds = cursor.number(2), cursor.isAtEnd
            else { return false }
            return kind == .time ? nanoseconds == 0 : nanoseconds < 1_000_000_000 && nanoseconds % 1000 == 0
        case .intOrString:
            guard let sort = cursor.number(1), sort <= 1, let number = cursor.number(2), let text = cursor.only(3)
            else { return false }
            if sort == 1 { return number == 0 && cursor.isPlainText(text) && (isZeroAllowed || !text.isEmpty) }
            return text.isEmpty && Int32(exactly: Int64(bitPattern: number)) != nil && (isZeroAllowed || number != 0)
        default: return false
        }
    }
}

extension FieldKind {
    /// Of one element. Numbers are not packed.
    fileprivate var wireType: UInt64 {
        switch self {
        case .bool, .int32, .int64: UInt64(WireType.varint)
        case .double: UInt64(WireType.fixed64)
        default: UInt64(WireType.lengthDelimited)
        }
    }
}

/// Reads that return nil for whatever is not in its shortest form.
extension ByteCursor {
    @inline(__always)
    fileprivate mutating func shortVarint() -> UInt64? {
        guard let byte = next else { return nil }
        if byte < 0x80 {
            position += 1
            return UInt64(byte)
        }
        return longVarint()
    }

    private mutating func longVarint() -> UInt64? {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while let byte = next {
            if shift == 63, byte > 1 { return nil }
            position += 1
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return byte == 0 ? nil : value }
            shift += 7
        }
        return nil
    }

    /// The range of the bytes that follow their length.
    @inline(__always)
    fileprivate mutating func shortPart() -> Range<Int>? {
        guard let count = shortVarint(), count <= UInt64(remaining) else { return nil }
        let start = position
        position += Int(count)
        return start..<position
    }

    fileprivate mutating func skip(byte: UInt8) -> Bool {
        guard next == byte else { return false }
        position += 1
        return true
    }

    /// A number in a field less than 16.
    fileprivate mutating func number(_ field: UInt8) -> UInt64? {
        skip(byte: field << 3 | WireType.varint) ? shortVarint() : nil
    }

    /// The bytes of a field less than 16 that is the last one.
    fileprivate mutating func only(_ field: UInt8) -> Range<Int>? {
        guard skip(byte: field << 3 | WireType.lengthDelimited), let part = shortPart(), isAtEnd else { return nil }
        return part
    }

    /// Whether a text is a quantity that is written as it is.
    fileprivate func isQuantity(_ range: Range<Int>) -> Bool {
        do throws(QuantityError) {
            let quantity = try unsafe Quantity(utf8: buffer(range))
            var text = quantity.text
            return text.withCursor { $0.equals(0..<$0.end, self, range) }
        } catch { return false }
    }
}
