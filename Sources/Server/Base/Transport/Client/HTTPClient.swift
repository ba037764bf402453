import Encodings
import Glibc
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix

/// Event loops for the connections of clients.
public struct HTTPClientLoops: Sendable {
    let group: MultiThreadedEventLoopGroup

    public init(threadCount: Int) {
        group = MultiThreadedEventLoopGroup(numberOfThreads: threadCount)
    }
}

/// A client of one HTTPS server, for tools: HTTP/1.1 over persistent connections, one request on each at a
/// time.
public final class HTTPClient: Sendable {
    private struct Pool {
        var idle: [ClientConnection] = []
        var openCount = 0
        var isShutDown = false
        var isRetired = false
    }

    private let configuration: HTTPClientConfiguration
    private let tlsContext: TLSContext?
    private let group: MultiThreadedEventLoopGroup
    private let executors: [EventLoopExecutor]
    private let pool = NIOLockedValueBox(Pool())

    /// - Parameter threadCount: Number of event loops; one serves thousands of watches.
    /// - Throws: ``TLSError/unusableIdentity(_:)`` if certificates or key can't be used.
    public convenience init(
        _ configuration: HTTPClientConfiguration, threadCount: Int = 1
    ) throws(TLSError) {
        try self.init(configuration, loops: HTTPClientLoops(threadCount: threadCount))
    }

    /// - Parameter loops: May be shared by clients of many servers.
    /// - Throws: As ``init(_:threadCount:)``.
    public init(_ configuration: HTTPClientConfiguration, loops: HTTPClientLoops) throws(TLSError) {
        self.configuration = configuration
        tlsContext =
            switch configuration.tls {
            case .none: nil
            case .some(let tls):
                try TLSContext.client(
                    serverCAsPEM: tls.serverCAsPEM, chainPEM: tls.certificateChainPEM,
                    keyPEM: tls.privateKeyPEM, verifiesServer: tls.verifiesServer)
            }
        group = loops.group
        executors = Array(group.makeIterator()).map { EventLoopExecutor(eventLoop: $0) }
    }

    /// Sends a request and waits for the head of its response.
    ///
    /// If an idle connection turns out to be closed, a repeatable request is sent again once, unless the
    /// configuration disables it.
    public func send(_ request: HTTPClientRequest) async throws(HTTPClientError)
        -> HTTPClientResponse
    {
        var request: HTTPClientRequest = request
        for _ in 0..<(request.followsRedirects ? Self.redirectsMax : 0) {
            let response: HTTPClientResponse = try await sendOnce(request)
            guard let target = redirection(of: request, by: response) else { return response }
            request.target = target
        }
        return try await sendOnce(request)
    }

    private static let redirectsMax: Int = 10

    private func redirection(of request: HTTPClientRequest, by response: HTTPClientResponse) -> String? {
        guard request.isRedirected(by: response.status), let location = response.headers["location"] else { return nil }
        let origin: String = "\(tlsContext == nil ? "http" : "https")://\(request.headers["host"] ?? authority)"
        let standardPort: String = tlsContext == nil ? ":80" : ":443"
        let short: String = origin.hasSuffix(standardPort) ? String(origin.dropLast(standardPort.count)) : origin
        let target: Substring = location.trimmingPrefix(location.hasPrefix(origin) ? origin : short)
        return target.hasPrefix("/") && !target.hasPrefix("//") && !target.contains(" ") ? String(target) : nil
    }

    private func sendOnce(_ request: HTTPClientRequest) async throws(HTTPClientError) -> HTTPClientResponse {
        let bytes = encode(request)
        let kind: ClientConnection.RequestKind = request.method == .head ? .head : .plain
        if let kept = try popIdle() {
            do throws(HTTPClientError) {
                return try await kept.send(bytes, kind: kind, timeout: request.timeout)
            } catch .disconnected where request.isRepeatable ?? request.method.isRepeatable {
                // The server closed the connection while it was idle: retry on a new one.
            }
        }
        return try await connect().send(bytes, kind: kind, timeout: request.timeout)
    }

    /// Number of open connections without a request.
    var idleConnectionCount: Int { pool.withLockedValue { $0.idle.count } }

    /// Closes each connection as soon as it has no request. For a client that is no longer needed.
    public func retire() {
        let idle = pool.withLockedValue { pool in
            pool.isRetired = true
            defer { pool.idle = [] }
            return pool.idle
        }
        for connection in idle { connection.cancel() }
    }

    /// Closes all connections, including those of watches, and ends the event loops, even if other clients
    /// share them. Call once; the client cannot be used afterwards.
    public func shutdown() async {
        pool.withLockedValue { $0.isShutDown = true }
        do {
            try await group.shutdownGracefully()
        } catch {
            preconditionFailure("event loops of our own could not be shut down: \(error)")
        }
    }

    // MARK: Connections

    private func popIdle() throws(HTTPClientError) -> ClientConnection? {
        let (isShutDown, connection) = pool.withLockedValue { ($0.isShutDown, $0.idle.popLast()) }
        if isShutDown { throw .cancelled }
        return connection
    }

    func connect() async throws(HTTPClientError) -> ClientConnection {
        let proxy = configuration.proxy
        if let problem = proxy?.problem { throw .proxy(problem) }
        let isAdmitted = pool.withLockedValue { pool in
            guard pool.openCount < configuration.connectionsMax else { return false }
            pool.openCount += 1
            return true
        }
        guard isAdmitted else { throw .tooManyConnections }
        let connectionBox = NIOLockedValueBox<ClientConnection?>(nil)
        let tunnel = proxy.flatMap { proxy in
            // Without TLS, the proxy sends the requests on.
            tlsContext.map { _ in ProxyTunnel(to: authority, through: proxy, timeout: configuration.connectTimeout) }
        }
        do {
            try await open(connectionBox, tunnel)
        } catch {
            closed(connectionBox.withLockedValue { $0 })
            if let failure = error as? HTTPClientError { throw failure }
            let failure = HTTPClientError(connecting: error)
            guard let proxy, failure != .tooManyConnections else { throw failure }
            throw .proxy("proxyconnect tcp: \(failure.text(host: proxy.host, port: proxy.port, name: proxy.host))")
        }
        guard let connection = connectionBox.withLockedValue({ $0 }) else {
            preconditionFailure("connected without a handler")
        }
        do throws(HTTPClientError) { try await connection.handshake() } catch {
            throw tunnel?.failure.map { .proxy($0) } ?? error
        }
        return connection
    }

    private func open(_ made: NIOLockedValueBox<ClientConnection?>, _ tunnel: ProxyTunnel?) async throws {
        if let proxy = configuration.tunnelProxy {
            let socket = try await proxy.open(to: authority, timeout: configuration.connectTimeout).socket(on: group)
            _ = try await bootstrap(made, nil).withConnectedSocket(socket).get()
        } else if let path = configuration.socketPath {
            _ = try await bootstrap(made, nil).connect(unixDomainSocketPath: path).get()
        } else {
            let proxy = configuration.proxy
            _ = try await bootstrap(made, tunnel)
                .channelOption(.tcpOption(.tcp_nodelay), value: 1)
                .channelOption(.socketOption(.so_keepalive), value: 1)
                .channelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: keepAliveSeconds)
                .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: keepAliveSeconds)
                .connect(host: proxy?.host ?? configuration.host, port: proxy?.port ?? configuration.port).get()
        }
    }

    /// The server's host and port.
    private var authority: String {
        let host = configuration.host
        return "\(host.contains(":") ? "[\(host)]" : host):\(configuration.port)"
    }

    private func bootstrap(
        _ made: NIOLockedValueBox<ClientConnection?>, _ tunnel: ProxyTunnel?
    ) -> ClientBootstrap {
        ClientBootstrap(group: group)
            .connectTimeout(TimeAmount(configuration.connectTimeout))
            .channelInitializer { [self] channel in
                channel.eventLoop.makeCompletedFuture {
                    guard
                        let executor = executors.first(where: {
                            $0.eventLoop === channel.eventLoop
                        })
                    else { preconditionFailure("a channel of a foreign loop") }
                    let session = try tlsContext.map {
                        try TLSSession(
                            $0,
                            serverName: configuration.tls?.serverName
                                ?? configuration.host)
                    }
                    let connection = ClientConnection(
                        client: self, configuration: configuration,
                        executor: executor, tls: session)
                    made.withLockedValue { $0 = connection }
                    if let tunnel { try channel.pipeline.syncOperations.addHandler(tunnel) }
                    try channel.pipeline.syncOperations.addHandler(connection)
                }
            }
    }

    /// Adds an idle connection to the pool. Returns false if the pool is full or closed.
    func keep(_ connection: ClientConnection) -> Bool {
        pool.withLockedValue { pool in
            guard !pool.isShutDown, !pool.isRetired, pool.idle.count < configuration.idleConnectionsMax else {
                return false
            }
            pool.idle.append(connection)
            return true
        }
    }

    func closed(_ connection: ClientConnection?) {
        pool.withLockedValue { pool in
            pool.openCount -= 1
            pool.idle.removeAll { $0 === connection }
        }
    }

    /// - Parameter upload: How a body follows that is not part of `request`.
    func encode(_ request: HTTPClientRequest, _ upload: HTTPClientUpload.Framing? = nil) -> [UInt8] {
        var headers = request.headers
        if !headers.contains("host") { headers.add("host", authority) }
        for (name, value) in configuration.headers { headers.add(name, value) }
        var target = request.target
        if let proxy = configuration.proxy, tlsContext == nil {
            target = "http://\(authority)\(target)"
            if let authorization = proxy.authorization { headers.set("proxy-authorization", authorization) }
        }
        if let token = configuration.bearerToken, !headers.contains("authorization") {
            headers.add("authorization", "Bearer \(token)")
        }
        return HTTP1Writer.request(
            request.method.name, target, headers,
            body: request.body, upload: upload)
    }
}

extension HTTPMethod {
    /// Whether the request changes nothing. A repeated PUT or DELETE could undo what another client has done meanwhile.
    var isRepeatable: Bool {
        switch self {
        case .get, .head, .options, .trace: true
        default: false
        }
    }
}

extension HTTP1Writer {
    /// Serializes a request and its body. Characters that could end the request line are escaped.
    static func request(
        _ method: String, _ target: String, _ headers: HTTPHeaders,
        body: [UInt8], upload: HTTPClientUpload.Framing? = nil
    ) -> [UInt8] {
        var output: [UInt8] = []
        output.reserveCapacity(128 + target.utf8.count + headers.bytesTotal + body.count)
        output += method.utf8.filter(isTokenByte)
        output.append(32)
        output += PercentEncoding.encode(bytes: target.utf8) { $0 > 32 && $0 < 127 }
        output += " HTTP/1.1\r\n".utf8
        append(headers, to: &output)
        if let upload {
            output += upload.fields.utf8
        } else if !body.isEmpty || !["GET", "HEAD", "CONNECT"].contains(method) {
            output += "content-length: ".utf8
            appendDecimal(body.count, to: &output)
            output += [13, 10]
        }
        output += [13, 10]
        output += body
        return output
    }
}
