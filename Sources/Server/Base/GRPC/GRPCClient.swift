import Synchronization
public import Transport

/// A connection to a gRPC server, for many calls at the same time.
public final class GRPCClient: Sendable {
    private let client: HTTP2Client
    private let headers: HTTPHeaders
    private let messageBytesMax: Int

    /// Connects.
    ///
    /// - Parameter messageBytesMax: Of the server's messages.
    /// - Throws: UNAVAILABLE if the server cannot be reached.
    public init(
        _ configuration: HTTPClientConfiguration, loops: HTTPClientLoops, userAgent: String,
        messageBytesMax: Int = GRPCServer.messageBytesMax
    ) async throws(GRPCStatus) {
        do throws(HTTPClientError) { client = try await HTTP2Client(configuration, loops: loops) } catch {
            throw GRPCStatus(error)
        }
        headers = Self.headers(userAgent: userAgent)
        self.messageBytesMax = messageBytesMax
    }

    static func headers(userAgent: String) -> HTTPHeaders {
        ["te": "trailers", "content-type": "application/grpc", "user-agent": userAgent]
    }

    /// Begins a call whose messages go both ways.
    ///
    /// - Parameters:
    ///   - method: `/martlet.bulk.v1.Bulk/Submit`
    ///   - metadata: Further fields of the request.
    ///   - timeout: For the whole call; nil for one without an end.
    public func begin(
        _ method: String, metadata: HTTPHeaders = [:], timeout: Duration? = nil
    ) async throws(GRPCStatus) -> GRPCClientCall {
        var fields = headers
        for (name, value) in metadata { fields.add(name, value) }
        do throws(HTTPClientError) {
            return GRPCClientCall(
                try await client.begin(target: method, headers: fields, timeout: timeout),
                messageBytesMax: messageBytesMax)
        } catch { throw GRPCStatus(error) }
    }

    /// Sends one message, and returns the server's.
    ///
    /// - Throws: The status of the call if it is not a success.
    public func call(
        _ method: String, _ message: [UInt8], metadata: HTTPHeaders = [:], timeout: Duration? = nil
    ) async throws(GRPCStatus) -> [UInt8] {
        try await client.onConnectionThread { () -> Result<[UInt8], GRPCStatus> in
            do throws(GRPCStatus) { return .success(try await exchange(method, message, metadata, timeout)) } catch {
                return .failure(error)
            }
        }.get()
    }

    private func exchange(
        _ method: String, _ message: [UInt8], _ metadata: HTTPHeaders, _ timeout: Duration?
    ) async throws(GRPCStatus) -> [UInt8] {
        let call = try await begin(method, metadata: metadata, timeout: timeout)
        await call.finish(with: message)
        let response = Mutex<[UInt8]?>(nil)
        try await call.forEachMessage { message in response.withLock { $0 = message } }
        guard let response = response.withLock({ $0 }) else { throw GRPCStatus(.internalError, "no message came") }
        return response
    }

    /// Whether calls can begin.
    public var isOpen: Bool { get async { await client.isOpen } }

    /// Closes the connection. Calls on it fail.
    public func close() async { await client.close() }
}
