/// The position of a field in a message: the offsets of its first and its last tag.
struct FieldExtent: BitwiseCopyable {
    private let offsets: UInt64

    @inline(__always)
    init(first: Int, last: Int) {
        offsets = UInt64(truncatingIfNeeded: first) | UInt64(truncatingIfNeeded: last) << 32
    }

    var first: Int { Int(offsets & 0xffff_ffff) }
    var last: Int { Int(offsets >> 32) }
}

/// The fields of nested messages. Grows to the size that the deepest message needs, and never shrinks.
@safe struct FieldExtentStack: ~Copyable {
    private var base: UnsafeMutablePointer<FieldExtent>
    /// Small enough at first for the allocator's fast path.
    private var capacity = 128
    private var count = 0

    init() {
        unsafe base = .allocate(capacity: capacity)
        unsafe base.initialize(repeating: FieldExtent(first: 0, last: 0), count: capacity)
    }

    deinit { unsafe base.deallocate() }

    mutating func removeAll() { count = 0 }

    /// Reserves `extra` uninitialized elements and returns the index of the first.
    @inline(__always)
    mutating func push(_ extra: Int) -> Int {
        if capacity - count < extra { grow(extra) }
        defer { count += extra }
        return count
    }

    @inline(__always)
    mutating func pop(_ extra: Int) {
        precondition(extra <= count, "more popped than pushed")
        count -= extra
    }

    private mutating func grow(_ extra: Int) {
        let wider = max(capacity * 2, count + extra)
        let copy = UnsafeMutablePointer<FieldExtent>.allocate(capacity: wider)
        unsafe copy.initialize(repeating: FieldExtent(first: 0, last: 0), count: wider)
        unsafe copy.update(from: base, count: count)
        unsafe base.deallocate()
        unsafe base = copy
        capacity = wider
    }

    @inline(__always)
    subscript(index: Int) -> FieldExtent {
        get {
            precondition(index >= 0 && index < count, "no such field")
            return unsafe base[index]
        }
        set {
            precondition(index >= 0 && index < count, "no such field")
            unsafe base[index] = newValue
        }
    }
}
