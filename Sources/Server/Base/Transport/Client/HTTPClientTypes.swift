/// A server's address, and the client's credentials and limits.
public struct HTTPClientConfiguration: Sendable {
    public var host: String
    public var port: Int
    /// The path of a Unix domain socket, which is used in place of host and port.
    public var socketPath: String?
    /// Nil disables TLS.
    public var tls: ClientTLSConfiguration?
    /// The proxy through which the server is reached; nil for a direct connection.
    public var proxy: HTTPProxy?
    /// Carries all connections, in place of ``proxy``. HTTP/1.1 only.
    public var tunnelProxy: (any TunnelProxy)?
    /// Sent with every request that has no `authorization` field.
    public var bearerToken: String?
    /// Sent with every request.
    public var headers = HTTPHeaders()
    /// Concurrent requests, including watches; each has a connection. Further ones are refused.
    public var connectionsMax = 4_096
    /// Idle connections that are kept open.
    public var idleConnectionsMax = 16
    /// For the connection, and again for the TLS handshake.
    public var connectTimeout = Duration.seconds(10)
    /// Bytes of a response's head.
    public var headerBytesMax = 65_536
    /// Bytes of a response's body that are buffered. Above it, flow control stops the server.
    public var responseBytesWaitingMax = 262_144

    public init(host: String, port: Int, tls: ClientTLSConfiguration?, bearerToken: String? = nil) {
        self.host = host
        self.port = port
        self.tls = tls
        self.bearerToken = bearerToken
    }
}

/// Trusted CAs and the client's certificate, all in PEM.
public struct ClientTLSConfiguration: Sendable {
    /// Empty for the system's CAs.
    public var serverCAsPEM: [UInt8]
    /// Empty for no client certificate.
    public var certificateChainPEM: [UInt8]
    public var privateKeyPEM: [UInt8]
    /// The name that the server's certificate must have; nil for the host.
    public var serverName: String?
    /// Whether a server without a valid certificate is refused.
    public var verifiesServer = true

    public init(
        serverCAsPEM: [UInt8], certificateChainPEM: [UInt8] = [],
        privateKeyPEM: [UInt8] = [], serverName: String? = nil
    ) {
        self.serverCAsPEM = serverCAsPEM
        self.certificateChainPEM = certificateChainPEM
        self.privateKeyPEM = privateKeyPEM
        self.serverName = serverName
    }
}

/// A request to send. The client adds `host`, `content-length` and `authorization`.
public struct HTTPClientRequest: Sendable {
    public var method: HTTPMethod
    /// Path and query, escaped.
    public var target: String
    public var headers: HTTPHeaders
    public var body: [UInt8]
    /// Whether the request is idempotent; nil if the method decides.
    public var isRepeatable: Bool?
    /// Whether redirects to other paths of the same server are followed. Credentials never go to another one.
    public var followsRedirects: Bool = false
    /// The time from the sending of the request to the end of the response. Then the connection is closed. The default
    /// is longer than an API server takes to report its own timeout. Nil is for a stream that its reader ends.
    public var timeout: Duration? = .seconds(70)

    public init(
        _ method: HTTPMethod, _ target: String, headers: HTTPHeaders = [:],
        body: [UInt8] = []
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
    }

    /// Whether a response with this status makes a client send the request to another path.
    package func isRedirected(by status: Int) -> Bool {
        followsRedirects && ((307...308).contains(status) || (301...303).contains(status) && method == .get)
    }
}

/// A response. Its body may still be arriving, as that of a watch does.
public struct HTTPClientResponse: Sendable {
    public let status: Int
    public let headers: HTTPHeaders
    public let body: HTTPClientBody
}

public enum HTTPClientError: Error, Equatable, CustomStringConvertible {
    public enum Obstacle: Sendable {
        case other, unknownName, connectTimeout
        /// The server has accepted the connection, and then says nothing.
        case silence
        /// The server has not begun the request, so that it can be sent again.
        case refusedRequest
    }

    /// The connection could not be made. The text gives the reason.
    case unreachable(String, Obstacle = .other)
    /// The proxy could not be reached, or refuses to connect to the server. The text gives the reason.
    case proxy(String)
    /// TLS failed: an invalid certificate, or a peer that does not use TLS.
    case tls(TLSError)
    /// The connection ended before the response's head was complete. The server may have executed the request.
    case disconnected
    /// There was no response within ``HTTPClientRequest/timeout``. The server may have executed the request.
    case timedOut(Duration)
    /// The response is not valid HTTP/1.1.
    case malformedResponse(String)
    /// The number of concurrent requests, or of the open files of this process, is at its limit.
    case tooManyConnections
    /// The task was cancelled, or the client was shut down.
    case cancelled

    public var description: String {
        switch self {
        case .unreachable(let reason, _), .proxy(let reason): reason
        case .tls(let error): "\(error)"
        case .disconnected: "the connection ended before there was an answer"
        case .timedOut(let limit): "no response within \(limit)"
        case .malformedResponse(let reason): "an answer that is not HTTP: \(reason)"
        case .tooManyConnections: "too many requests wait for an answer"
        case .cancelled: "cancelled"
        }
    }
}
