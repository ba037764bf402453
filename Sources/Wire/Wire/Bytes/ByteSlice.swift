/// A part of an array that shares its memory.
struct ByteSlice: Sendable {
    let bytes: [UInt8]
    let range: Range<Int>

    init(_ bytes: [UInt8], _ range: Range<Int>? = nil) {
        self.bytes = bytes
        self.range = range ?? bytes.indices
    }

    /// A copy, unless it is the whole array.
    var array: [UInt8] { range.count == bytes.count ? bytes : Array(bytes[range]) }
}

extension Message {
    /// Returns the JSON in a field of the kind `raw` without copying it; nil if the field is absent.
    func rawBytes(_ number: Int) -> ByteSlice? {
        guard case .encoded(let bytes, let part) = storage else {
            if case .bytes(let json)? = self[number] { return ByteSlice(json) }
            return nil
        }
        return bytes.withCursor { all in
            var cursor: ByteCursor = all.subrange(part.range)
            guard cursor.seekContent(number, of: part.type)?.kind == .raw else { return nil }
            var wrapper: ByteCursor = all.subrange(cursor.knownPart())
            return wrapper.skipTag(1) ? ByteSlice(bytes, wrapper.knownPart()) : ByteSlice([])
        }
    }
}
