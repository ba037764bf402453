/// A request's body that arrives while it is sent, or the client's side of a new protocol.
public struct HTTPClientUpload: Sendable {
    /// How the server recognizes the end.
    public enum Framing: Sendable, Equatable {
        case count(Int)
        case chunked
        /// The connection continues with this protocol if the response is a 101. The response's body is then the server's
        /// side.
        case upgrade(to: String)
    }

    public var framing: Framing
    /// Returns the next bytes, and waits if there are none; nil at the end.
    public var next: @Sendable () async throws(RequestBodyError) -> [UInt8]?

    public init(_ framing: Framing, next: @escaping @Sendable () async throws(RequestBodyError) -> [UInt8]?) {
        self.framing = framing
        self.next = next
    }
}

extension HTTPClientUpload.Framing {
    /// The request's fields, with line ends.
    var fields: String {
        switch self {
        case .count(let count): "content-length: \(count)\r\n"
        case .chunked: "transfer-encoding: chunked\r\n"
        // Servers for SPDY expect a length in a POST.
        case .upgrade(let name): "connection: Upgrade\r\nupgrade: \(name)\r\ncontent-length: 0\r\n"
        }
    }
}

extension HTTPClient {
    /// Sends a request on a connection of its own, and returns the response's head, possibly before the whole body is
    /// sent. The connection is closed when the response's body is released, when either side ends a new protocol, and
    /// when the body cannot be completed. So the request's timeout does not apply.
    public func send(
        _ request: HTTPClientRequest, _ upload: HTTPClientUpload
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        let connection = try await connect()
        let bytes = encode(request, upload.framing)
        guard case .upgrade = upload.framing else {
            return try await connection.send(bytes, kind: request.method == .head ? .head : .plain, timeout: nil) {
                Task { await connection.send(upload) }
            }
        }
        // Go's servers lose the bytes that arrive before they have switched.
        let response = try await connection.send(bytes, kind: .upgrade, timeout: nil)
        if response.status == 101 { Task { await connection.send(upload) } }
        return response
    }
}

extension ClientConnection {
    fileprivate func send(_ upload: HTTPClientUpload) async {
        do {
            while let bytes = try await upload.next() {
                guard upload.framing == .chunked else {
                    try await write(body: bytes)
                    continue
                }
                var chunk: [UInt8] = []
                HTTP1Writer.appendChunkHead(bytes.count, to: &chunk)
                try await write(body: chunk + bytes + [13, 10])
            }
            switch upload.framing {
            case .count: return
            case .chunked: try await write(body: Array("0\r\n\r\n".utf8))
            case .upgrade: cancel()
            }
        } catch {
            // Shows the server that the body is incomplete. The response's reader gets the error.
            cancel()
        }
    }
}
