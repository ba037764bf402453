// Every file that imports Wire handles text as Kubernetes does.
@_exported import ByteText

/// The UTF-8 bytes of a text, or a part of them. Faster to read than a string's own view.
///
/// It must not outlive the `withBytes` that created it.
struct TextBytes: RandomAccessCollection {
    let cursor: ByteCursor

    @inline(__always) var startIndex: Int { cursor.position }
    @inline(__always) var endIndex: Int { cursor.end }

    @inline(__always) subscript(index: Int) -> UInt8 { cursor[index] }
    @inline(__always) subscript(range: Range<Int>) -> TextBytes { TextBytes(cursor: cursor.subrange(range)) }

    /// Negative if these bytes are ordered before the others, and zero if both are the same.
    @inline(__always)
    func compare(_ other: TextBytes) -> Int {
        let common = cursor.commonPrefixCount(other.cursor)
        guard common < cursor.remaining, common < other.cursor.remaining else {
            return cursor.remaining - other.cursor.remaining
        }
        return Int(self[startIndex + common]) - Int(other[other.startIndex + common])
    }
}

extension String {
    @inline(__always)
    func withBytes<Result>(_ body: (TextBytes) -> Result) -> Result {
        var text = self
        return text.withCursor { body(TextBytes(cursor: $0)) }
    }
}
