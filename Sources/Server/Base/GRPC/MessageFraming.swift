/// Finds the messages in the body of a call. Each has a byte that is 1 if it is compressed, and four bytes of length,
/// the highest first.
package struct MessageSplitter {
    struct Frame: Equatable {
        var isCompressed: Bool
        var bytes: [UInt8]
    }

    static let headBytes = 5

    private let messageBytesMax: Int
    private var pending: [UInt8] = []
    /// Bytes of `pending` that were already returned.
    private var offset = 0

    init(messageBytesMax: Int) { self.messageBytesMax = messageBytesMax }

    /// Whether a part of a message has arrived.
    var isWithinMessage: Bool { offset < pending.count }

    mutating func append(_ bytes: [UInt8]) {
        if offset == pending.count {
            (pending, offset) = (bytes, 0)
        } else {
            if offset > 0 { pending.removeSubrange(..<offset) }
            offset = 0
            pending += bytes
        }
    }

    /// Returns the head of the next message; nil if it is not complete.
    ///
    /// - Throws: RESOURCE_EXHAUSTED as soon as the length of a larger message is known, INTERNAL for a wrong first byte.
    func head() throws(GRPCStatus) -> (isCompressed: Bool, length: Int)? {
        let start = offset + Self.headBytes
        guard start <= pending.count else { return nil }
        guard pending[offset] <= 1 else {
            throw GRPCStatus(.internalError, "a message begins with \(pending[offset]), which is neither 0 nor 1")
        }
        let length = pending[(offset + 1)..<start].reduce(0) { $0 << 8 | Int($1) }
        guard length <= messageBytesMax else { throw .tooLarge(bytesMax: messageBytesMax, received: length) }
        return (pending[offset] == 1, length)
    }

    /// Returns the next message; nil if it is not complete.
    ///
    /// - Throws: As ``head()``.
    mutating func next() throws(GRPCStatus) -> Frame? {
        let start = offset + Self.headBytes
        guard let head = try head(), start + head.length <= pending.count else { return nil }
        offset = start + head.length
        let frame = Frame(isCompressed: head.isCompressed, bytes: Array(pending[start..<offset]))
        // An idle call does not keep the bytes of its last message.
        if offset > pending.count / 2 { (pending, offset) = (Array(pending[offset...]), 0) }
        return frame
    }

    /// Returns a message with its head.
    static func frame(_ message: [UInt8], isCompressed: Bool) -> [UInt8] {
        let length = UInt32(message.count)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(message.count + headBytes)
        bytes.append(isCompressed ? 1 : 0)
        for shift: UInt32 in [24, 16, 8, 0] { bytes.append(UInt8(truncatingIfNeeded: length >> shift)) }
        bytes += message
        return bytes
    }
}

extension GRPCStatus {
    static func tooLarge(bytesMax: Int, received: Int? = nil) -> GRPCStatus {
        let size = received.map { " of \($0) bytes" } ?? ""
        return GRPCStatus(.resourceExhausted, "the message\(size) is larger than the limit of \(bytesMax) bytes")
    }
}
