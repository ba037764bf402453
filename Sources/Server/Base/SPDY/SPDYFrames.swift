/// The frames of SPDY/3.1 that commands need. The client opens all streams; the server opens none.
public enum SPDYFrames {
    private static let synStream: UInt8 = 1
    private static let synReply: UInt8 = 2
    private static let ping: UInt8 = 6
    private static let dataBytesMax = (1 << 24) - 1

    /// Opens the streams 1, 3, 5, ... with a header field for the purpose of each.
    public static func opening(_ types: [String]) -> [UInt8] {
        var bytes: [UInt8] = []
        for (index, type) in types.enumerated() {
            // All header blocks are one zlib stream. Blocks without compression need no dictionary.
            var payload = number(UInt32(2 * index + 1))
            payload += [0, 0, 0, 0, 0, 0]
            if index == 0 { payload += [0x78, 0x01] }
            payload += stored(header("streamtype", type))
            payload += stored([])
            bytes += control(synStream, payload)
        }
        return bytes
    }

    /// Accepts a stream that the client has opened.
    ///
    /// - Parameter isFirst: Whether this is the first reply on the connection.
    public static func reply(to stream: UInt32, isFirst: Bool) -> [UInt8] {
        var payload = number(stream)
        if isFirst { payload += [0x78, 0x01] }
        payload += stored(number(0))
        payload += stored([])
        return control(synReply, payload)
    }

    public static func data(_ bytes: [UInt8], stream: UInt32, isLast: Bool = false) -> [UInt8] {
        var frames: [UInt8] = []
        var rest = bytes[...]
        repeat {
            let part = rest.prefix(dataBytesMax)
            rest = rest.dropFirst(part.count)
            frames += number(stream)
            frames.append(isLast && rest.isEmpty ? 1 : 0)
            frames += number(UInt32(part.count)).dropFirst()
            frames += part
        } while !rest.isEmpty
        return frames
    }

    /// Answers a ping with its own payload.
    public static func pong(_ payload: [UInt8]) -> [UInt8] { control(ping, payload) }

    private static func control(_ kind: UInt8, _ payload: [UInt8]) -> [UInt8] {
        var frame: [UInt8] = [0x80, 3, 0, kind, 0]
        frame += number(UInt32(payload.count)).dropFirst()
        return frame + payload
    }

    /// A header block with one field.
    private static func header(_ name: String, _ value: String) -> [UInt8] {
        var bytes = number(1)
        for text in [name, value] {
            bytes += number(UInt32(text.utf8.count))
            bytes += text.utf8
        }
        return bytes
    }

    /// A block of a deflate stream that is not compressed.
    private static func stored(_ bytes: [UInt8]) -> [UInt8] {
        let count = UInt16(bytes.count)
        var block: [UInt8] = [0]
        for number in [count, ~count] { block += [UInt8(number & 0xFF), UInt8(number >> 8)] }
        return block + bytes
    }

    private static func number(_ number: UInt32) -> [UInt8] {
        [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) }
    }
}

/// Reads the frames of a SPDY server or client. Data is passed on as it arrives.
public struct SPDYFrameReader {
    public enum Part: Equatable, Sendable {
        /// The client has opened a stream.
        case opened(stream: UInt32)
        case data([UInt8], stream: UInt32)
        /// The server sends no more on the stream.
        case end(stream: UInt32)
        case ping([UInt8])
    }

    /// A control frame that no server sends.
    public struct TooLarge: Error {}

    private static let controlBytesMax = 65_536

    private var pending: [UInt8] = []
    /// Of a data frame that has begun.
    private var data: (stream: UInt32, bytesLeft: Int, isLast: Bool)?

    public init() {}

    /// Returns what is complete with `bytes`.
    public mutating func parts(of bytes: [UInt8]) throws(TooLarge) -> [Part] {
        pending += bytes
        var rest = pending[...]
        var parts: [Part] = []
        while let found = try next(&rest) { parts += found }
        pending = Array(rest)
        return parts
    }

    private mutating func next(_ rest: inout ArraySlice<UInt8>) throws(TooLarge) -> [Part]? {
        if let (stream, bytesLeft, isLast) = data {
            guard !rest.isEmpty || bytesLeft == 0 else { return nil }
            let bytes = Array(rest.prefix(bytesLeft))
            rest = rest.dropFirst(bytes.count)
            data = bytes.count < bytesLeft ? (stream, bytesLeft - bytes.count, isLast) : nil
            let end: [Part] = data == nil && isLast ? [.end(stream: stream)] : []
            return (bytes.isEmpty ? [] : [.data(bytes, stream: stream)]) + end
        }
        guard rest.count >= 8 else { return nil }
        let head = Array(rest.prefix(8))
        let (isLast, count) = (head[4] & 1 == 1, Int(Self.number(head[5...])))
        guard head[0] & 0x80 != 0 else {
            data = (Self.number(head[..<4]), count, isLast)
            rest = rest.dropFirst(8)
            return []
        }
        guard count <= Self.controlBytesMax else { throw TooLarge() }
        guard rest.count >= 8 + count else { return nil }
        let payload = Array(rest.dropFirst(8).prefix(count))
        rest = rest.dropFirst(8 + count)
        let stream = Self.number(payload.prefix(4)) & 0x7FFF_FFFF
        switch head[3] {
        case 1: return [.opened(stream: stream)]  // SYN_STREAM
        case 2, 8: return isLast ? [.end(stream: stream)] : []  // SYN_REPLY, HEADERS
        case 3: return [.end(stream: stream)]  // RST_STREAM
        case 6: return [.ping(payload)]
        default: return []
        }
    }

    private static func number(_ bytes: some Sequence<UInt8>) -> UInt32 { bytes.reduce(0) { $0 << 8 | UInt32($1) } }
}
