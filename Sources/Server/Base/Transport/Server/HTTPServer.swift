import Glibc
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix

/// Serves HTTP/1.1 and HTTP/2 on one port.
public final class HTTPServer: Sendable {
    /// The address of a server.
    public struct Address: Sendable, Equatable {
        public let host: String
        public let port: Int
    }

    /// Length of the kernel's queue of connections that are not accepted yet.
    private static let backlog: Int32 = 1_024
    private static let writeWaterMark = ChannelOptions.Types.WriteBufferWaterMark(
        low: 65_536, high: 262_144)

    private let configuration: ServerConfiguration
    private let group: MultiThreadedEventLoopGroup
    private let tls: ServerTLS?
    private let loops: [ServerLoop]
    private let notices: ServerNotices
    private let listener: NIOLockedValueBox<(any Channel)?>

    /// - Throws: ``TLSError/unusableIdentity(_:)`` if the certificates or keys can't be used.
    public init(_ configuration: ServerConfiguration, handler: any RequestHandler)
        throws(TLSError)
    {
        let tls: ServerTLS? =
            switch configuration.tls {
            case .some(let configuration): try ServerTLS(configuration)
            case .none: nil
            }
        self.tls = tls
        self.configuration = configuration
        notices = ServerNotices(configuration.onNotice)
        listener = NIOLockedValueBox(nil)
        group = MultiThreadedEventLoopGroup(
            numberOfThreads: configuration.threadCount ?? System.coreCount)
        loops = Array(group.makeIterator()).map {
            ServerLoop(eventLoop: $0, tls: tls, limits: configuration.limits, handler: handler)
        }
    }

    /// Starts to listen. Requests may arrive before this returns.
    ///
    /// - Returns: The address, with the port that the system chose for port 0.
    /// - Throws: ``ListenError`` if the address cannot be used.
    public func start() async throws(ListenError) -> Address {
        let channel: any Channel
        do {
            channel = try await listen()
        } catch {
            throw ListenError(error)
        }
        listener.withLockedValue { $0 = channel }
        return Address(
            host: channel.localAddress?.ipAddress ?? configuration.host,
            port: channel.localAddress?.port ?? configuration.port)
    }

    private func listen() async throws -> any Channel {
        let (loops, notices) = (self.loops, self.notices)
        let limiter = AcceptLimiter(connectionsMax: configuration.limits.connectionsMax, notices: notices)
        return try await ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: Self.backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(limiter)
                }
            }
            .childChannelInitializer { channel in
                guard let loop = loops.first(where: { $0.executor.eventLoop === channel.eventLoop })
                else { preconditionFailure("a channel of a foreign loop") }
                if limiter.isNearlyFull, !loop.makeRoom() {
                    for other in loops where other !== loop {
                        other.executor.eventLoop.execute { _ = other.makeRoom() }
                    }
                }
                return channel.eventLoop.makeCompletedFuture {
                    do { try Self.setUp(channel, loop) } catch let error as IOError {
                        notices.post(.connectionDropped(reason: ListenError(error).reason))
                        throw error
                    }
                }
            }
            .bind(host: configuration.host, port: configuration.port).get()
    }

    private static func setUp(_ channel: any Channel, _ loop: ServerLoop) throws {
        if let options = channel.syncOptions {
            try options.setOption(.tcpOption(.tcp_nodelay), value: 1)
            try options.setOption(.socketOption(.so_keepalive), value: 1)
            try options.setOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: keepAliveSeconds)
            try options.setOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: keepAliveSeconds)
            try options.setOption(.maxMessagesPerRead, value: 1)
            try options.setOption(.writeBufferWaterMark, value: writeWaterMark)
            try options.setOption(.recvAllocator, value: LoopReceiveAllocator(loop.receiveMemory))
        }
        try channel.pipeline.syncOperations.addHandler(Connection(loop: loop))
    }

    /// Replaces the server's certificate and the client CAs while the server runs.
    ///
    /// Connections that begin after this returns use the new certificate. Open connections stay open, and their
    /// clients' certificates are verified against the new CAs from the next request on. If this throws, nothing
    /// has changed. May be called from any thread.
    ///
    /// - Throws: ``TLSError/unusableIdentity(_:)`` if the certificates or the key cannot be used, or the server
    ///   was created without TLS.
    public func reload(tls configuration: TLSConfiguration) throws(TLSError) {
        guard let tls else { throw .unusableIdentity("this server serves without TLS") }
        try tls.replace(by: configuration)
    }

    /// Has all clients of HTTP/2 connect again for their next requests, so that a load balancer can choose another server.
    public func askClientsToReconnect() {
        for loop in loops { loop.executor.eventLoop.execute { loop.askToReconnect() } }
    }

    /// Stops listening, requests that clients disconnect, ends streamed responses, and waits for the requests
    /// in flight. After `grace`, closes the remaining connections.
    ///
    /// - Parameter timedGrace: Applies instead, if it is longer, to connections that still have a request with a time
    ///   limit, or a call that has not returned its status.
    public func shutdown(grace: Duration, timedGrace: Duration = .zero) async {
        let channel = listener.withLockedValue { listener in
            defer { listener = nil }
            return listener
        }
        // The channel may be closed already.
        if let channel { await channel.close().recover { _ in }.getIgnoringErrors() }
        let emptied = loops.map { loop in
            loop.executor.eventLoop.flatSubmit { loop.shutDown() }
        }
        let timers = loops.flatMap { loop in
            let eventLoop = loop.executor.eventLoop
            return [
                eventLoop.scheduleTask(in: TimeAmount(grace)) { loop.closeAll { !$0.hasAwaitedRequest } },
                eventLoop.scheduleTask(in: TimeAmount(max(grace, timedGrace))) { loop.closeAll { _ in true } },
            ]
        }
        for future in emptied { await future.getIgnoringErrors() }
        for timer in timers { timer.cancel() }
        do {
            try await group.shutdownGracefully()
        } catch {
            preconditionFailure("event loops of our own could not be shut down: \(error)")
        }
    }
}

/// Interval of TCP keepalive probes, as in Go.
let keepAliveSeconds: ChannelOptions.Types.SocketOption.Value = 15

/// Why a server cannot listen at an address, for example `Address already in use`.
public struct ListenError: Error, Equatable {
    public let reason: String

    /// Uses NIO's message without its wrapping.
    package init(_ error: any Error) {
        switch error {
        case let error as IOError:
            // The text of strerror is copied before another call can overwrite it.
            let text = unsafe strerror(error.errnoCode).map { unsafe String(cString: $0) }
            reason = text ?? "error \(error.errnoCode)"
        case is SocketAddressError.UnknownHost: reason = "There is no such address"
        default: reason = "\(error)"
        }
    }
}

extension EventLoopFuture where Value == Void {
    /// Waits for completion and ignores the result.
    fileprivate func getIgnoringErrors() async {
        await withCheckedContinuation { continuation in
            whenComplete { _ in continuation.resume() }
        }
    }
}
