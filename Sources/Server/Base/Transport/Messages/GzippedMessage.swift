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

    /// - Parameter level: From 1, the fastest, to 9.
    public static func compress(_ bytes: [UInt8], level: Int32 = 1) throws(Failure) -> [UInt8] {
        guard let deflater = Deflater(level: level) else { throw .outOfMemory }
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
        let inflater = try Inflater()
        var input = bytes[...]
        var output: [UInt8] = []
        while let piece = try inflater.next(from: &input) {
            guard output.count + piece.count <= bytesMax else { throw .tooLarge }
            output += piece
        }
        guard inflater.isComplete else { throw .damaged }
        return output
    }
}
