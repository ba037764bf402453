internal import CFastGzip

/// One gzip stream.
protocol GzipStream: AnyObject {
    /// Returns the output that is ready, which may be empty.
    ///
    /// - Parameter bytes: At most ``Deflater/pieceBytesMax``.
    func push(_ bytes: ArraySlice<UInt8>) -> [UInt8]
    /// Returns the rest of the output.
    func finish() -> [UInt8]
}

/// Compresses with ISA-L, which is 8 to 19 times as fast as zlib. Owns its state (about 220 KB) and frees it.
@safe final class FastDeflater: GzipStream {
    private static let outputBytes: Int = 65_536
    private let stream: OpaquePointer

    /// Returns nil if the system lacks the library, or memory.
    init?() {
        guard let stream = unsafe martlet_fast_gzip_create() else { return nil }
        unsafe self.stream = unsafe stream
    }

    deinit { unsafe martlet_fast_gzip_destroy(stream) }

    func push(_ bytes: ArraySlice<UInt8>) -> [UInt8] { compress(bytes, isLast: false) }

    func finish() -> [UInt8] { compress([], isLast: true) }

    private func compress(_ bytes: ArraySlice<UInt8>, isLast: Bool) -> [UInt8] {
        precondition(bytes.count <= Deflater.pieceBytesMax)
        return unsafe bytes.withUnsafeBufferPointer { input in
            unsafe martlet_fast_gzip_write(stream, input.baseAddress, UInt32(input.count), isLast)
            var output = read()
            var isFull = output.count == Self.outputBytes
            while isFull {
                let piece = read()
                output += piece
                isFull = piece.count == Self.outputBytes
            }
            return output
        }
    }

    private func read() -> [UInt8] {
        unsafe [UInt8](unsafeUninitializedCapacity: Self.outputBytes) { buffer, count in
            count = Int(unsafe martlet_fast_gzip_read(stream, buffer.baseAddress, UInt32(Self.outputBytes)))
        }
    }
}
