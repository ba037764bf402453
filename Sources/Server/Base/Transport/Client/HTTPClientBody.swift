/// A response's body. Releasing it before its end closes its connection, or its stream in HTTP/2.
public final class HTTPClientBody: Sendable {
    private enum Source {
        case connection(IncomingBody, ClientConnection)
        case stream(HTTP2Call)
    }

    private let source: Source

    init(_ incoming: IncomingBody, _ connection: ClientConnection) { source = .connection(incoming, connection) }

    init(_ call: HTTP2Call) { source = .stream(call) }

    deinit { release() }

    /// Returns the whole body.
    ///
    /// - Throws: ``RequestBodyError``, as for a server's handler.
    public func collect(upTo bytesMax: Int) async throws(RequestBodyError) -> [UInt8] {
        if case .connection(let incoming, _) = source {
            return try await cancellable { () async throws(RequestBodyError) in
                try await incoming.collect(upTo: bytesMax)
            }
        }
        var bytes: [UInt8] = []
        while let part = try await next() {
            bytes += part
            guard bytes.count <= bytesMax else { throw .tooLarge(bytesMax: bytesMax) }
        }
        return bytes
    }

    /// Returns the bytes received since the last call, and waits if there are none; nil at the end. Cancelling
    /// the task releases the body.
    public func next() async throws(RequestBodyError) -> [UInt8]? {
        try await cancellable { () async throws(RequestBodyError) -> [UInt8]? in
            switch self.source {
            case .connection(let incoming, _): return try await incoming.next()
            case .stream(let call):
                do throws(HTTPClientError) { return try await call.next() } catch {
                    if case .timedOut = error { throw .tooSlow }
                    throw .disconnected
                }
            }
        }
    }

    /// Releases the body if the task is cancelled during `work`.
    func cancellable<Value: Sendable, Failure: Error>(
        _ work: @Sendable () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let result: Result<Value, Failure> = await withTaskCancellationHandler {
            do throws(Failure) { return .success(try await work()) } catch { return .failure(error) }
        } onCancel: {
            release()
        }
        return try result.get()
    }

    private func release() {
        switch source {
        case .connection(let incoming, let connection): connection.release(incoming)
        case .stream(let call): Task { await call.release() }
        }
    }
}
