/// The UTF-8 bytes of a text, or a part of them. Faster to read than a string's own view.
///
/// It must not outlive the `withBytes` that created it.
struct TextBytes: RandomAccessCollection {
    let cursor: ByteCursor

    @inline(__always) var startIndex: Int { cursor.position }
    @inline(__always) var endIndex: Int { cursor.end }

    @inline(__always) subscript(index: Int) -> UInt8 { cursor[index] }
    @inline(__always) subscript(range: Range<Int>) -> TextBytes { TextBytes(cursor: cursor.subrange(range)) }
}

extension String {
    @inline(__always)
    func withBytes<Result>(_ body: (TextBytes) -> Result) -> Result {
        var text = self
        return text.withCursor { body(TextBytes(cursor: $0)) }
    }
}
