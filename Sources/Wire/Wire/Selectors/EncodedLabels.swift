/// The labels in the bytes of an object. An object with damaged metadata has none.
struct EncodedLabels: LabelSource {
    let object: ByteCursor

    func value(ofLabel key: String) -> TextBytes? {
        key.withBytes { key in
            try? firstValue { own, _ in object.equals(own, key.cursor, key.indices) }
        }
    }

    func allLabelsSatisfy(_ predicate: (String, String) -> Bool) -> Bool {
        (try? firstValue { !predicate(text($0), text($1)) }) == nil
    }

    private func text(_ range: Range<Int>) -> String {
        String(decoding: TextBytes(cursor: object.subrange(range)), as: UTF8.self)
    }

    @inline(__always)
    private func firstValue(
        where isWanted: (_ key: Range<Int>, _ value: Range<Int>) -> Bool
    ) throws(ProtobufError) -> TextBytes? {
        guard var metadata = try object.metadata() else { return nil }
        while !metadata.isAtEnd {
            let tag: Tag = try metadata.tag()
            guard tag.number == ObjectMetaNumbers.labels else {
                try metadata.skip(tag)
                continue
            }
            let entry = try object.subrange(try metadata.delimited(tag)).mapEntry()
            if isWanted(entry.key, entry.value) {
                return TextBytes(cursor: object.subrange(entry.value))
            }
        }
        return nil
    }
}

extension LabelSelector {
    /// Whether the selector matches the labels in the bytes of an object. A short selector allocates nothing.
    public func matches(object bytes: RawSpan) -> Bool {
        bytes.withCursor { matches(EncodedLabels(object: $0)) }
    }
}
