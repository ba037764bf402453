/// Work on some top-level fields of an object's bytes.
extension ObjectCodec {
    /// Returns an object's bytes with another message in a field, which becomes the last one.
    public static func replacing(_ number: Int, in bytes: [UInt8], with message: [UInt8]) throws(ProtobufError)
        -> [UInt8]
    {
        var writer = ByteWriter(capacity: bytes.count + 64)
        try bytes.withCursor { (object) throws(ProtobufError) in
            var cursor: ByteCursor = object
            while !cursor.isAtEnd {
                let start: Int = cursor.position
                let tag: Tag = try cursor.tag()
                try cursor.skip(tag)
                if tag.number != number { writer.append(object, start..<cursor.position) }
            }
        }
        writer.appendField(number, message)
        return writer.array()
    }

    /// Whether an object's bytes are canonical. Skips the first fields if they are those of its previous version.
    ///
    /// - Parameter previous: Known to be canonical.
    public static func isCanonical(_ bytes: [UInt8], as type: MessageType, after previous: [UInt8]) -> Bool {
        guard bytes.count <= InputLimits.objectBytesMax else { return false }
        return bytes.withCursor { new in
            let start: Int = previous.withCursor { new.endOfFields(sharedWith: $0) }
            return CanonicalForm.has(new.subrange(start..<new.end), type)
        }
    }

    /// Returns the bytes of a custom object, and whether ``check(_:as:)`` would accept them; false if that is uncertain.
    public static func storedBytes(custom object: Message) -> (bytes: [UInt8], isValid: Bool) {
        var writer = ByteWriter(capacity: 8 * 1024)
        write(object, into: &writer)
        return (writer.array(), !writer.hasIrregularValue && writer.count <= InputLimits.objectBytesMax)
    }
}

extension ByteCursor {
    /// The end of the first fields that both messages have, and that a field with a higher number follows in this one.
    fileprivate func endOfFields(sharedWith other: ByteCursor) -> Int {
        var cursor: ByteCursor = self
        var shared: Int = 0
        var last: Int = 0
        do throws(ProtobufError) {
            while !cursor.isAtEnd {
                let start: Int = cursor.position
                let tag: Tag = try cursor.tag()
                if tag.number > last { shared = start }
                last = tag.number
                try cursor.skip(tag)
                let field: Range<Int> = start..<cursor.position
                guard field.upperBound <= other.end, equals(field, other, field) else { break }
            }
        } catch { return 0 }
        return shared
    }
}
