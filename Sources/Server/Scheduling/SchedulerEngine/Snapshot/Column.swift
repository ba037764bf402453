/// A fixed-size array of numbers, aligned to 64 bytes and initialized to zero. Strategies read and write this
/// memory.
///
/// Owns its memory and frees it exactly once. Not safe for concurrent use.
@safe final class Column<Element: BitwiseCopyable & ExpressibleByIntegerLiteral> {
    let count: Int
    private let memory: UnsafeMutableBufferPointer<Element>

    init(count: Int) {
        self.count = count
        let bytes = UnsafeMutableRawBufferPointer.allocate(
            byteCount: max(count, 1) * MemoryLayout<Element>.stride, alignment: 64)
        // The memory is bound to one type only, and completely initialized.
        unsafe memory = bytes.bindMemory(to: Element.self)
        unsafe memory.initialize(repeating: 0)
    }

    deinit { unsafe memory.deallocate() }

    subscript(index: Int) -> Element {
        get {
            precondition(index >= 0 && index < count)
            return unsafe memory[index]
        }
        set {
            precondition(index >= 0 && index < count)
            unsafe memory[index] = newValue
        }
    }

    /// Returns an element without a bounds check, for loops over all nodes that run for each pod.
    @unsafe func unchecked(_ index: Int) -> Element { unsafe memory[index] }

    /// Address of the first element, for the C structs of the strategy interface.
    @unsafe var base: UnsafePointer<Element> {
        // An allocated buffer has an address.
        unsafe UnsafePointer(memory.baseAddress.unsafelyUnwrapped)
    }

    @unsafe var mutableBase: UnsafeMutablePointer<Element> {
        unsafe memory.baseAddress.unsafelyUnwrapped
    }

    func fill(with element: Element) { unsafe memory.update(repeating: element) }

    func copy(from other: Column<Element>) {
        precondition(other.count == count)
        unsafe memory.baseAddress.unsafelyUnwrapped.update(from: other.base, count: count)
    }
}
