private import SwiftShims

/// Bytes that are created once and never freed, such as the name of a field.
@safe struct FixedBytes: @unchecked Sendable {
    let start: UnsafePointer<UInt8>
    let count: Int

    static let empty = FixedBytes("")

    init(_ text: StaticString) {
        unsafe start = text.utf8Start
        count = text.utf8CodeUnitCount
    }

    /// A copy of `text` that is never freed: for the schema, whose types are never freed either.
    init(immortal text: String) {
        let bytes = Array(text.utf8)
        let copy = UnsafeMutablePointer<UInt8>.allocate(capacity: max(1, bytes.count))
        for (index, byte) in bytes.enumerated() { unsafe copy[index] = byte }
        unsafe start = UnsafePointer(copy)
        count = bytes.count
    }

    subscript(index: Int) -> UInt8 {
        precondition(index >= 0 && index < count, "read past the end of bytes")
        return unsafe start[index]
    }

    private init(_ other: FixedBytes, _ range: Range<Int>) {
        precondition(range.lowerBound >= 0 && range.upperBound <= other.count, "part is outside of bytes")
        unsafe start = unsafe other.start + range.lowerBound
        count = range.count
    }

    func dropFirst() -> FixedBytes { FixedBytes(self, 1..<count) }

    func precedes(_ other: FixedBytes) -> Bool {
        for index in 0..<min(count, other.count) where self[index] != other[index] { return self[index] < other[index] }
        return count < other.count
    }

    var text: String { unsafe String(decoding: buffer, as: UTF8.self) }

    var buffer: UnsafeBufferPointer<UInt8> {
        unsafe UnsafeBufferPointer(start: start, count: count)
    }
}

/// A reference to an object that is never freed, which copies without a retain.
@safe struct FixedReference<Object: AnyObject & Sendable>: @unchecked Sendable {
    private let reference: Unmanaged<Object>

    init(immortal object: Object) { unsafe reference = .passUnretained(object) }

    @inline(__always)
    var object: Object { unsafe reference.takeUnretainedValue() }
}

/// References that are set once, before the first read, and never freed.
///
/// Reading a variable of a class costs a check for exclusive access, and reading an array of references also costs a
/// retain. Both were measurable in every decoder.
@safe struct FixedReferences<Object: AnyObject & Sendable>: @unchecked Sendable {
    private let start: UnsafeMutablePointer<Unmanaged<Object>?>
    let count: Int

    init(count: Int) {
        self.count = count
        unsafe start = .allocate(capacity: max(1, count))
        for index in 0..<count { unsafe start[index] = nil }
    }

    func set(_ object: Object, at index: Int) {
        precondition(index >= 0 && index < count, "set outside of a table")
        let reference: Unmanaged<Object> = unsafe .passRetained(object)
        // Retains and releases then only read the object's count, so that cores do not take it from each other.
        unsafe _swift_stdlib_immortalize(reference.toOpaque())
        unsafe start[index] = reference
    }

    /// Nil if the index is out of range or has no reference.
    @inline(__always)
    subscript(index: Int) -> Object? {
        guard index >= 0, index < count else { return nil }
        return unsafe start[index]?.takeUnretainedValue()
    }
}

/// Rows that are created once and never freed: the transcoder's form of the schema.
///
/// Reading a row of an array of a class costs a retain and a release; reading one of these, a load.
@safe struct FixedTable<Row: BitwiseCopyable>: @unchecked Sendable {
    private let start: UnsafePointer<Row>
    let count: Int

    init(immortal rows: [Row]) {
        let copy = UnsafeMutablePointer<Row>.allocate(capacity: max(1, rows.count))
        unsafe rows.withUnsafeBufferPointer {
            if let base = $0.baseAddress { unsafe copy.initialize(from: base, count: rows.count) }
        }
        unsafe start = UnsafePointer(copy)
        count = rows.count
    }

    @inline(__always)
    subscript(index: Int) -> Row {
        precondition(index >= 0 && index < count, "read past the end of a table")
        return unsafe start[index]
    }
}
