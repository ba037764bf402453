import Glibc

extension RawSpan {
    /// A copy of the bytes, which are valid only during the store's call.
    package var array: [UInt8] {
        unsafe withUnsafeBytes { unsafe [UInt8]($0) }
    }

    func hasSameBytes(as other: [UInt8]) -> Bool {
        guard byteCount == other.count else { return false }
        return unsafe withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress else { return true }
            return unsafe memcmp(start, other, other.count) == 0
        }
    }
}
