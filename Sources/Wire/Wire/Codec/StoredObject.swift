/// Responses that copy stored bytes without decoding them. The stored bytes are an object's protobuf encoding without
/// an envelope and without metadata.resourceVersion.
extension ByteWriter {
    /// Copies an object's bytes and inserts metadata.resourceVersion.
    ///
    /// The metadata must be the first field, as in the output of ``ObjectCodec``. It is added to an object without
    /// metadata.
    ///
    /// - Throws: ``ProtobufError`` if the bytes are damaged before the end of the metadata.
    /// - Complexity: O(*n*) copying; the fields of the metadata up to number 6 are walked.
    public mutating func appendObject(_ bytes: RawSpan, resourceVersion: Int64)
        throws(ProtobufError)
    {
        append(bytes.extracting(droppingFirst: try appendHead(ofObject: bytes, resourceVersion: resourceVersion)))
    }

    /// Writes an object up to its resourceVersion, and returns the offset of the bytes that must follow unchanged.
    private mutating func appendHead(ofObject bytes: RawSpan, resourceVersion: Int64) throws(ProtobufError) -> Int {
        try bytes.withCursor { (cursor) throws(ProtobufError) in
            let part: Range<Int> = try ByteWriter.metadata(in: cursor)
            let insertion: Int = try ByteWriter.resourceVersionOffset(in: cursor.subrange(part))
            let digits = ByteWriter.digits(resourceVersion)
            appendTag(ObjectMetaNumbers.metadata, WireType.lengthDelimited)
            appendVarint(UInt64(part.count + 2 + digits))
            append(cursor, part.lowerBound..<insertion)
            appendTag(ObjectMetaNumbers.resourceVersion, WireType.lengthDelimited)
            append(UInt8(truncatingIfNeeded: digits))
            append(decimal: resourceVersion)
            return insertion
        }
    }

    /// The size of the output of ``appendObject(_:resourceVersion:)``.
    ///
    /// - Complexity: O(1)
    static func objectSize(_ bytes: RawSpan, resourceVersion: Int64) throws(ProtobufError) -> Int {
        try bytes.withCursor { (cursor) throws(ProtobufError) in
            let part: Range<Int> = try metadata(in: cursor)
            let inner = part.count + 2 + digits(resourceVersion)
            return 1 + varintSize(UInt64(inner)) + inner + cursor.end - part.upperBound
        }
    }

    /// The offset after an object's metadata, which is 0 if it has none.
    public static func endOfMetadata(in bytes: RawSpan) throws(ProtobufError) -> Int {
        try bytes.withCursor { (cursor) throws(ProtobufError) in try metadata(in: cursor).upperBound }
    }

    /// The range of the metadata's content, which is empty if the object has none.
    private static func metadata(in object: ByteCursor) throws(ProtobufError) -> Range<Int> {
        var cursor: ByteCursor = object
        guard !cursor.isAtEnd, case let tag = try cursor.tag(), tag.number == ObjectMetaNumbers.metadata else {
            return object.position..<object.position
        }
        return try cursor.delimited(tag)
    }

    /// The offset at which resourceVersion is inserted.
    private static func resourceVersionOffset(in metadata: ByteCursor) throws(ProtobufError) -> Int {
        var cursor: ByteCursor = metadata
        while !cursor.isAtEnd {
            let start: Int = cursor.position
            let tag = try cursor.tag()
            if tag.number >= ObjectMetaNumbers.resourceVersion { return start }
            try cursor.skip(tag)
        }
        return cursor.end
    }

    private static func digits(_ number: Int64) -> Int {
        var count = number < 0 ? 2 : 1
        var rest = number.magnitude
        while rest >= 10 {
            rest /= 10
            count += 1
        }
        return count
    }

    /// Writes an object as a protobuf response: its bytes with a resourceVersion, in an envelope.
    public mutating func appendEnveloped(
        _ bytes: RawSpan, apiVersion: String, kind: String, resourceVersion: Int64
    ) throws(ProtobufError) {
        try appendEnvelope(apiVersion: apiVersion, kind: kind, bytesMin: bytes.byteCount) {
            (writer) throws(ProtobufError) in try writer.appendObject(bytes, resourceVersion: resourceVersion)
        }
    }
}

/// The metadata of a list.
public struct ListMetadata: Equatable, Sendable {
    public var resourceVersion: Int64
    /// Empty if the list is complete.
    public var `continue` = ""
    public var remainingItemCount: Int64?
    /// An empty ``continue`` is written too, as in lists of custom objects.
    public var showsEnd = false

    public init(resourceVersion: Int64, continue: String = "", remainingItemCount: Int64? = nil) {
        self.resourceVersion = resourceVersion
        self.continue = `continue`
        self.remainingItemCount = remainingItemCount
    }
}

/// Lists in JSON, item by item.
extension ByteWriter {
    /// Writes `{"kind":"PodList","apiVersion":"v1","metadata":{"resourceVersion":"12"},"items":[`.
    ///
    /// The caller writes commas between the items, and ``endJSONList()`` after them.
    public mutating func beginJSONList(apiVersion: String, kind: String, _ metadata: ListMetadata) {
        append("{\"kind\":")
        appendJSON(kind)
        append(",\"apiVersion\":")
        appendJSON(apiVersion)
        append(",\"metadata\":{\"resourceVersion\":")
        append(quoted: metadata.resourceVersion)
        if !metadata.continue.isEmpty || metadata.showsEnd {
            append(",\"continue\":")
            appendJSON(metadata.continue)
        }
        if let count = metadata.remainingItemCount {
            append(",\"remainingItemCount\":")
            append(decimal: count)
        }
        append("},\"items\":[")
    }

    public mutating func endJSONList() { append("]}") }
}

/// Lists in protobuf, item by item. The envelope's length precedes the items, so the caller must add up the sizes of
/// all items first.
extension ByteWriter {
    /// The size of an item within a list, in bytes.
    public static func listItemSize(_ bytes: RawSpan, resourceVersion: Int64) throws(ProtobufError)
        -> Int
    {
        let size = try objectSize(bytes, resourceVersion: resourceVersion)
        return 1 + varintSize(UInt64(size)) + size
    }

    /// Writes everything before the items.
    ///
    /// - Parameter itemBytes: The sum of their ``listItemSize(_:resourceVersion:)``.
    public mutating func beginProtobufList(
        apiVersion: String, kind: String, _ metadata: ListMetadata, itemBytes: Int
    ) {
        var head = ByteWriter(capacity: 128)
        let start = head.beginField(1)
        head.appendField(2, "\(metadata.resourceVersion)")
        if !metadata.continue.isEmpty { head.appendField(3, metadata.continue) }
        if let count = metadata.remainingItemCount {
            head.appendField(4, varint: UInt64(bitPattern: count))
        }
        head.endField(start)
        append(Envelope.magic)
        let typeMeta = beginField(1)
        appendField(1, apiVersion)
        appendField(2, kind)
        endField(typeMeta)
        appendTag(2, WireType.lengthDelimited)
        appendVarint(UInt64(head.count + itemBytes))
        head.withBytes { append($0) }
    }

    /// Writes an item up to its resourceVersion, and returns the offset of the bytes that must follow unchanged.
    public mutating func appendHead(ofListItem bytes: RawSpan, resourceVersion: Int64) throws(ProtobufError) -> Int {
        let size = try ByteWriter.objectSize(bytes, resourceVersion: resourceVersion)
        appendTag(2, WireType.lengthDelimited)
        appendVarint(UInt64(size))
        return try appendHead(ofObject: bytes, resourceVersion: resourceVersion)
    }

    /// Writes the part after the items.
    public mutating func endProtobufList() {
        appendField(3, "")
        appendField(4, "")
    }
}
