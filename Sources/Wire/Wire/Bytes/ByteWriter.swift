/// A buffer to which bytes are appended.
@safe public struct ByteWriter: ~Copyable {
    private var base: UnsafeMutablePointer<UInt8>
    private var capacity: Int
    /// Bytes written so far.
    public private(set) var count = 0
    /// Whether an object in a raw field of another one is being written.
    var isWithinEnvelope = false
    /// Whether JSON includes the kind of nested objects where a server adds it.
    var addsKinds = true
    /// Whether protobuf has fields that are empty, if Go's structures always have them.
    var addsEmptyFields = false
    /// Whether protobuf has a value that a decoder would change or refuse, such as a number that is too large.
    var hasIrregularValue = false

    public init(capacity: Int = 1024) {
        self.capacity = max(64, capacity)
        unsafe base = .allocate(capacity: self.capacity)
    }

    deinit { unsafe base.deallocate() }

    /// Removes all bytes, but keeps the memory.
    public mutating func removeAll() { count = 0 }

    /// Removes everything after the first `count` bytes.
    mutating func truncate(to count: Int) {
        precondition(count <= self.count)
        self.count = count
    }

    /// Calls `body` with the written bytes.
    public borrowing func withBytes<Result, Failure>(
        _ body: (RawSpan) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try body(unsafe RawSpan(_unsafeStart: UnsafeRawPointer(base), byteCount: count))
    }

    /// A copy of the written bytes.
    public borrowing func array() -> [UInt8] {
        unsafe Array(UnsafeBufferPointer(start: base, count: count))
    }

    /// The written bytes as a text, with U+FFFD in place of invalid UTF-8.
    var text: String { unsafe String(decoding: UnsafeBufferPointer(start: base, count: count), as: UTF8.self) }

    /// Reserves memory for `extra` more bytes.
    @inline(__always)
    public mutating func reserve(_ extra: Int) {
        if capacity - count < extra { grow(extra) }
    }

    @inline(never)
    private mutating func grow(_ extra: Int) {
        let wider = max(capacity * 2, count + extra)
        let copy = UnsafeMutablePointer<UInt8>.allocate(capacity: wider)
        unsafe copy.update(from: base, count: count)
        unsafe base.deallocate()
        unsafe base = copy
        capacity = wider
    }

    @inline(__always)
    public mutating func append(_ byte: UInt8) {
        reserve(1)
        unsafe base[count] = byte
        count += 1
    }

    /// Appends some bytes of a word, beginning with the lowest.
    @inline(__always)
    mutating func append(_ word: UInt64, count byteCount: Int) {
        precondition((0...MemoryLayout<UInt64>.size).contains(byteCount), "a word has eight bytes")
        reserve(MemoryLayout<UInt64>.size)
        unsafe UnsafeMutableRawPointer(base + count).storeBytes(of: word.littleEndian, as: UInt64.self)
        count += byteCount
    }

    @inline(__always)
    mutating func append(_ bytes: UnsafeBufferPointer<UInt8>) {
        guard let start = bytes.baseAddress else { return }
        reserve(bytes.count)
        unsafe Self.copy(bytes.count, from: start, to: base + count)
        count += bytes.count
    }

    /// Most names and values are short, and a call of the C library would cost more than their copy.
    @inline(__always)
    private static func copy(_ count: Int, from source: UnsafeRawPointer, to target: UnsafeMutableRawPointer) {
        /// Copies the first and the last bytes, which may overlap.
        @inline(__always)
        func copyEnds<Word: BitwiseCopyable>(_ word: Word.Type) {
            let last = count - MemoryLayout<Word>.size
            unsafe target.storeBytes(of: source.loadUnaligned(as: word), as: word)
            unsafe target.storeBytes(
                of: source.loadUnaligned(fromByteOffset: last, as: word), toByteOffset: last, as: word)
        }
        switch count {
        case 8...16: copyEnds(UInt64.self)
        case 4..<8: copyEnds(UInt32.self)
        case 17...32: copyEnds((UInt64, UInt64).self)
        default: unsafe target.copyMemory(from: source, byteCount: count)
        }
    }

    @inline(__always)
    mutating func append(_ bytes: FixedBytes) { unsafe append(bytes.buffer) }

    @inline(__always)
    mutating func append(_ cursor: ByteCursor, _ range: Range<Int>) {
        unsafe append(cursor.buffer(range))
    }

    public mutating func append(_ bytes: RawSpan) {
        unsafe bytes.withUnsafeBytes { unsafe append($0.assumingMemoryBound(to: UInt8.self)) }
    }

    public mutating func append(_ bytes: [UInt8]) {
        unsafe bytes.withUnsafeBufferPointer { unsafe append($0) }
    }

    public mutating func append(_ text: StaticString) { append(FixedBytes(text)) }

    @inline(__always)
    public mutating func append(_ text: String) {
        var text = text
        text.withUTF8 { unsafe append($0) }
    }

    /// Overwrites one written byte.
    mutating func set(_ byte: UInt8, at offset: Int) {
        precondition(offset >= 0 && offset < count, "write outside of what was written")
        unsafe base[offset] = byte
    }

    /// Moves everything from `offset` on by `distance` bytes towards the end.
    mutating func shift(from offset: Int, by distance: Int) {
        precondition(offset >= 0 && offset <= count && distance >= 0)
        reserve(distance)
        let start = unsafe base + offset
        unsafe (start + distance).update(from: start, count: count - offset)
        count += distance
    }

    /// The last byte, or nil if there is none.
    var last: UInt8? { count == 0 ? nil : unsafe base[count - 1] }
}
