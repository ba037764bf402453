extension RawSpan {
    /// A copy of the bytes, which are valid only during the store's call.
    package var array: [UInt8] {
        unsafe withUnsafeBytes { unsafe [UInt8]($0) }
    }
}
