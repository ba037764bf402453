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
