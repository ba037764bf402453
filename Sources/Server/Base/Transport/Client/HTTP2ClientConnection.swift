import NIOCore

/// A connection to a server that uses HTTP/2. Used on its event loop only.
final class HTTP2ClientConnection: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    let executor: EventLoopExecutor
    /// Nil for a connection in plain text.
    private let tls: TLSSession?
    private let session = HTTP2ClientSession()
    private var streams: [Int32: HTTP2ClientStream] = [:]
    private var context: ChannelHandlerContext?
    private var isFlushWanted = false
    private(set) var failure: HTTPClientError?
    /// Callers that wait for the TLS handshake.
    private var waiters: [CheckedContinuation<Void, Never>] = []

    private let handshakeTimeout: Duration

    init(_ executor: EventLoopExecutor, _ tls: TLSSession?, handshakeTimeout: Duration) {
        (self.executor, self.tls, self.handshakeTimeout) = (executor, tls, handshakeTimeout)
    }

    /// Runs `work` on the event loop.
    func onLoop<Value: Sendable>(_ work: @Sendable (HTTP2ClientConnection) async -> Value) async -> Value {
        await withTaskExecutorPreference(executor) { await work(self) }
    }

    private var isReady: Bool { context != nil && tls?.isEstablished != false }

    // MARK: The caller's side

    /// Returns when requests can be sent.
    func handshake() async -> Result<Void, HTTPClientError> {
        while !isReady, failure == nil { await withCheckedContinuation { waiters.append($0) } }
        return failure.map { .failure($0) } ?? .success(())
    }

    /// Whether another request would have to wait for the end of one.
    var isFull: Bool { streams.count >= session.streamsMax }

    /// Begins a request.
    func begin(
        _ method: HTTPMethod, target: String, authority: String, headers: HTTPHeaders, timeout: Duration?,
        hasBody: Bool = true
    ) -> Result<HTTP2ClientStream, HTTPClientError> {
        guard failure == nil else { return .failure(.refusedRequest) }
        let scheme = tls == nil ? "http" : "https"
        guard
            let number = session.begin(
                method, target: target, scheme: scheme, authority: authority, headers: headers, hasBody: hasBody)
        else {
            return .failure(.refusedRequest)
        }
        let stream = HTTP2ClientStream(number, session, of: self)
        streams[number] = stream
        if let timeout, let loop = context?.eventLoop {
            stream.deadline = loop.scheduleTask(in: TimeAmount(timeout)) { [executor] in
                executor.turn { stream.cancel(.unreachable("no answer came in \(timeout)")) }
            }
        }
        flushSoon()
        return .success(stream)
    }

    func close() { fail(.cancelled) }

    // MARK: The channel's side

    func channelActive(context: ChannelHandlerContext) {
        self.context = context
        var output = ByteBuffer()
        do throws(TLSError) { try tls?.handshake(&output) } catch { return fail(.tls(error)) }
        if output.readableBytes > 0 { context.writeAndFlush(wrapOutboundOut(output), promise: nil) }
        context.eventLoop.scheduleTask(in: TimeAmount(handshakeTimeout)) { [weak self] in
            guard let self, !isReady else { return }
            executor.turn { self.fail(.unreachable("the server does not answer", .silence)) }
        }
        executor.turn {
            wakeWaiters()
            flush()
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = unwrapInboundIn(data)
        executor.turn { receive(buffer) }
    }

    private func receive(_ buffer: ByteBuffer) {
        var isHTTP2 = true
        var output = ByteBuffer()
        let error = unsafe buffer.withUnsafeReadableBytes { bytes -> TLSError? in
            guard let tls else {
                isHTTP2 = unsafe session.receive(bytes.bindMemory(to: UInt8.self).span, for: self)
                return nil
            }
            var scratch = [UInt8](repeating: 0, count: 16_384)
            do throws(TLSError) {
                unsafe try tls.receive(bytes, output: &output, scratch: &scratch) { plaintext in
                    if isHTTP2 { isHTTP2 = session.receive(plaintext, for: self) }
                }
                return nil
            } catch { return error }
        }
        if output.readableBytes > 0 { context?.writeAndFlush(wrapOutboundOut(output), promise: nil) }
        if let error { return fail(.tls(error)) }
        guard isHTTP2, tls?.isEstablished != true || tls?.negotiatedProtocol == "h2" else {
            return fail(.malformedResponse("the server does not use HTTP/2"))
        }
        wakeWaiters()
        flush()
        if tls?.isClosedByPeer == true { fail(.disconnected) }
    }

    /// Sends what there is, once for everything that happens in this turn.
    func flushSoon() {
        guard !isFlushWanted else { return }
        isFlushWanted = true
        executor.flushLater(self)
    }

    func channelInactive(context: ChannelHandlerContext) {
        executor.turn { fail(.disconnected) }
        self.context = nil
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A socket error means that the server disconnected; channelInactive follows.
        context.close(promise: nil)
    }

    private func fail(_ error: HTTPClientError) {
        guard failure == nil else { return }
        failure = error
        for stream in streams.values { stream.fail(error) }
        streams = [:]
        wakeWaiters()
        context?.close(promise: nil)
    }

    private func wakeWaiters() {
        let woken = waiters
        waiters = []
        for waiter in woken { waiter.resume() }
    }
}

extension HTTPClientError {
    /// The server has not executed the request, since the connection is closed or closing. Another one may be tried.
    public static let refusedRequest = HTTPClientError.unreachable(
        "the connection accepts no more requests", .refusedRequest)
}

extension HTTP2ClientConnection: EventLoopExecutor.Flushable {
    /// Sends the frames that are ready.
    func flush() {
        isFlushWanted = false
        guard isReady, failure == nil, let context else { return }
        let frames = session.send(for: self)
        guard !frames.isEmpty else { return }
        var output = ByteBuffer()
        if let tls {
            do throws(TLSError) { try tls.send(frames, output: &output) } catch { return fail(.tls(error)) }
        } else {
            output.writeBytes(frames)
        }
        context.writeAndFlush(wrapOutboundOut(output), promise: nil)
    }
}

extension HTTP2ClientConnection: HTTP2ClientSession.Delegate {
    func field(name: Span<UInt8>, value: Span<UInt8>, of stream: Int32) {
        streams[stream]?.field(name: name, value: value)
    }

    func headEnded(of stream: Int32) { streams[stream]?.headEnded() }

    func bodyBytes(_ bytes: Span<UInt8>, of stream: Int32) {
        guard let stream = streams[stream] else { return session.consume(count: bytes.count, of: stream) }
        stream.receive(bytes)
    }

    func closed(_ stream: Int32, errorCode: UInt32) {
        streams.removeValue(forKey: stream)?.closed(errorCode: errorCode)
    }

    func nextOutput(of stream: Int32, countMax: Int) -> (bytes: [UInt8], isLast: Bool) {
        streams[stream]?.nextOutput(countMax: countMax) ?? ([], true)
    }
}
