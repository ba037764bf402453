import NIOCore

/// HTTP/1.1 on one connection: one request at a time, with responses in order.
final class HTTP1Connection: ProtocolDriver {
    private let scope: ConnectionScope
    private unowned let host: any DriverHost
    private var parser: HTTP1Parser
    /// Bytes received and not parsed yet: part of a head, or pipelined requests.
    private var pending: [UInt8] = []
    private var exchange: Exchange?
    private var incoming: IncomingBody?
    /// What the client sends after a change of the protocol, if it asks for one.
    private var tunnel: IncomingBody?
    private var isReadingPaused = false
    private var mustContinue = false
    private var discardedCount = 0
    /// The announced bytes of the request's body that have not arrived yet. Not positive for a chunked body.
    private var bodyBytesLeft: Int = 0
    /// Bytes to send before the body: a head, or 100 Continue.
    private var headBytes: [UInt8] = []
    private var requestCount = 0
    private var versionMinor = 1
    private var isChunked = false
    private var isHead = false
    private var isKeepAlive = true
    private var isShuttingDown = false
    /// The input cannot be parsed after an error.
    private var isInputBroken = false
    private(set) var isFinished = false

    init(_ scope: ConnectionScope, host: any DriverHost) {
        self.scope = scope
        self.host = host
        parser = HTTP1Parser(.requests, headBytesMax: scope.limits.headerBytesMax)
    }

    var hasUnreadInput: Bool { isInputBroken || isWithinRequest }

    /// A request has arrived partially.
    private var isWithinRequest: Bool { !pending.isEmpty || !parser.isBetweenMessages }

    var phase: ConnectionPhase {
        if isFinished { return .finishing }
        if exchange != nil { return .answering }
        return isWithinRequest
            ? .reading(requestCount: requestCount)
            : .idle(requestCount: requestCount)
    }

    // MARK: In

    func receive(_ bytes: Span<UInt8>) {
        guard !isFinished else { return }
        if pending.isEmpty {
            let used = parse(bytes)
            keep(bytes.extracting(used..<bytes.count))
        } else {
            keep(bytes)
            parsePending()
        }
        regulateReading()
    }

    private func keep(_ bytes: Span<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { unsafe pending.append(contentsOf: $0) }
    }

    private func parsePending() {
        var bytes: [UInt8] = []
        swap(&bytes, &pending)
        let used = parse(bytes.span)
        if used == 0 { pending = bytes } else if used < bytes.count { pending = Array(bytes[used...]) }
    }

    /// Returns the number of bytes parsed.
    private func parse(_ input: Span<UInt8>) -> Int {
        var offset = 0
        do throws(HTTP1Error) {
            // A pipelined request waits until the previous one has its response.
            while !isFinished, exchange == nil || !parser.isBetweenMessages,
                let event = try parser.next(input, &offset)
            {
                switch event {
                case .head(let head): begin(head)
                case .body(let range): process(input.extracting(range))
                case .end: incoming?.finish()
                }
            }
        } catch {
            refuse(error)
            return input.count
        }
        return offset
    }

    private func begin(_ head: HTTP1Head) {
        guard case .request(let method, let target) = head.startLine else { return }
        isKeepAlive = head.isKeepAlive && !isShuttingDown
        isHead = method == "HEAD"
        requestCount += 1
        versionMinor = head.versionMinor
        isChunked = versionMinor > 0
        discardedCount = 0
        bodyBytesLeft = 0
        mustContinue = versionMinor > 0 && head.headers.hasToken("expect", "100-continue")
        var body = RequestBody.empty
        incoming = nil
        if head.framing != .none {
            var count: Int?
            if case .count(let announced) = head.framing { count = announced }
            bodyBytesLeft = count ?? 0
            let stream = IncomingBody(executor: host.executor, bytesAnnounced: count, flowControl: self)
            incoming = stream
            body = RequestBody(incoming: stream)
        }
        tunnel = nil
        var request = HTTPRequest(
            method: HTTPMethod(method), target: target, headers: head.headers, body: body,
            connection: host.info)
        if let name = head.upgrade {
            let input = IncomingBody(executor: host.executor, bytesAnnounced: nil, flowControl: self)
            tunnel = input
            request.upgrade = ProtocolUpgrade(name: name, input: RequestBody(incoming: input))
        }
        let exchange = Exchange(
            streamID: 0, executor: host.executor, incoming: incoming ?? tunnel,
            limits: scope.limits, owner: self)
        self.exchange = exchange
        exchange.start(request, handler: scope.handler)
        if let deadline = exchange.nextCheck { host.checkDeadlines(by: deadline) }
    }

    private func process(_ bytes: Span<UInt8>) {
        mustContinue = false
        bodyBytesLeft -= bytes.count
        incoming?.append(bytes)
    }

    /// Responds to a malformed message. The bytes after it cannot be parsed either.
    private func refuse(_ error: HTTP1Error) {
        isKeepAlive = false
        isInputBroken = true
        if let incoming, exchange != nil {
            incoming.fail(.disconnected)
            return
        }
        let text = Array(error.text.utf8)
        headBytes += HTTP1Writer.head(
            ResponseHead(
                status: error.status,
                headers: ["content-type": "text/plain; charset=utf-8"]),
            framing: .count(text.count), isKeepAlive: false, date: host.date)
        headBytes += text
        isFinished = true
        host.outputIsReady()
    }

    private func regulateReading() {
        let waiting = pending.count + (incoming?.bytesWaiting ?? 0)
        let mustPause = exchange != nil && waiting > scope.limits.requestBytesWaitingMax
        guard mustPause != isReadingPaused else { return }
        isReadingPaused = mustPause
        host.setReading(!mustPause)
    }

    // MARK: Out

    func fill(_ output: inout [UInt8], bytesMax: Int) {
        if !headBytes.isEmpty {
            output += headBytes
            headBytes = []
        }
        guard let exchange, exchange.isHeadSent else { return }
        if !exchange.output.isEmpty {
            let count = min(exchange.output.count, bytesMax)
            if isChunked { HTTP1Writer.appendChunkHead(count, to: &output) }
            exchange.output.move(upTo: count, to: &output)
            if isChunked { output += [13, 10] }
            exchange.outputShrank()
        }
        guard exchange.output.isEmpty, exchange.output.isEnded else { return }
        if isChunked { HTTP1Writer.appendLastChunk(trailers: exchange.trailers, to: &output) }
        endExchange()
    }

    private func endExchange() {
        incoming?.discard()
        tunnel?.discard()
        exchange = nil
        if !isKeepAlive || mustContinue {
            isFinished = true
        } else if incoming?.isComplete ?? true {
            nextRequest()
        }
    }

    private func nextRequest() {
        incoming = nil
        if !pending.isEmpty { parsePending() }
        regulateReading()
    }

    func endOverdue(now: NIODeadline) -> NIODeadline? {
        exchange?.endIfOverdue(now: now, on: self)
        return exchange?.nextCheck
    }

    var hasAwaitedRequest: Bool { exchange?.isAwaited == true }

    /// HTTP/1.1 can say so only in a response. Closing an idle connection could lose a request that is on its way.
    func askToReconnect() {}

    func shutDown() {
        isShuttingDown = true
        isKeepAlive = false
        if let exchange { exchange.shutDown() } else { isFinished = true }
        host.outputIsReady()
    }

    func abandon() {
        isFinished = true
        exchange?.abandon()
        exchange = nil
        incoming?.fail(.disconnected)
        incoming = nil
        pending = []
    }
}

extension HTTP1Connection: Exchange.Owner {
    func send(_ head: ResponseHead, bodyCount: Int?, of exchange: Exchange) {
        guard exchange === self.exchange else { return }
        if head.changesProtocol { return beginTunnel(head) }
        // The rest of the request may never arrive, so the connection cannot be reused.
        if mustContinue { isKeepAlive = false }
        // A client that is not told would send its next request on a connection that is about to close.
        if bodyBytesLeft > scope.limits.bodyDiscardBytesMax { isKeepAlive = false }
        if head.isLastOverHTTP1 { isKeepAlive = false }
        let hasBody = head.mayHaveBody && !isHead
        let framing: BodyFraming
        if !head.mayHaveBody {
            framing = .none
        } else if let bodyCount {
            framing = .count(bodyCount)
        } else {
            framing = isChunked ? .chunked : .untilClose
        }
        if framing == .untilClose { isKeepAlive = false }
        headBytes += HTTP1Writer.head(
            head, framing: framing, isKeepAlive: isKeepAlive,
            versionMinor: versionMinor, date: host.date)
        isChunked = framing == .chunked && hasBody
        host.outputIsReady()
    }

    /// Sends the head of a 101. From now on, both sides send bytes of the other protocol.
    private func beginTunnel(_ head: ResponseHead) {
        guard let tunnel else { preconditionFailure("a change of the protocol that the client did not ask for") }
        incoming = tunnel
        (isKeepAlive, isChunked) = (false, false)
        headBytes += HTTP1Writer.upgrade(head, date: host.date)
        parser.beginTunnel()
        parsePending()
        regulateReading()
        host.outputIsReady()
    }

    func outputGrew(of exchange: Exchange) {
        if exchange === self.exchange { host.outputIsReady() }
    }

    func abort(_ exchange: Exchange) {
        guard exchange === self.exchange else { return }
        // The missing last chunk shows the client that the body is incomplete.
        isKeepAlive = false
        isFinished = true
        host.outputIsReady()
    }

    func drop(_ exchange: Exchange) {
        abort(exchange)
        exchange.abandon()
    }

    func taskEnded(of exchange: Exchange) {}
}

extension HTTP1Connection: IncomingBody.FlowControl {
    func bodyIsWanted() {
        guard mustContinue, !isFinished else { return }
        mustContinue = false
        headBytes += "HTTP/1.1 100 Continue\r\n\r\n".utf8
        host.outputIsReady()
    }

    func bodyWasConsumed(count: Int) {
        // A handler may outlive its connection.
        guard !isFinished else { return }
        if exchange == nil {
            discardedCount += count
            if discardedCount > scope.limits.bodyDiscardBytesMax {
                isFinished = true
                host.outputIsReady()
            }
        }
        regulateReading()
    }
}
