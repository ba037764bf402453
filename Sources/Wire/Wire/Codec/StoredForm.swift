/// The form in which a custom object was stored: its version and the schema that it conforms to.
///
/// It follows the fields in the object's bytes. An object that was stored in the requested form can be read without
/// conversion.
public struct StoredForm: Hashable, Sendable {
    static let versionNumber = 3
    static let schemaNumber = 4

    /// `v1`; empty if the bytes do not contain it.
    public var version: String
    /// As ``MessageType/schemaFingerprint``.
    public var schema: UInt64

    public init(version: String, schema: UInt64) { (self.version, self.schema) = (version, schema) }

    /// Reads the form from an object's bytes.
    ///
    /// - Complexity: O(*n*) in fields of the object, whose contents are skipped.
    public init(of bytes: RawSpan) throws(ProtobufError) {
        self = try bytes.withCursor { (bytes) throws(ProtobufError) in
            var form = StoredForm(version: "", schema: 0)
            var cursor = bytes
            while !cursor.isAtEnd {
                let tag = try cursor.tag()
                switch tag.number {
                case Self.versionNumber: form.version = try cursor.text(tag)
                case Self.schemaNumber: form.schema = try cursor.fixed64(tag)
                default: try cursor.skip(tag)
                }
            }
            return form
        }
    }

    /// Returns the bytes of a custom object that ``ObjectCodec`` has just encoded, marked as conforming to no schema.
    public static func withoutSchema(_ bytes: [UInt8]) -> [UInt8] { bytes.dropLast(8) + repeatElement(0, count: 8) }

    func write(to writer: inout ByteWriter) {
        writer.appendField(Self.versionNumber, version)
        writer.appendField(Self.schemaNumber, fixed64: schema)
    }
}

extension ObjectCodec {
    /// The bytes of each message at the end of a path of field numbers, in their order: those of the
    /// schemas of a definition's versions are at [2, 7, 4].
    ///
    /// - Parameter whole: Where the message is that the path begins in; all bytes if nil.
    /// - Complexity: O(fields of the messages on the way).
    public static func parts(
        at path: [Int], of bytes: [UInt8], in whole: Range<Int>? = nil
    ) throws(ProtobufError) -> [Range<Int>] {
        try bytes.withCursor { (cursor) throws(ProtobufError) in
            var parts = [whole ?? cursor.position..<cursor.end]
            for number in path {
                var inner: [Range<Int>] = []
                for part in parts { try cursor.subrange(part).addParts(number, to: &inner) }
                parts = inner
            }
            return parts
        }
    }
}

extension ByteCursor {
    fileprivate func addParts(_ number: Int, to parts: inout [Range<Int>]) throws(ProtobufError) {
        var cursor = self
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            if tag.number == number { parts.append(try cursor.delimited(tag)) } else { try cursor.skip(tag) }
        }
    }
}

extension [UInt8] {
    /// A hash to distinguish texts, not for security. Reads eight bytes at a time.
    public var fingerprint: UInt64 { fingerprint(of: 0..<count) }

    public func fingerprint(of range: Range<Int>) -> UInt64 {
        withCursor { cursor in
            var hash: UInt64 = 0xcbf2_9ce4_8422_2325 ^ UInt64(range.count)
            var rest = cursor.subrange(range)
            while rest.remaining >= 8 {
                hash = Self.mixed(hash ^ rest.nextWord)
                rest.position += 8
            }
            while let byte = rest.next {
                hash = Self.mixed(hash ^ UInt64(byte))
                rest.position += 1
            }
            return hash
        }
    }

    private static func mixed(_ hash: UInt64) -> UInt64 {
        let product = hash.multipliedFullWidth(by: 0x9e37_79b9_7f4a_7c15)
        return product.high ^ product.low
    }
}
