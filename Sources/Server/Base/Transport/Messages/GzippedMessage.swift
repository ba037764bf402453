internal import CZlib

/// Messages that are compressed one by one with gzip.
public enum GzippedMessage {
    public enum Failure: Error, Equatable {
        /// The bytes are no gzip stream, or end too early.
        case damaged
        /// The message is larger than the limit.
        case tooLarge
        /// zlib cannot allocate memory.
        case outOfMemory
    }

    public static func compress(_ bytes: [UInt8]) throws(Failure) -> [UInt8] {
        guard let deflater = Deflater() else { throw .outOfMemory }
        var output: [UInt8] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            output += deflater.push(rest.prefix(Deflater.pieceBytesMax))
            rest = rest.dropFirst(Deflater.pieceBytesMax)
        }
        return output + deflater.finish()
    }

    /// Compresses what `read` returns, until that is nothing, and passes the result to `write` in pieces.
    ///
    /// - Returns: False if zlib cannot allocate memory.
    public static func compress<Problem: Error>(
        from read: () throws(Problem) -> [UInt8], to write: ([UInt8]) throws(Problem) -> Void
    ) throws(Problem) -> Bool {
        guard let deflater = Deflater() else { return false }
        while true {
            var rest = try read()[...]
            guard !rest.isEmpty else { break }
            while !rest.isEmpty {
                let output = deflater.push(rest.prefix(Deflater.pieceBytesMax))
                if !output.isEmpty { try write(output) }
                rest = rest.dropFirst(Deflater.pieceBytesMax)
            }
        }
        try write(deflater.finish())
        return true
    }

    /// - Parameter bytesMax: Of the result. Memory grows with the actual size.
    public static func expand(_ bytes: [UInt8], upTo bytesMax: Int) throws(Failure) -> [UInt8] {
        var stream = unsafe z_stream()
        guard unsafe martlet_gunzip_init(&stream) == Z_OK else { throw .outOfMemory }
        defer { unsafe inflateEnd(&stream) }
        var output: [UInt8] = []
        let isWhole = try unsafe bytes.withUnsafeBufferPointer { (input) throws(Failure) -> Bool in
            // zlib only reads through this pointer, and only within this block.
            unsafe stream.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
            unsafe stream.avail_in = UInt32(input.count)
            while true {
                var status = Z_OK
                let piece = unsafe [UInt8](unsafeUninitializedCapacity: pieceBytes) { buffer, count in
                    unsafe stream.next_out = buffer.baseAddress
                    unsafe stream.avail_out = UInt32(buffer.count)
                    status = unsafe inflate(&stream, Z_NO_FLUSH)
                    unsafe count = buffer.count - Int(stream.avail_out)
                }
                guard output.count + piece.count <= bytesMax else { throw .tooLarge }
                output += piece
                if status == Z_STREAM_END { return true }
                // Without more input, the next call returns Z_BUF_ERROR.
                guard status == Z_OK else { return false }
            }
        }
        guard isWhole else { throw .damaged }
        return output
    }

    private static let pieceBytes = 32_768
}
