/// Where an encoded message is in the bytes of its object, and its type.
///
/// Its functions get the bytes, which must be in ``CanonicalForm`` there: no read can fail.
struct EncodedPart: BitwiseCopyable, Sendable {
    /// The size of the bytes whose parts this can say.
    static let bytesMax = 1 << 24 - 1

    /// Type, offset and length: 16, 24 and 24 bits, which leaves a ``Message`` at two words.
    private let bits: UInt64

    /// - Parameter type: The index of the type in the schema.
    @inline(__always)
    init(_ type: Int, _ range: Range<Int>) {
        precondition(UInt(bitPattern: type) < 1 << 16 && range.upperBound <= Self.bytesMax, "no part of an object")
        bits = UInt64(type) << 48 | UInt64(range.lowerBound) << 24 | UInt64(range.count)
    }

    @inline(__always)
    var type: Int { Int(bits >> 48) }

    @inline(__always)
    var range: Range<Int> {
        let start = Int(bits >> 24 & 0xff_ffff)
        return start..<start + Int(bits & 0xff_ffff)
    }

    var isEmpty: Bool { bits & 0xff_ffff == 0 }

    /// Whether the part has the same bytes as one of others.
    func equals(_ bytes: [UInt8], _ others: [UInt8], at part: EncodedPart) -> Bool {
        bytes.withCursor { one in others.withCursor { one.equals(range, $0, part.range) } }
    }

    /// Returns the value of a field, or nil.
    func value(_ number: Int, of bytes: [UInt8]) -> Value? {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            guard cursor.seek(number), let field = TranscodePlan.shared.field(number, of: type) else { return nil }
            return cursor.knownValue(field, bytes)
        }
    }

    /// Returns where the message in a field is; nil if it is absent or none.
    @inline(__always)
    func part(_ number: Int, of bytes: [UInt8]) -> EncodedPart? {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            guard let field = cursor.seekContent(number, of: type), field.kind == .message else { return nil }
            return EncodedPart(Int(field.message), cursor.knownPart())
        }
    }

    func fieldNumbers(of bytes: [UInt8]) -> FieldNumbers {
        bytes.withCursor { cursor in
            var (cursor, numbers) = (cursor.subrange(range), FieldNumbers())
            while !cursor.isAtEnd {
                let tag = cursor.knownVarint()
                numbers.insert(Int(tag >> 3))
                cursor.skipKnown(tag)
            }
            return numbers
        }
    }

    /// Where a field is, with its tags; empty if it is absent.
    func range(of number: Int, in bytes: [UInt8]) -> Range<Int> {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            guard cursor.seek(number) else { return 0..<0 }
            let start = cursor.position
            _ = cursor.seek(number + 1)
            return start..<cursor.position
        }
    }

    /// Whether a field has a value; for nil, whether it is absent.
    func holds(_ value: Value?, at number: Int, in bytes: [UInt8]) -> Bool {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            let isThere = cursor.seek(number)
            guard let value else { return !isThere }
            return isThere && cursor.skip(value, number, of: type, bytes)
        }
    }

    /// Whether it has these fields and no others. Stops at the first difference.
    func holds(_ slots: [Message.Slot], in bytes: [UInt8]) -> Bool {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            return slots.allSatisfy { cursor.skip($0.value, $0.number, of: type, bytes) } && cursor.isAtEnd
        }
    }

    /// Returns the value of a key in a map of strings, or nil.
    func text(_ key: String, in number: Int, of bytes: [UInt8]) -> String? {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            guard cursor.seek(number), let field = TranscodePlan.shared.field(number, of: type), field.isMap,
                field.kind == .string
            else { return nil }
            while cursor.skipTag(number) {
                var entry = cursor.subrange(cursor.knownPart())
                if entry.skipTag(1), entry.skip(text: key), entry.skipTag(2) {
                    return entry.repairedString(entry.knownPart())
                }
            }
            return nil
        }
    }

    /// Returns all fields, in the order of numbers.
    func slots(of bytes: [UInt8]) -> [Message.Slot] {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            var slots: [Message.Slot] = []
            // Most lists are made to add a field.
            slots.reserveCapacity(fieldNumbers(of: bytes).count + 1)
            while let number = cursor.nextNumber {
                guard let field = TranscodePlan.shared.field(number, of: type) else {
                    preconditionFailure("canonical bytes have no unknown fields")
                }
                slots.append(Message.Slot(number: number, value: cursor.knownValue(field, bytes)))
            }
            return slots
        }
    }

    /// Calls `body` for each message in a list, with their number.
    func forEachMessage(_ number: Int, of bytes: [UInt8], _ body: (Message, Int) -> Void) {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            guard cursor.seek(number), let field = TranscodePlan.shared.field(number, of: type), field.isList,
                field.kind == .message
            else { return }
            let count = cursor.elementCount
            for _ in 0..<count {
                _ = cursor.knownVarint()
                body(Message(bytes, EncodedPart(Int(field.message), cursor.knownPart())), count)
            }
        }
    }

    /// Returns a map of strings; nil if the field is none.
    func texts(_ number: Int, of bytes: [UInt8]) -> [String: String]? {
        bytes.withCursor { cursor in
            var cursor = cursor.subrange(range)
            guard cursor.seek(number) else { return [:] }
            guard let field = TranscodePlan.shared.field(number, of: type), field.isMap, field.kind == .string
            else { return nil }
            let count = cursor.elementCount
            var texts: [String: String] = [:]
            texts.reserveCapacity(count)
            for _ in 0..<count {
                _ = cursor.knownVarint()
                var entry = cursor.subrange(cursor.knownPart())
                let key = entry.knownEntryKey()
                texts[key] = entry.repairedString(entry.knownPart())
            }
            return texts
        }
    }
}
