/// An array at a fixed address, for the C structs of the strategy interface. Owns its memory.
@safe final class CArray<Element> {
    private let memory: UnsafeMutablePointer<Element>
    private let count: Int

    init(_ elements: [Element]) {
        count = elements.count
        unsafe memory = .allocate(capacity: max(count, 1))
        unsafe memory.initialize(from: elements, count: count)
    }

    deinit {
        unsafe memory.deinitialize(count: count)
        unsafe memory.deallocate()
    }

    @unsafe var base: UnsafePointer<Element> { unsafe UnsafePointer(memory) }
}

/// C structs, and an array of pointers to them.
@safe final class CPointers<Element> {
    let count: Int
    private let elements: CArray<Element>
    private let pointers: CArray<UnsafePointer<Element>?>

    init(_ elements: [Element]) {
        let stored = CArray(elements)
        count = elements.count
        self.elements = stored
        unsafe pointers = CArray(elements.indices.map { unsafe stored.base + $0 })
    }

    @unsafe var base: UnsafePointer<UnsafePointer<Element>?> { unsafe pointers.base }
}

/// C strings, and an array of pointers to them.
@safe final class CStrings {
    private let strings: [CArray<CChar>?]
    private let pointers: CArray<UnsafePointer<CChar>?>

    init(_ texts: [String?]) {
        strings = texts.map { text in text.map { CArray(Array($0.utf8CString)) } }
        unsafe pointers = CArray(strings.map { unsafe $0?.base })
    }

    @unsafe var base: UnsafePointer<UnsafePointer<CChar>?> { unsafe pointers.base }
}
