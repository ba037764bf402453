/// A client's request to continue with another protocol on the same connection (RFC 9110, 7.8).
///
/// A handler accepts it with status 101, the response's field `upgrade`, and a streamed body, which is the server's side
/// of the new protocol.
public struct ProtocolUpgrade: Sendable {
    /// `websocket`, `SPDY/3.1`
    public let name: String
    /// The client's side of the new protocol. It begins after the response's head.
    public let input: RequestBody
}

extension HTTP1Head {
    /// The protocol that a request asks for; nil if it has a body or asks for none.
    var upgrade: String? {
        guard versionMinor > 0, framing == .none, headers.hasToken("connection", "upgrade") else { return nil }
        return headers["upgrade"]
    }
}

extension HTTP1Writer {
    /// The head of a 101, with the protocol that its field `upgrade` names.
    static func upgrade(_ head: ResponseHead, date: [UInt8]) -> [UInt8] {
        var output = Array("HTTP/1.1 101 Switching Protocols\r\n".utf8)
        append(head.headers, to: &output)
        output += "connection: Upgrade\r\nupgrade: \(head.headers["upgrade"] ?? "")\r\ndate: ".utf8
        output += date
        output += "\r\n\r\n".utf8
        return output
    }
}

extension RequestBody {
    /// Whether there is no body.
    public var isEmpty: Bool {
        if case .bytes(let bytes) = source { bytes.isEmpty } else { false }
    }

    /// Returns a function for one reader that returns the next bytes, and nil at the end.
    public func reader() -> @Sendable () async throws(RequestBodyError) -> [UInt8]? {
        let reader = Reader(chunks())
        return { () async throws(RequestBodyError) in try await reader.next() }
    }

    /// Used by one task at a time.
    private final class Reader: @unchecked Sendable {
        private var chunks: Chunks

        init(_ chunks: Chunks) { self.chunks = chunks }

        func next() async throws(RequestBodyError) -> [UInt8]? { try await chunks.next() }
    }
}
