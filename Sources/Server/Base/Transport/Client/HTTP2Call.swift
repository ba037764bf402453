/// A request over HTTP/2 whose body is sent while the response arrives.
public final class HTTP2Call: Sendable {
    private let connection: HTTP2ClientConnection
    private let stream: HTTP2ClientStream

    init(_ connection: HTTP2ClientConnection, _ stream: HTTP2ClientStream) {
        (self.connection, self.stream) = (connection, stream)
    }

    /// Sends a part of the body, and returns when the server can receive more.
    public func write(_ bytes: [UInt8]) async throws(HTTPClientError) {
        try await onLoop { stream in await stream.write(bytes) }.get()
    }

    /// Ends the body, after `bytes` if there are any.
    public func finish(with bytes: [UInt8] = []) async { await onLoop { $0.finish(with: bytes) } }

    /// Waits for the head of the response.
    public func head() async throws(HTTPClientError) -> (status: Int, headers: HTTPHeaders) {
        let head = try await onLoop { stream in await stream.head() }.get()
        return (head.status, head.headers)
    }

    /// Returns the next bytes of the response's body; nil at its end. Supports one reader.
    public func next() async throws(HTTPClientError) -> [UInt8]? {
        try await onLoop { stream in await stream.next() }.get()
    }

    /// Returns the fields after the response's body, once that has ended.
    public func trailers() async -> HTTPHeaders { await onLoop { $0.trailers } }

    /// Gives up the rest of the response. Whoever waits for it gets an error.
    public func cancel() async { await onLoop { $0.cancel() } }

    /// Gives up the response, including what has arrived.
    func release() async { await onLoop { $0.release() } }

    private func onLoop<Value: Sendable>(_ work: @Sendable (HTTP2ClientStream) async -> Value) async -> Value {
        let stream = stream
        return await connection.onLoop { _ in await work(stream) }
    }
}
