/// Keeps a large value on the heap, so that a copy takes one retain.
///
/// It is sendable because a box is changed only while it has one owner.
struct CopyOnWrite<Value: Sendable>: @unchecked Sendable {
    private final class Box {
        /// The accesses of the wrapper are exclusive already.
        @exclusivity(unchecked) var value: Value

        init(_ value: consuming Value) { unsafe self.value = value }
    }

    private var box: Box

    init(_ value: consuming Value) { box = Box(value) }

    var value: Value {
        @inline(__always) _read { yield unsafe box.value }
        @inline(__always) _modify {
            if !isKnownUniquelyReferenced(&box) { copyBox() }
            yield unsafe &box.value
        }
    }

    @inline(never)
    private mutating func copyBox() { box = Box(unsafe box.value) }
}
