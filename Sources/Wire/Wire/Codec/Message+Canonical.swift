extension Message {
    /// The fields of a stored object that a reader needs.
    public enum Extent: Sendable {
        case all
        /// `metadata.managedFields` can be a third of an object.
        case withoutManagedFields
        /// The metadata, without managed fields.
        case metadata
    }

    /// Makes an object of stored bytes without checking or decoding them, and sets its resourceVersion.
    ///
    /// - Parameter bytes: Known to be canonical, by ``ObjectCodec/check(_:as:)`` or ``ObjectCodec/storedBytes(_:)``.
    ///   Reading the fields of others can trap.
    /// - Complexity: O(*n*) copying.
    public init(canonical bytes: [UInt8], as type: MessageType, resourceVersion: Int64, _ extent: Extent = .all) {
        var writer = ByteWriter(capacity: extent == .metadata ? 512 : bytes.count + 32)
        bytes.withCursor { all in
            var rest = all
            var metadata = all.subrange(rest.skipTag(ObjectMetaNumbers.metadata) ? rest.knownPart() : 0..<0)
            let (start, first) = (writer.beginField(ObjectMetaNumbers.metadata), metadata.position)
            _ = metadata.seek(ObjectMetaNumbers.resourceVersion)
            writer.append(all, first..<metadata.position)
            let version = writer.beginField(ObjectMetaNumbers.resourceVersion)
            writer.append(decimal: resourceVersion)
            writer.endField(version)
            _ = metadata.seek(ObjectMetaNumbers.resourceVersion + 1)
            let second = metadata.position
            // The managed fields have the highest number.
            _ = metadata.seek(extent == .all ? .max : ObjectMetaNumbers.managedFields)
            writer.append(all, second..<metadata.position)
            writer.endField(start)
            if extent != .metadata { writer.append(all, rest.position..<rest.end) }
        }
        self.init(writer.array(), EncodedPart(type.index, 0..<writer.count))
    }
}

extension [UInt8] {
    /// As `==`, but compares many bytes at a time.
    public func hasSameBytes(as other: [UInt8]) -> Bool {
        withCursor { one in other.withCursor { one.equals(0..<one.end, $0, 0..<$0.end) } }
    }

    /// Whether the bytes contain those of a short text.
    public func contains(text: String) -> Bool { withCursor { bytes in text.withBytes { bytes.contains($0.cursor) } } }
}
