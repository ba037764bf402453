import Glibc

// Most bytes of a dump or a data file are only scanned, which the C library does many times faster than a loop.
extension [UInt8] {
    func offset(of byte: UInt8, in range: Range<Int>) -> Int? {
        precondition(range.lowerBound >= 0 && range.upperBound <= count, "a range outside of the bytes")
        return unsafe withUnsafeBytes { buffer in
            guard let base = buffer.baseAddress,
                let found = unsafe memchr(base + range.lowerBound, Int32(byte), range.upperBound - range.lowerBound)
            else { return nil }
            return unsafe UnsafeRawPointer(found) - base
        }
    }

    func offset(of word: StaticString, in range: Range<Int>) -> Int? {
        var start = range.lowerBound
        while let found = unsafe offset(of: word.utf8Start.pointee, in: start..<range.upperBound) {
            if found + word.utf8CodeUnitCount <= range.upperBound, has(word, at: found) { return found }
            start = found + 1
        }
        return nil
    }

    func has(_ word: StaticString, in range: Range<Int>) -> Bool { offset(of: word, in: range) != nil }

    func has(_ word: StaticString, at offset: Int) -> Bool {
        guard offset >= 0, offset + word.utf8CodeUnitCount <= count else { return false }
        return unsafe withUnsafeBytes { buffer in
            guard let base = buffer.baseAddress else { return false }
            return unsafe memcmp(base + offset, word.utf8Start, word.utf8CodeUnitCount) == 0
        }
    }

    /// The offset after the next line feed, or the end.
    func endOfLine(from start: Int) -> Int { offset(of: 0x0a, in: start..<count).map { $0 + 1 } ?? count }

    /// The offset of the first byte that is not white space, or the end of the range.
    func skippingSpace(_ range: Range<Int>) -> Int {
        var index = range.lowerBound
        while index < range.upperBound, self[index].isSpace { index += 1 }
        return index
    }
}

extension UInt8 {
    var isSpace: Bool { self == 0x20 || self == 0x0a || self == 0x0d || self == 0x09 }
}
