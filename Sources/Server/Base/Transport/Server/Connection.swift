import NIOCore

/// One client's connection: socket, TLS, and the negotiated version of HTTP.
final class Connection: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Stage {
        /// Nothing was received from the client.
        case new
        /// The handshake has not begun. Holds the bytes received so far.
        case queued(ByteBuffer)
        case open
        /// The last bytes are being sent, or the client has not closed the connection yet.
        case ending
        case closed
    }

    /// Plaintext bytes encrypted at a time.
    private static let fillBytesMax = 32_768
    /// Bytes written to the socket in one turn, so that other connections are served too.
    private static let flushBytesMax = 196_608
    /// The largest buffer for ciphertext that is used again. It holds a turn's bytes, which the last fill takes past
    /// ``flushBytesMax``, so a long response needs no new buffer for each turn.
    private static let keptBytesMax: Int = 262_144
    /// Limit for the bytes received before the handshake begins. A client sends at most one record before the
    /// server responds.
    private static let helloBytesMax = 32_768

    private let loop: ServerLoop
    private var context: ChannelHandlerContext?
    private var stage = Stage.new
    private var tls: TLSSession?
    private var driver: (any ProtocolDriver)?
    private var isFlushPending = false
    private var isShuttingDown = false
    /// The phase that the deadline applies to.
    private var phase: ConnectionPhase?
    /// When the connection ends unless it makes progress.
    private var deadline: NIODeadline?
    /// When the connection ends unless its socket becomes writable again.
    private var writeDeadline: NIODeadline?
    private var lastInfo: ConnectionInfo?
    /// The last result of verifying the client's certificate, and its verifier.
    private var lastVerdict: (verifier: ClientVerifier, ClientVerifier.Verdict)?

    init(loop: ServerLoop) {
        self.loop = loop
    }

    /// Whether it is open, and its handler has not claimed it.
    var isExpendable: Bool { context != nil && lastInfo?.isClaimed != true }

    // MARK: The channel's side

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if context.channel.isActive { begin(context) }
    }

    func channelActive(context: ChannelHandlerContext) {
        begin(context)
    }

    private func begin(_ context: ChannelHandlerContext) {
        guard driver == nil, tls == nil else { return }
        guard loop.admit(self) else { return context.close(promise: nil) }
        guard let serverTLS = loop.tls else {
            stage = .open
            return startDriver(.http11)
        }
        setDeadline(loop.limits.handshakeTimeout)
        do throws(TLSError) {
            tls = try TLSSession(serverTLS.current)
        } catch {
            context.close(promise: nil)
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = unwrapInboundIn(data)
        loop.executor.turn { receive(buffer) }
        loop.receiveMemory.release(buffer)
    }

    private func receive(_ buffer: ByteBuffer) {
        switch stage {
        case .new:
            if answerPlainHTTP(buffer) { return }
            // Copies the bytes, because the event loop reuses its buffer.
            stage = .queued(ByteBuffer(buffer.readableBytesView))
            // The client now waits for the server, so no timeout applies.
            deadline = nil
            loop.queueHandshake(of: self)
        case .queued(var hello):
            hello.writeImmutableBuffer(buffer)
            guard hello.readableBytes <= Self.helloBytesMax else { return close() }
            stage = .queued(hello)
        case .open: process(buffer)
        case .ending, .closed: break
        }
    }

    /// Begins the handshake with the bytes received so far.
    func beginHandshake() {
        guard case .queued(let hello) = stage else { return }
        stage = .open
        setDeadline(loop.limits.handshakeTimeout)
        loop.executor.turn { process(hello) }
    }

    private func process(_ buffer: ByteBuffer) {
        if let tls {
            decrypt(buffer, tls)
        } else {
            unsafe buffer.withUnsafeReadableBytes { bytes in
                unsafe driver?.receive(bytes.assumingMemoryBound(to: UInt8.self).span)
            }
        }
        recordProgress()
    }

    private func decrypt(_ buffer: ByteBuffer, _ tls: TLSSession) {
        var output = ByteBuffer()
        var scratch: [UInt8] = []
        swap(&scratch, &loop.executor.buffers.plaintextIn)
        defer { swap(&scratch, &loop.executor.buffers.plaintextIn) }
        var failure: TLSError?
        do throws(TLSError) {
            try receive(buffer, tls, &output, &scratch)
        } catch {
            failure = error
        }
        if output.readableBytes > 0 {
            context?.write(wrapOutboundOut(output), promise: nil)
            outputIsReady()
        }
        if failure != nil || tls.isClosedByPeer { end(isClientSending: false) }
    }

    private func receive(
        _ buffer: ByteBuffer, _ tls: TLSSession, _ output: inout ByteBuffer,
        _ scratch: inout [UInt8]
    ) throws(TLSError) {
        let result = unsafe buffer.withUnsafeReadableBytes { bytes -> Result<Void, TLSError> in
            do throws(TLSError) {
                unsafe try tls.receive(bytes, output: &output, scratch: &scratch) { plaintext in
                    startDriverIfNeeded(tls)
                    driver?.receive(plaintext)
                }
                if tls.isEstablished { startDriverIfNeeded(tls) }
                return .success(())
            } catch {
                return .failure(error)
            }
        }
        try result.get()
    }

    private func startDriverIfNeeded(_ tls: TLSSession) {
        guard driver == nil, case .open = stage else { return }
        startDriver(tls.negotiatedProtocol == "h2" ? .http2 : .http11)
    }

    private func startDriver(_ version: ConnectionInfo.Version) {
        lastInfo = makeInfo(version, .none)
        let scope = ConnectionScope(limits: loop.limits, handler: loop.handler)
        driver =
            version == .http2
            ? HTTP2Connection(scope, host: self) : HTTP1Connection(scope, host: self)
        if isShuttingDown { driver?.shutDown() }
        recordProgress()
    }

    /// Responds to a client that sends plain HTTP to the TLS port, as Go's server does.
    private func answerPlainHTTP(_ buffer: ByteBuffer) -> Bool {
        guard let first = buffer.readableBytesView.first, (65...90).contains(first) else {
            return false
        }
        let text =
            "HTTP/1.0 400 Bad Request\r\n\r\n"
            + "Client sent an HTTP request to an HTTPS server.\n"
        tls = nil
        context?.write(wrapOutboundOut(ByteBuffer(string: text)), promise: nil)
        end(isClientSending: true)
        return true
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        writeDeadline = context.channel.isWritable ? nil : loop.now + TimeAmount(loop.limits.stalledAnswerTimeout)
        if let writeDeadline { loop.checkDeadlines(by: writeDeadline) } else { loop.executor.turn { outputIsReady() } }
    }

    func channelInactive(context: ChannelHandlerContext) {
        loop.executor.turn {
            stage = .closed
            driver?.abandon()
            driver = nil
            tls = nil
            deadline = nil
            loop.remove(self)
        }
        self.context = nil
    }

    /// The only call that a channel gets which never became active. The context holds this handler.
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A socket error means that the client disconnected.
        context.close(promise: nil)
    }

    // MARK: Time

    /// Sets the deadline for the connection's current phase.
    private func recordProgress() {
        guard case .open = stage, let driver, driver.phase != phase else { return }
        phase = driver.phase
        switch driver.phase {
        case .idle: setDeadline(loop.limits.idleTimeout)
        case .reading: setDeadline(loop.limits.readHeaderTimeout)
        case .answering: deadline = nil
        case .finishing: setDeadline(loop.limits.closeTimeout)
        }
    }

    private func setDeadline(_ timeout: Duration) {
        let deadline = loop.now + TimeAmount(timeout)
        self.deadline = deadline
        loop.checkDeadlines(by: deadline)
    }

    /// Ends whatever has exceeded its deadline. Returns the next deadline, if any.
    func endOverdue(now: NIODeadline) -> NIODeadline? {
        if let deadline, deadline <= now { deadlineHasPassed() }
        let wasAnswering = phase == .answering
        let next = driver?.endOverdue(now: now)
        // A client that was just dropped would not read the last bytes either.
        if let writeDeadline, writeDeadline <= now || wasAnswering && driver?.isFinished == true {
            close()
            return nil
        }
        return [deadline, writeDeadline, next].compactMap { $0 }.min()
    }

    private func deadlineHasPassed() {
        deadline = nil
        guard case .open = stage, let driver, case .idle = driver.phase, !isShuttingDown else {
            return close()
        }
        shutDown()
        setDeadline(loop.limits.closeTimeout)
    }

    // MARK: Ending

    var hasAwaitedRequest: Bool { driver?.hasAwaitedRequest == true }

    func askToReconnect() { driver?.askToReconnect() }

    func shutDown() {
        isShuttingDown = true
        switch stage {
        case .ending, .closed: break
        case .new, .queued, .open: if let driver { driver.shutDown() } else { close() }
        }
    }

    /// Closes the connection after the client has received all written bytes.
    ///
    /// If the socket is closed with unread input, the kernel sends a reset, and the client then discards data
    /// that it has not read. So the server continues to read from a client that may still be sending, until it
    /// closes.
    private func end(isClientSending: Bool) {
        guard let context else { return }
        switch stage {
        case .ending, .closed: return
        case .new, .queued, .open: stage = .ending
        }
        driver?.abandon()
        sendCloseNotify(context)
        setReading(true)
        setDeadline(loop.limits.closeTimeout)
        let sent = context.eventLoop.makePromise(of: Void.self)
        if !isClientSending { sent.futureResult.whenComplete { _ in self.close() } }
        context.close(mode: .output, promise: sent)
    }

    /// Closes the connection immediately.
    func close() {
        guard let context else { return }
        switch stage {
        case .closed: return
        case .ending: break
        case .new, .queued, .open: sendCloseNotify(context)
        }
        stage = .closed
        context.close(promise: nil)
    }

    private func sendCloseNotify(_ context: ChannelHandlerContext) {
        if let tls, tls.isEstablished {
            var output = ByteBuffer()
            tls.close(&output)
            if output.readableBytes > 0 {
                context.write(wrapOutboundOut(output), promise: nil)
            }
        }
        context.flush()
    }
}

extension Connection: DriverHost, EventLoopExecutor.Flushable {
    var executor: EventLoopExecutor { loop.executor }
    var date: [UInt8] { loop.date }
    var secondsUp: Int64 { Int64(loop.now.uptimeNanoseconds / 1_000_000_000) }

    func checkDeadlines(by deadline: NIODeadline) { loop.checkDeadlines(by: deadline) }

    /// The client's certificate is verified again when it or one of its CAs expires, and when the server's
    /// client CAs are replaced.
    var info: ConnectionInfo {
        guard let last = lastInfo else { preconditionFailure("a request without a driver") }
        guard let tls, tls.hasPeerCertificate else { return last }
        guard let verifier = loop.tls?.current.clientVerifier else {
            return last.peerCertificate == .none ? last : remember(makeInfo(last.version, .none))
        }
        let now = loop.secondsSince1970()
        if let (known, verdict) = lastVerdict, known === verifier, verdict.validity.contains(now) {
            return last
        }
        guard let verdict = tls.verdict(by: verifier, nowSeconds: now) else { return last }
        lastVerdict = (verifier, verdict)
        return remember(makeInfo(last.version, verdict.certificate, proxyName: verdict.proxyName))
    }

    private func remember(_ info: ConnectionInfo) -> ConnectionInfo {
        lastInfo = info
        return info
    }

    private func makeInfo(
        _ version: ConnectionInfo.Version,
        _ certificate: ConnectionInfo.PeerCertificate, proxyName: String? = nil
    ) -> ConnectionInfo {
        ConnectionInfo(
            remoteAddress: context?.remoteAddress?.addressAndPort ?? "unknown", version: version,
            isTLS: tls != nil, peerCertificate: certificate, proxyName: proxyName)
    }

    func outputIsReady() {
        guard !isFlushPending else { return }
        isFlushPending = true
        executor.flushLater(self)
    }

    func setReading(_ isReading: Bool) {
        // The option cannot be set on a closed channel.
        context?.channel.setOption(.autoRead, value: isReading).whenFailure { _ in }
    }

    func flush() {
        isFlushPending = false
        guard let context, case .open = stage else { return }
        recordProgress()
        // During a handshake there is no driver, but there may be output of OpenSSL.
        guard let driver, context.channel.isWritable else { return context.flush() }
        var ciphertext = ByteBuffer()
        swap(&ciphertext, &executor.buffers.ciphertext)
        ciphertext.clear(minimumCapacity: 0)
        let isDrained = fill(&ciphertext, from: driver)
        if ciphertext.readableBytes > 0 {
            context.write(wrapOutboundOut(ciphertext), promise: nil)
        }
        context.flush()
        if ciphertext.capacity <= Self.keptBytesMax {
            swap(&ciphertext, &executor.buffers.ciphertext)
        }
        if driver.isFinished && isDrained {
            return end(isClientSending: driver.hasUnreadInput)
        }
        recordProgress()
        if !isDrained && context.channel.isWritable { outputIsReady() }
    }

    /// Returns whether the driver has no more bytes to send at present.
    private func fill(_ output: inout ByteBuffer, from driver: any ProtocolDriver) -> Bool {
        var plaintext: [UInt8] = []
        swap(&plaintext, &executor.buffers.plaintextOut)
        defer { swap(&plaintext, &executor.buffers.plaintextOut) }
        while output.readableBytes < Self.flushBytesMax {
            plaintext.removeAll(keepingCapacity: true)
            driver.fill(&plaintext, bytesMax: Self.fillBytesMax)
            if plaintext.isEmpty { return true }
            guard let tls else {
                output.writeBytes(plaintext)
                continue
            }
            do throws(TLSError) {
                try tls.send(plaintext, output: &output)
            } catch {
                driver.abandon()
                return true
            }
        }
        return false
    }
}

extension SocketAddress {
    /// `127.0.0.1:6443`, `[::1]:6443`
    var addressAndPort: String {
        guard let ipAddress, let port else { return description }
        return ipAddress.contains(":") ? "[\(ipAddress)]:\(port)" : "\(ipAddress):\(port)"
    }
}
