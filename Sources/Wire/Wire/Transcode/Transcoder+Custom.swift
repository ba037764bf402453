/// Objects of custom kinds: their metadata is written as that of all objects, and the rest, which is
/// stored as JSON, is copied.
extension Transcoder {
    /// - Complexity: O(*n*) copying; only the metadata is read.
    mutating func transcode(
        custom bytes: RawSpan, _ type: MessageType, _ resourceVersion: Int64?,
        _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        try bytes.withCursor { (cursor) throws(ProtobufError) in
            let none = cursor.end..<cursor.end
            let parts = try customParts(cursor)
            writer.beginCustomObject(type)
            writer.append(",\"metadata\":{")
            let version: Versioned = if let resourceVersion { .metadata(resourceVersion) } else { .no }
            let metadata = plan.messages[CustomLayout.shared.metadata.index]
            var isFirst = true
            try fields(
                cursor.subrange(parts.metadata ?? none), metadata, 1, version, &isFirst, &writer)
            writer.append(UInt8(ascii: "}"))
            if let content = parts.content {
                guard content.count >= 2, cursor[content.lowerBound] == UInt8(ascii: "{"),
                    cursor[content.upperBound - 1] == UInt8(ascii: "}")
                else { throw ProtobufError(.invalidJSON, at: content.lowerBound) }
                let members = content.lowerBound + 1..<content.upperBound - 1
                if !members.isEmpty { writer.append(UInt8(ascii: ",")) }
                writer.append(cursor, members)
            }
            writer.append(UInt8(ascii: "}"))
        }
    }

    /// The ranges of the two fields. An object in which one occurs twice is converted through the tree.
    private mutating func customParts(_ bytes: ByteCursor) throws(ProtobufError)
        -> (metadata: Range<Int>?, content: Range<Int>?)
    {
        var parts: (metadata: Range<Int>?, content: Range<Int>?)
        var cursor = bytes
        while !cursor.isAtEnd {
            let tag = try cursor.tag()
            switch tag.number {
            case ObjectMetaNumbers.metadata:
                if parts.metadata != nil { isCanonical = false }
                parts.metadata = try cursor.delimited(tag)
            case CustomLayout.content:
                if parts.content != nil { isCanonical = false }
                parts.content = try cursor.delimited(tag)
            default: try cursor.skip(tag)
            }
        }
        return parts
    }
}
