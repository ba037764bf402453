/// Reads what a client sends over a WebSocket (RFC 6455, 5.2). Data is passed on as it arrives, whatever the size of its
/// frame.
public struct WebSocketInput {
    public enum Part: Equatable, Sendable {
        /// Some bytes of a message, of which there may be more.
        case data([UInt8], isFirst: Bool)
        case ping([UInt8])
        /// With the status code and the reason, if there are any.
        case close([UInt8])
    }

    /// The bytes are no frames.
    public struct Malformed: Error {}

    private struct Frame {
        var kind: WebSocketFrame.Kind
        var isFinal: Bool
        var mask: [UInt8]
        var bytesLeft: UInt64
        /// Of the payload.
        var offset = 0
    }

    private static let controlBytesMax: UInt64 = 125

    /// Bytes that are no complete head, or no complete control frame.
    private var pending: [UInt8] = []
    private var frame: Frame?
    private var isMessageBegun = false

    public init() {}

    /// Returns what is complete with `bytes`.
    public mutating func parts(of bytes: [UInt8]) throws(Malformed) -> [Part] {
        pending += bytes
        var rest = pending[...]
        var parts: [Part] = []
        while let part = try next(&rest) { if let part { parts.append(part) } }
        pending = Array(rest)
        return parts
    }

    /// Returns nil if there are too few bytes, and `.some(nil)` for what nobody needs to know.
    private mutating func next(_ rest: inout ArraySlice<UInt8>) throws(Malformed) -> Part?? {
        if frame == nil { frame = try Self.head(&rest) }
        guard var current = frame else { return nil }
        let isControl = current.kind.rawValue >= WebSocketFrame.Kind.close.rawValue
        if isControl, UInt64(rest.count) < current.bytesLeft { return nil }
        if rest.isEmpty, current.bytesLeft > 0 { return nil }
        let count = Int(min(UInt64(rest.count), current.bytesLeft))
        var payload = Array(rest.prefix(count))
        for index in payload.indices { payload[index] ^= current.mask[(current.offset + index) % 4] }
        rest = rest.dropFirst(count)
        current.bytesLeft -= UInt64(count)
        current.offset += count
        frame = current.bytesLeft > 0 ? current : nil
        switch current.kind {
        case .ping: return .some(.ping(payload))
        case .pong: return .some(nil)
        case .close: return .some(.close(payload))
        case .text, .binary, .continuation:
            let isFirst = !isMessageBegun
            if !payload.isEmpty { isMessageBegun = true }
            if current.bytesLeft == 0, current.isFinal { isMessageBegun = false }
            return .some(payload.isEmpty ? nil : .data(payload, isFirst: isFirst))
        }
    }

    private static func head(_ rest: inout ArraySlice<UInt8>) throws(Malformed) -> Frame? {
        let bytes = Array(rest.prefix(14))
        guard bytes.count >= 2 else { return nil }
        // Clients mask all that they send.
        guard let kind = WebSocketFrame.Kind(rawValue: bytes[0] & 0x0F), bytes[1] & 0x80 != 0 else {
            throw Malformed()
        }
        let short = bytes[1] & 0x7F
        let lengthBytes = short == 126 ? 2 : short == 127 ? 8 : 0
        let count = 2 + lengthBytes + 4
        guard bytes.count >= count else { return nil }
        let length =
            lengthBytes == 0
            ? UInt64(short) : bytes[2..<2 + lengthBytes].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        guard kind.rawValue < WebSocketFrame.Kind.close.rawValue || length <= controlBytesMax else {
            throw Malformed()
        }
        rest = rest.dropFirst(count)
        return Frame(
            kind: kind, isFinal: bytes[0] & 0x80 != 0, mask: Array(bytes[count - 4..<count]), bytesLeft: length)
    }
}
