extension ObjectCodec {
    /// Returns an object's stored bytes without `metadata.managedFields`, which can be a third of them.
    ///
    /// The metadata must be the first field, as in the output of ``ObjectCodec``.
    ///
    /// - Throws: ``ProtobufError`` if the bytes are damaged before the end of the metadata.
    /// - Complexity: O(*n*) copying; the fields of the metadata are walked.
    public static func withoutManagedFields(_ bytes: [UInt8]) throws(ProtobufError) -> [UInt8] {
        try bytes.withCursor { (object) throws(ProtobufError) in
            var cursor = object
            guard !cursor.isAtEnd, case let tag = try cursor.tag(), tag.number == ObjectMetaNumbers.metadata
            else { return bytes }
            let metadata = try cursor.delimited(tag)
            let kept = try object.subrange(metadata).ranges(without: ObjectMetaNumbers.managedFields)
            let size = kept.reduce(0) { $0 + $1.count }
            guard size < metadata.count else { return bytes }
            var writer = ByteWriter(capacity: bytes.count - metadata.count + size)
            writer.appendTag(ObjectMetaNumbers.metadata, WireType.lengthDelimited)
            writer.appendVarint(UInt64(size))
            for range in kept { writer.append(object, range) }
            writer.append(object, metadata.upperBound..<object.end)
            return writer.array()
        }
    }
}

extension ByteCursor {
    /// The ranges of a message that contain its fields except `omitted`.
    fileprivate func ranges(without omitted: Int) throws(ProtobufError) -> [Range<Int>] {
        var cursor = self
        var ranges: [Range<Int>] = []
        var start = position
        while !cursor.isAtEnd {
            let place = cursor.position
            let tag = try cursor.tag()
            try cursor.skip(tag)
            guard tag.number == omitted else { continue }
            if place > start { ranges.append(start..<place) }
            start = cursor.position
        }
        return ranges + (start < end ? [start..<end] : [])
    }
}
