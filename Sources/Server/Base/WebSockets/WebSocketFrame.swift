/// A part of a WebSocket's message (RFC 6455, 5.2).
public struct WebSocketFrame: Equatable, Sendable {
    public enum Kind: UInt8, Sendable {
        case continuation = 0
        case text = 1
        case binary = 2
        case close = 8
        case ping = 9
        case pong = 10
    }

    public var kind: Kind
    public var payload: [UInt8]

    public init(kind: Kind, payload: [UInt8]) { (self.kind, self.payload) = (kind, payload) }

    /// A whole message as a server sends it, without a mask.
    public var bytes: [UInt8] {
        var bytes = [0x80 | kind.rawValue]
        let count = payload.count
        switch count {
        case ...125: bytes.append(UInt8(count))
        case ...0xFFFF: bytes += [126, UInt8(count >> 8), UInt8(count & 0xFF)]
        default: bytes += [127] + (0..<8).reversed().map { UInt8(truncatingIfNeeded: count >> ($0 * 8)) }
        }
        return bytes + payload
    }
}

/// Reads the frames of a client that has nothing to say but pings and its farewell.
public struct WebSocketFrameReader {
    /// Why bytes are no frames.
    public enum Problem: Error { case malformed, tooLarge }

    /// Clients should send no messages, so only small ones are read, and forgotten.
    public static let payloadBytesMax = 65_536

    private var pending: [UInt8] = []

    public init() {}

    public mutating func append(_ bytes: [UInt8]) { pending += bytes }

    /// Returns the next whole frame; nil if more bytes are needed.
    public mutating func next() throws(Problem) -> WebSocketFrame? {
        guard pending.count >= 2 else { return nil }
        // Clients mask all that they send.
        guard let kind = WebSocketFrame.Kind(rawValue: pending[0] & 0x0F), pending[1] & 0x80 != 0 else {
            throw .malformed
        }
        let short = Int(pending[1] & 0x7F)
        let lengthBytes = short == 126 ? 2 : short == 127 ? 8 : 0
        let start = 2 + lengthBytes + 4
        guard pending.count >= start else { return nil }
        var count = short
        if lengthBytes > 0 {
            let length = pending[2..<2 + lengthBytes].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            guard length <= UInt64(Self.payloadBytesMax) else { throw .tooLarge }
            count = Int(length)
        }
        guard pending.count >= start + count else { return nil }
        let mask = pending[start - 4..<start]
        let payload = pending[start..<start + count].enumerated().map { $1 ^ mask[mask.startIndex + $0 % 4] }
        pending.removeFirst(start + count)
        return WebSocketFrame(kind: kind, payload: payload)
    }
}
