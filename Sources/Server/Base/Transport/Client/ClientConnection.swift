import NIOCore
import Synchronization

/// One connection of a client, with or without TLS, for one request at a time. Used on its event loop only.
final class ClientConnection: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// What decides how a response is read.
    enum RequestKind {
        case plain
        case head
        /// The server may continue with another protocol.
        case upgrade
        /// The timeout ends when the tunnel is open.
        case connect
    }

    /// A caller can be cancelled after its response has ended, when the connection already serves another one.
    private final class Request: Sendable {
        let isCancelled: Atomic<Bool> = Atomic(false)
    }

    private typealias HeadWaiter = CheckedContinuation<
        Result<HTTPClientResponse, HTTPClientError>, Never
    >
    private typealias HandshakeWaiter = CheckedContinuation<Result<Void, HTTPClientError>, Never>

    private let client: HTTPClient
    private let configuration: HTTPClientConfiguration
    private let executor: EventLoopExecutor
    private var tls: TLSSession?
    private var context: ChannelHandlerContext?
    private var parser: HTTP1Parser
    private var pending: [UInt8] = []
    private var handshakeWaiter: HandshakeWaiter?
    private var headWaiter: HeadWaiter?
    private var request: Request?
    private var incoming: IncomingBody?
    private var isKeepAlive = true
    private var isReadingPaused = false
    private var kind = RequestKind.plain
    /// The body of the request may still be sent when the response is complete.
    private var isUploading = false
    /// Ends the current request if it takes too long.
    private var deadline: Scheduled<Void>?
    /// Why the connection ended.
    private var failure: HTTPClientError?
    /// The channel is closed, and its event loop may have ended.
    private let isGone = Atomic<Bool>(false)

    init(
        client: HTTPClient, configuration: HTTPClientConfiguration, executor: EventLoopExecutor,
        tls: TLSSession?
    ) {
        self.client = client
        self.configuration = configuration
        self.executor = executor
        self.tls = tls
        parser = HTTP1Parser(.responses, headBytesMax: configuration.headerBytesMax)
    }

    // MARK: The caller's side

    func handshake() async throws(HTTPClientError) {
        let result = await withCheckedContinuation { (waiter: HandshakeWaiter) in
            onLoop {
                if let failure = self.failure {
                    waiter.resume(returning: .failure(failure))
                } else if self.tls?.isEstablished ?? true {
                    waiter.resume(returning: .success(()))
                } else {
                    self.handshakeWaiter = waiter
                }
            }
        }
        try result.get()
    }

    /// - Parameter upload: Called after `bytes` are written; sends a body with ``write(body:)``.
    func send(
        _ bytes: [UInt8], kind: RequestKind, timeout: Duration?, upload: (@Sendable () -> Void)? = nil
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        let request = Request()
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { (waiter: HeadWaiter) in
                onLoop {
                    (self.isUploading, self.kind) = (upload != nil || kind == .upgrade || kind == .connect, kind)
                    self.request = request
                    self.failIfCancelled()
                    self.begin(bytes, waiter)
                    if let timeout { self.limit(to: timeout) }
                    upload?()
                }
            }
        } onCancel: {
            request.isCancelled.store(true, ordering: .releasing)
            if !isGone.load(ordering: .acquiring) { onLoop { self.failIfCancelled() } }
        }
        return try result.get()
    }

    private func failIfCancelled() {
        if let request, request.isCancelled.load(ordering: .acquiring) { fail(.cancelled) }
    }

    /// Sends a part of a request's body. Returns when the system has accepted it.
    func write(body bytes: [UInt8]) async throws(HTTPClientError) {
        let isSent = await withCheckedContinuation { (waiter: CheckedContinuation<Bool, Never>) in
            onLoop {
                guard let context = self.context, self.failure == nil else {
                    return waiter.resume(returning: false)
                }
                let sent = context.eventLoop.makePromise(of: Void.self)
                sent.futureResult.whenComplete { result in
                    if case .success = result {
                        waiter.resume(returning: true)
                    } else {
                        waiter.resume(returning: false)
                    }
                }
                self.write(bytes, sent)
            }
        }
        if !isSent { throw .disconnected }
    }

    /// Closes the connection. Its request and its body fail with ``HTTPClientError/cancelled``.
    func cancel() {
        guard !isGone.load(ordering: .acquiring) else { return }
        onLoop { self.fail(.cancelled) }
    }

    /// Called when `body` is no longer read. Closes the connection if the body is incomplete.
    func release(_ body: IncomingBody) {
        guard !isGone.load(ordering: .acquiring) else { return }
        onLoop { if self.incoming === body { self.fail(.cancelled) } }
    }

    private func onLoop(_ work: @escaping @Sendable () -> Void) {
        executor.eventLoop.execute { self.executor.turn(work) }
    }

    private func begin(_ bytes: [UInt8], _ waiter: HeadWaiter) {
        if let failure { return waiter.resume(returning: .failure(failure)) }
        precondition(headWaiter == nil && incoming == nil, "two requests on one connection")
        headWaiter = waiter
        parser.isBodyless = kind == .head
        parser.isConnecting = kind == .connect
        write(bytes)
    }

    private func limit(to timeout: Duration) {
        guard failure == nil else { return }
        deadline = executor.eventLoop.scheduleTask(in: TimeAmount(timeout)) {
            self.executor.turn { self.fail(.timedOut(timeout)) }
        }
    }

    private func write(_ bytes: [UInt8], _ sent: EventLoopPromise<Void>? = nil) {
        var output = ByteBuffer()
        if let tls {
            do throws(TLSError) {
                try tls.send(bytes, output: &output)
            } catch {
                sent?.fail(error)
                return fail(.tls(error))
            }
        } else {
            output.writeBytes(bytes)
        }
        guard let context else { return sent?.fail(HTTPClientError.disconnected) ?? () }
        context.writeAndFlush(wrapOutboundOut(output), promise: sent)
    }

    // MARK: The channel's side

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
    }

    func channelActive(context: ChannelHandlerContext) {
        guard let tls else { return }
        var output = ByteBuffer()
        do throws(TLSError) {
            try tls.handshake(&output)
            context.writeAndFlush(wrapOutboundOut(output), promise: nil)
        } catch {
            fail(.tls(error))
        }
        let timeout = configuration.connectTimeout
        context.eventLoop.scheduleTask(in: TimeAmount(timeout)) { [weak self] in
            guard let self, let tls = self.tls, !tls.isEstablished else { return }
            fail(.tls(.handshakeTimedOut(timeout)))
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = unwrapInboundIn(data)
        executor.turn {
            guard let tls else {
                return unsafe buffer.withUnsafeReadableBytes { bytes in
                    unsafe receive(bytes.assumingMemoryBound(to: UInt8.self).span)
                }
            }
            decrypt(buffer, tls)
        }
    }

    private func decrypt(_ buffer: ByteBuffer, _ tls: TLSSession) {
        var output = ByteBuffer()
        var scratch: [UInt8] = []
        swap(&scratch, &executor.buffers.plaintextIn)
        defer { swap(&scratch, &executor.buffers.plaintextIn) }
        let error = unsafe buffer.withUnsafeReadableBytes { bytes -> TLSError? in
            do throws(TLSError) {
                unsafe try tls.receive(bytes, output: &output, scratch: &scratch) { receive($0) }
                return nil
            } catch {
                return error
            }
        }
        if output.readableBytes > 0 {
            context?.writeAndFlush(wrapOutboundOut(output), promise: nil)
        }
        if let error { return fail(.tls(error)) }
        if tls.isEstablished, let waiter = handshakeWaiter {
            handshakeWaiter = nil
            waiter.resume(returning: .success(()))
        }
        if tls.isClosedByPeer { end() }
    }

    func channelInactive(context: ChannelHandlerContext) {
        executor.turn { end() }
        isGone.store(true, ordering: .releasing)
        self.context = nil
        tls = nil
        client.closed(self)
    }

    /// The only call that a channel gets which never became active. The context holds this handler.
    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        tls = nil
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A socket error means that the server disconnected; channelInactive follows.
        context.close(promise: nil)
    }

    // MARK: Responses

    private func receive(_ bytes: Span<UInt8>) {
        guard failure == nil else { return }
        unsafe bytes.withUnsafeBufferPointer { unsafe pending.append(contentsOf: $0) }
        var input: [UInt8] = []
        swap(&input, &pending)
        var offset = 0
        do throws(HTTP1Error) {
            let span = input.span
            while failure == nil, let event = try parser.next(span, &offset) {
                switch event {
                case .head(let head): begin(head)
                case .body(let range): incoming?.append(span.extracting(range))
                case .end: endMessage()
                }
            }
        } catch {
            return fail(.malformedResponse(error.text))
        }
        if offset < input.count { pending = Array(input[offset...]) }
        regulateReading()
    }

    private func begin(_ head: HTTP1Head) {
        guard case .status(let status) = head.startLine else { return }
        guard let waiter = headWaiter else {
            return fail(.malformedResponse("an answer to no request"))
        }
        isKeepAlive = head.isKeepAlive && head.framing != .untilClose
        if status == 101, kind != .upgrade { return fail(.malformedResponse("a change of the protocol")) }
        guard status >= 200 || status == 101 else { return }
        headWaiter = nil
        if kind == .connect { deadline.take()?.cancel() }
        var count: Int?
        if case .count(let announced) = head.framing { count = announced }
        let body = IncomingBody(executor: executor, bytesAnnounced: count, flowControl: self)
        incoming = body
        waiter.resume(
            returning: .success(
                HTTPClientResponse(
                    status: status, headers: head.headers, body: HTTPClientBody(body, self))))
    }

    private func endMessage() {
        // A 1xx response has no body, and another head follows it.
        guard let body = incoming else { return }
        deadline.take()?.cancel()
        incoming = nil
        request = nil
        // First, so that the caller's next request finds the connection in the pool.
        let isKept = isKeepAlive && !isUploading && pending.isEmpty && client.keep(self)
        body.finish()
        if !isKept { fail(.disconnected) }
    }

    private func regulateReading() {
        let mustPause =
            incoming.map { $0.bytesWaiting > configuration.responseBytesWaitingMax }
            ?? false
        guard mustPause != isReadingPaused else { return }
        isReadingPaused = mustPause
        // The option cannot be set on a closed channel.
        context?.channel.setOption(.autoRead, value: !mustPause).whenFailure { _ in }
    }

    /// The server closed its side, which completes a body without a declared length.
    private func end() {
        if parser.mayEndWithConnection, let body = incoming {
            incoming = nil
            body.finish()
        }
        fail(.disconnected)
    }

    private func fail(_ error: HTTPClientError) {
        guard failure == nil else { return }
        failure = error
        deadline.take()?.cancel()
        handshakeWaiter?.resume(returning: .failure(error))
        headWaiter?.resume(returning: .failure(error))
        (handshakeWaiter, headWaiter) = (nil, nil)
        incoming?.fail(.disconnected)
        incoming = nil
        context?.close(promise: nil)
    }
}

extension ClientConnection: IncomingBody.FlowControl {
    func bodyIsWanted() {}
    func bodyWasConsumed(count: Int) { regulateReading() }
}
