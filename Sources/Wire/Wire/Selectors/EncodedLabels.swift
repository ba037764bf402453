/// The labels in the bytes of an object. An object with damaged metadata has none.
struct EncodedLabels: LabelSource {
    let object: ByteCursor

    func value(ofLabel key: String) -> TextBytes? {
        key.withBytes { key in
            do throws(ProtobufError) { return try value(of: key) } catch { return nil }
        }
    }

    private func value(of key: TextBytes) throws(ProtobufError) -> TextBytes? {
        guard var metadata = try object.metadata() else { return nil }
        while !metadata.isAtEnd {
            let tag: Tag = try metadata.tag()
            guard tag.number == ObjectMetaNumbers.labels else {
                try metadata.skip(tag)
                continue
            }
            let entry = try object.subrange(try metadata.delimited(tag)).mapEntry()
            if object.equals(entry.key, key.cursor, key.indices) {
                return TextBytes(cursor: object.subrange(entry.value))
            }
        }
        return nil
    }
}

extension LabelSelector {
    /// Whether the selector matches the labels in the bytes of an object. Allocates nothing.
    public func matches(object bytes: RawSpan) -> Bool {
        bytes.withCursor { matches(EncodedLabels(object: $0)) }
    }
}
