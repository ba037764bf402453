internal import CZlib

/// Decompresses a gzip stream in pieces. The stream has several members if files were concatenated.
@safe public final class Inflater {
    private static let pieceBytes: Int = 65_536
    private let stream: UnsafeMutablePointer<z_stream>
    /// Whether the input so far ends with a complete member.
    public private(set) var isComplete: Bool = false

    public init() throws(GzippedMessage.Failure) {
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        unsafe stream.initialize(to: z_stream())
        guard unsafe martlet_gunzip_init(stream) == Z_OK else {
            unsafe stream.deallocate()
            throw .outOfMemory
        }
        unsafe self.stream = unsafe stream
    }

    deinit {
        unsafe inflateEnd(stream)
        unsafe stream.deallocate()
    }

    /// Returns the next piece of the output, and removes the input that it has used. Nil if it needs more input.
    public func next(from input: inout ArraySlice<UInt8>) throws(GzippedMessage.Failure) -> [UInt8]? {
        while true {
            // Some versions of tar pad what they write to a pipe.
            if isComplete { input = input.drop { $0 == 0 } }
            if isComplete, input.isEmpty { return nil }
            if isComplete { unsafe inflateReset(stream) }
            var status = Z_OK
            let offered = UInt32(clamping: input.count)
            let piece = unsafe input.withUnsafeBufferPointer { source in
                unsafe [UInt8](unsafeUninitializedCapacity: Self.pieceBytes) { target, count in
                    // zlib only reads the source, and uses both pointers only during this call.
                    unsafe stream.pointee.next_in = UnsafeMutablePointer(mutating: source.baseAddress)
                    unsafe stream.pointee.avail_in = offered
                    unsafe stream.pointee.next_out = target.baseAddress
                    unsafe stream.pointee.avail_out = UInt32(target.count)
                    status = unsafe inflate(stream, Z_NO_FLUSH)
                    unsafe count = target.count - Int(stream.pointee.avail_out)
                }
            }
            input = unsafe input.dropFirst(Int(offered - stream.pointee.avail_in))
            isComplete = status == Z_STREAM_END
            if status == Z_BUF_ERROR { return nil }
            guard status == Z_OK || isComplete else { throw status == Z_MEM_ERROR ? .outOfMemory : .damaged }
            if !piece.isEmpty { return piece }
        }
    }
}
