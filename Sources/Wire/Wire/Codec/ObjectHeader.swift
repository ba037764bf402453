/// The identity and state of an object, read from its bytes without copying or decoding the rest.
public struct ObjectHeader: Equatable, Sendable {
    public var name = ""
    public var namespace = ""
    public var uid = ""
    public var generation: Int64 = 0
    public var deletionTimestamp: Timestamp?

    public var isBeingDeleted: Bool { deletionTimestamp != nil }

    /// Reads stored bytes of an object whose field 1 is its metadata.
    ///
    /// - Throws: ``ProtobufError`` if the bytes are damaged before the end of the metadata.
    /// - Complexity: O(fields of the metadata).
    public init(_ bytes: RawSpan) throws(ProtobufError) {
        self = try bytes.withCursor { (cursor) throws(ProtobufError) in
            var header = ObjectHeader()
            if let metadata = try cursor.metadata() { try header.read(metadata) }
            return header
        }
    }

    public init(_ bytes: [UInt8]) throws(ProtobufError) {
        self = try bytes.withRawSpan { (span) throws(ProtobufError) in try ObjectHeader(span) }
    }

    private init() {}

    /// Returns the value of a label in an object's bytes; nil if it has no such label, or its metadata is damaged.
    public static func label(_ key: String, in bytes: RawSpan) -> String? {
        bytes.withCursor { object in
            EncodedLabels(object: object).value(ofLabel: key).map { object.repairedString($0.indices) }
        }
    }

    private mutating func read(_ metadata: ByteCursor) throws(ProtobufError) {
        var cursor = metadata
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            switch tag.number {
            case ObjectMetaNumbers.name: name = try cursor.text(tag)
            case ObjectMetaNumbers.namespace: namespace = try cursor.text(tag)
            case ObjectMetaNumbers.uid: uid = try cursor.text(tag)
            case ObjectMetaNumbers.generation:
                generation = Int64(bitPattern: try cursor.varint(tag))
            case ObjectMetaNumbers.deletionTimestamp:
                let time: Value = try ProtobufDecoder.special(.time, cursor.subrange(try cursor.delimited(tag)))
                if case .timestamp(let time) = time { deletionTimestamp = time }
            default: try cursor.skip(tag)
            }
        }
    }
}

extension ByteCursor {
    /// The metadata of the object that these bytes are, or nil if it has none.
    func metadata() throws(ProtobufError) -> ByteCursor? {
        var cursor = self
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            if tag.number == ObjectMetaNumbers.metadata {
                return subrange(try cursor.delimited(tag))
            }
            try cursor.skip(tag)
        }
        return nil
    }

    /// The string whose tag was just read.
    mutating func text(_ tag: Tag) throws(ProtobufError) -> String {
        let range: Range<Int> = try delimited(tag)
        return string(range)
    }

    /// The string in a field of the message that these bytes are.
    func text(of number: Int) throws(ProtobufError) -> String? {
        var cursor = self
        var text: String?
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            if tag.number == number { text = try cursor.text(tag) } else { try cursor.skip(tag) }
        }
        return text
    }

    /// The ranges of the key and the value of the map entry that these bytes are.
    func mapEntry() throws(ProtobufError) -> (key: Range<Int>, value: Range<Int>) {
        var cursor: ByteCursor = self
        var entry: (key: Range<Int>, value: Range<Int>) = (end..<end, end..<end)
        while !cursor.isAtEnd {
            let tag: Tag = try cursor.tag()
            switch tag.number {
            case 1: entry.key = try cursor.delimited(tag)
            case 2: entry.value = try cursor.delimited(tag)
            default: try cursor.skip(tag)
            }
        }
        return entry
    }
}
