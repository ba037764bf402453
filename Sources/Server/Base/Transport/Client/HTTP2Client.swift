import Glibc
import NIOCore
import NIOPosix

/// A connection to a server that uses HTTP/2, for many requests at the same time.
public final class HTTP2Client: Sendable {
    private let connection: HTTP2ClientConnection
    private let authority: String
    /// Sent with every request.
    private let commonHeaders: HTTPHeaders

    /// Connects to the server of a configuration. Without TLS, the server has to expect HTTP/2.
    ///
    /// - Throws: ``HTTPClientError/unreachable(_:)``, ``HTTPClientError/tls(_:)``.
    public init(_ configuration: HTTPClientConfiguration, loops: HTTPClientLoops) async throws(HTTPClientError) {
        let loop = loops.group.next()
        var session: TLSSession?
        if let tls = configuration.tls {
            do throws(TLSError) {
                let context = try TLSContext.http2Client(
                    serverCAsPEM: tls.serverCAsPEM, chainPEM: tls.certificateChainPEM, keyPEM: tls.privateKeyPEM,
                    verifiesServer: tls.verifiesServer)
                session = try TLSSession(context, serverName: tls.serverName ?? configuration.host)
            } catch { throw .tls(error) }
        }
        let connection = HTTP2ClientConnection(
            EventLoopExecutor(eventLoop: loop), session, handshakeTimeout: configuration.connectTimeout)
        let host = configuration.host.contains(":") ? "[\(configuration.host)]" : configuration.host
        self.connection = connection
        authority = configuration.socketPath == nil ? "\(host):\(configuration.port)" : host
        var headers = configuration.headers
        if let token = configuration.bearerToken { headers.add("authorization", "Bearer \(token)") }
        commonHeaders = headers
        let proxy = configuration.proxy
        if let problem = proxy?.problem { throw .proxy(problem) }
        let tunnel = proxy.map { [authority] in
            ProxyTunnel(to: authority, through: $0, timeout: configuration.connectTimeout)
        }
        let bootstrap = ClientBootstrap(group: loop)
            .connectTimeout(TimeAmount(configuration.connectTimeout))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let tunnel { try channel.pipeline.syncOperations.addHandler(tunnel) }
                    try channel.pipeline.syncOperations.addHandler(connection)
                }
            }
        do {
            if let path = configuration.socketPath {
                _ = try await bootstrap.connect(unixDomainSocketPath: path).get()
            } else {
                _ =
                    try await bootstrap
                    .channelOption(.tcpOption(.tcp_nodelay), value: 1)
                    // A server whose machine is gone is noticed, even if nothing is sent to it.
                    .channelOption(.socketOption(.so_keepalive), value: 1)
                    .channelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: keepAliveSeconds)
                    .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: keepAliveSeconds)
                    .connect(host: proxy?.host ?? configuration.host, port: proxy?.port ?? configuration.port).get()
            }
        } catch { throw HTTPClientError(connecting: error) }
        do throws(HTTPClientError) { try await connection.onLoop { await $0.handshake() }.get() } catch {
            throw tunnel?.failure.map { .proxy($0) } ?? error
        }
    }

    /// Begins a POST.
    ///
    /// - Parameter timeout: For all of the response; nil for one without an end.
    /// - Throws: Why the connection has ended.
    public func begin(
        target: String, headers: HTTPHeaders, timeout: Duration? = nil
    ) async throws(HTTPClientError) -> HTTP2Call {
        var fields = headers
        for (name, value) in commonHeaders { fields.add(name, value) }
        let (headers, authority) = (fields, authority)
        let stream = try await connection.onLoop {
            $0.begin(.post, target: target, authority: authority, headers: headers, timeout: timeout)
        }.get()
        return HTTP2Call(connection, stream)
    }

    /// Sends a whole request; nil if the server allows no more concurrent ones on this connection.
    func sendIfRoom(_ request: HTTPClientRequest) async throws(HTTPClientError) -> HTTP2Call? {
        var fields: HTTPHeaders = request.headers
        for (name, value) in commonHeaders where request.headers[name] == nil { fields.add(name, value) }
        let hasBody: Bool = !request.body.isEmpty
        if hasBody { fields.add("content-length", "\(request.body.count)") }
        let begun = await connection.onLoop {
            [fields, authority] connection -> Result<HTTP2ClientStream, HTTPClientError>? in
            guard !connection.isFull else { return nil }
            let begun: Result<HTTP2ClientStream, HTTPClientError> = connection.begin(
                request.method, target: request.target, authority: authority, headers: fields,
                timeout: request.timeout, hasBody: hasBody)
            if hasBody, case .success(let stream) = begun { stream.finish(with: request.body) }
            return begun
        }
        guard let begun else { return nil }
        return HTTP2Call(connection, try begun.get())
    }

    /// Runs `work` on the connection's thread, so that its calls of this client need not switch threads. It must not block.
    public func onConnectionThread<Value: Sendable>(_ work: @Sendable () async -> Value) async -> Value {
        await connection.onLoop { _ in await work() }
    }

    /// Whether requests can be sent.
    public var isOpen: Bool { get async { await connection.onLoop { $0.failure == nil } } }

    /// Closes the connection. Requests on it fail.
    public func close() async { await connection.onLoop { $0.close() } }
}

extension HTTPClientLoops {
    /// Ends the threads. No connection may be in use.
    public func shutdown() async {
        do { try await group.shutdownGracefully() } catch {
            preconditionFailure("event loops of our own could not be shut down: \(error)")
        }
    }
}
