import Synchronization
public import Transport

/// A method of a service.
public struct GRPCMethod: Sendable {
    /// Header fields of every response.
    let initialMetadata: HTTPHeaders
    /// Whether its calls count towards the server's limit. Those that end at once, or that the method limits, need not.
    let isCounted: Bool
    /// The largest message of a client.
    let messageBytesMax: Int
    let run: @Sendable (GRPCCall) async throws(GRPCStatus) -> Void

    /// - Parameter run: Reads the client's messages and responds. Returns after the last message. Its task is cancelled
    ///   when the client disconnects, at the client's deadline, and when the server stops.
    public init(
        initialMetadata: HTTPHeaders = [:], isCounted: Bool = true, messageBytesMax: Int = GRPCServer.messageBytesMax,
        run: @escaping @Sendable (GRPCCall) async throws(GRPCStatus) -> Void
    ) {
        self.initialMetadata = initialMetadata
        self.isCounted = isCounted
        self.messageBytesMax = messageBytesMax
        self.run = run
    }
}

/// A service with its methods by name.
public struct GRPCService: Sendable {
    /// With its package: `martlet.bulk.v1.Bulk`.
    let name: String
    let methods: [String: GRPCMethod]

    public init(_ name: String, _ methods: [String: GRPCMethod]) { (self.name, self.methods) = (name, methods) }
}

/// Serves calls over HTTP/2.
///
/// - Source: https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md
public final class GRPCServer: Sendable {
    /// The largest message in either direction; gRPC's usual limit.
    public static let messageBytesMax = 4 * 1024 * 1024
    /// What Martlet's clients receive. A message with a single object can exceed the usual limit, since JSON takes six
    /// bytes for some characters.
    public static let receivedBytesMax: Int = 32 * 1024 * 1024
    /// For the services that need no authentication.
    static let shortMessageBytesMax: Int = 4096

    private let services: [String: GRPCService]
    private let callsMax: Int
    private let callCount = Atomic<Int>(0)

    /// - Parameter callsMax: Concurrent calls; further ones get RESOURCE_EXHAUSTED.
    public init(_ services: [GRPCService], callsMax: Int) {
        self.services = Dictionary(uniqueKeysWithValues: services.map { ($0.name, $0) })
        self.callsMax = callsMax
    }

    /// Whether a request is a call, whose path is `/SERVICE/METHOD`. One with a longer path may be on its way through a proxy.
    public static func isCall(_ request: HTTPRequest) -> Bool {
        request.headers["content-type"]?.utf8.starts(with: "application/grpc".utf8) == true
            && request.target.utf8.count { $0 == UInt8(ascii: "/") } <= 2
    }

    public func respond(to request: HTTPRequest) -> HTTPResponse {
        guard request.connection.version == .http2 else {
            return HTTPResponse(status: 505, body: .bytes(Array("gRPC needs HTTP/2\n".utf8)))
        }
        guard request.method == .post else { return HTTPResponse(status: 405, headers: ["allow": "POST"]) }
        do throws(GRPCStatus) { return try begin(request) } catch {
            return HTTPResponse(status: 200, headers: Self.headers.adding(error.trailers))
        }
    }

    private static let headers: HTTPHeaders = [
        "content-type": "application/grpc", "grpc-accept-encoding": "identity,gzip",
    ]

    private func begin(_ request: HTTPRequest) throws(GRPCStatus) -> HTTPResponse {
        let method = try method(request.target)
        let encoding = request.headers["grpc-encoding"] ?? "identity"
        guard ["identity", "gzip"].contains(encoding) else {
            throw GRPCStatus(.unimplemented, "messages compressed with \(encoding) are not supported")
        }
        var timeout: Duration?
        if let text = request.headers["grpc-timeout"] {
            timeout = GRPCTimeout.duration(text)
            guard timeout != nil else { throw GRPCStatus(.internalError, "grpc-timeout is not valid: \(text)") }
        }
        let usesGzip = encoding == "gzip" && request.headers.hasToken("grpc-accept-encoding", "gzip")
        var headers = Self.headers.adding(method.initialMetadata)
        if usesGzip { headers.add("grpc-encoding", "gzip") }
        let messages = GRPCMessages(
            request.body, isGzip: encoding == "gzip", messageBytesMax: method.messageBytesMax)
        let abandonment = CallAbandonment()
        var response = HTTPResponse(
            status: 200, headers: headers,
            body: .streamWithTrailers { [self, timeout] writer in
                let call = GRPCCall(
                    path: request.target, metadata: request.headers, connection: request.connection, messages: messages,
                    writer: writer, usesGzip: usesGzip, abandonment: abandonment)
                // Away from the event loop, which serves other connections too.
                return await withTaskExecutorPreference(globalConcurrentExecutor) {
                    await self.run(method, call, within: timeout).trailers
                }
            })
        response.observer = abandonment
        // Clients apply their retry policies only to errors that come before any header.
        response.joinsHeadAndTrailers = true
        return response
    }

    /// - Throws: UNIMPLEMENTED for a method that does not exist.
    private func method(_ path: String) throws(GRPCStatus) -> GRPCMethod {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0].isEmpty else {
            throw GRPCStatus(.unimplemented, "malformed method name: \(path)")
        }
        guard let service = services[String(parts[1])] else {
            throw GRPCStatus(.unimplemented, "unknown service \(parts[1])")
        }
        guard let method = service.methods[String(parts[2])] else {
            throw GRPCStatus(.unimplemented, "unknown method \(parts[2]) for service \(service.name)")
        }
        return method
    }

    private func run(_ method: GRPCMethod, _ call: GRPCCall, within timeout: Duration?) async -> GRPCStatus {
        let count = method.isCounted ? 1 : 0
        defer { callCount.subtract(count, ordering: .relaxed) }
        guard !method.isCounted || callCount.add(count, ordering: .relaxed).newValue <= callsMax else {
            return GRPCStatus(.resourceExhausted, "\(callsMax) calls are open, which is the limit")
        }
        guard let timeout else { return await Self.status(of: method, call) }
        return await withTaskGroup(of: GRPCStatus.self) { group in
            group.addTask { await Self.status(of: method, call) }
            group.addTask {
                do { try await Task.sleep(for: timeout) } catch { return .disconnected }
                return GRPCStatus(.deadlineExceeded, "the client's deadline of \(timeout) has passed")
            }
            let first = await group.next()
            if first?.code == .deadlineExceeded { call.abandonment.clientIsGone() }
            group.cancelAll()
            return first ?? .disconnected
        }
    }

    private static func status(of method: GRPCMethod, _ call: GRPCCall) async -> GRPCStatus {
        do throws(GRPCStatus) {
            try await method.run(call)
            return .ok
        } catch { return error }
    }
}

extension HTTPHeaders {
    fileprivate func adding(_ others: HTTPHeaders) -> HTTPHeaders {
        var all = self
        for (name, value) in others { all.add(name, value) }
        return all
    }
}
