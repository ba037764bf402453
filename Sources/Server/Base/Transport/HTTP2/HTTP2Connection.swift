import NIOCore

/// HTTP/2 on one connection: many concurrent requests.
final class HTTP2Connection: ProtocolDriver {
    /// A request whose head is arriving, and later its exchange.
    private final class Stream {
        var method = ""
        var target = ""
        var headers = HTTPHeaders()
        var headerBytes = 0
        var bytesAnnounced: Int? { headers["content-length"].flatMap(Int.init) }
        var incoming: IncomingBody?
        var exchange: Exchange?
        /// The request is complete.
        var isRequestEnded = false
        /// Deadline for the rest of the request. Set once the response is sent.
        var restDeadline: NIODeadline?
        var discardedCount = 0

        var deadline: NIODeadline? { restDeadline ?? exchange?.nextCheck }
    }

    private static let host = Array("host".utf8)

    private let scope: ConnectionScope
    private unowned let host: any DriverHost
    private let session: HTTP2Session
    private var streams: [Int32: Stream] = [:]
    /// The stream whose head is arriving. HTTP/2 does not interleave the frames of heads.
    private var opening: Stream?
    /// Streams whose heads arrived in the bytes being processed.
    private var ready: [(Int32, Stream)] = []
    /// Running handlers, including those of streams that the client reset.
    private var runningCount = 0
    /// The streams of the running requests that are not GET.
    private var runningWrites: Set<Int32> = []
    private var requestCount = 0
    /// The earliest time limit of a request.
    private var earliestDeadline: NIODeadline?
    private var resets: ResetBudget
    private var isShuttingDown = false
    private var hasFailed = false
    private var hasWindowOfAllStreams: Bool = false

    init(_ scope: ConnectionScope, host: any DriverHost) {
        self.scope = scope
        self.host = host
        session = HTTP2Session(limits: scope.limits)
        resets = ResetBudget(
            max: scope.limits.resetsMax, perSecond: scope.limits.resetsPerSecond,
            secondsNow: host.secondsUp)
        host.outputIsReady()
    }

    var isFinished: Bool { hasFailed || session.isOver }
    /// The client may continue to send until it receives the error.
    var hasUnreadInput: Bool { hasFailed || !isShuttingDown }

    var phase: ConnectionPhase {
        if isFinished { return .finishing }
        if opening != nil { return .reading(requestCount: requestCount) }
        return streams.isEmpty && runningCount == 0 ? .idle(requestCount: requestCount) : .answering
    }

    func receive(_ bytes: Span<UInt8>) {
        do throws(HTTP2Session.ProtocolError) {
            try session.receive(bytes, for: self)
        } catch {
            // nghttp2 handles other protocol errors itself. It throws only if the client does not use HTTP/2.
            hasFailed = true
        }
        startReady()
        host.outputIsReady()
    }

    func fill(_ output: inout [UInt8], bytesMax: Int) {
        do throws(HTTP2Session.ProtocolError) {
            try session.send(&output, bytesMax: bytesMax, for: self)
        } catch {
            hasFailed = true
        }
    }

    func endOverdue(now: NIODeadline) -> NIODeadline? {
        guard let earliestDeadline, earliestDeadline <= now else { return earliestDeadline }
        for (id, stream) in Array(streams) {
            guard let deadline = stream.deadline, deadline <= now else { continue }
            if stream.restDeadline == nil {
                stream.exchange?.endIfOverdue(now: now, on: self)
            } else {
                stream.restDeadline = nil
                session.reset(id, .none)
                host.outputIsReady()
            }
        }
        self.earliestDeadline = streams.values.lazy.compactMap(\.deadline).min()
        return self.earliestDeadline
    }

    private func updateDeadline(of stream: Stream) {
        guard let deadline = stream.deadline else { return }
        earliestDeadline = min(earliestDeadline ?? deadline, deadline)
        host.checkDeadlines(by: deadline)
    }

    var hasAwaitedRequest: Bool { streams.values.contains { $0.exchange?.isAwaited == true } }

    func askToReconnect() {
        session.goAway(.none)
        host.outputIsReady()
    }

    func shutDown() {
        guard !isShuttingDown else { return }
        isShuttingDown = true
        session.goAway(.none)
        for stream in streams.values { stream.exchange?.shutDown() }
        host.outputIsReady()
    }

    func abandon() {
        hasFailed = true
        for stream in streams.values { stream.exchange?.abandon() }
        streams = [:]
        ready = []
    }

    /// Called after all received bytes are parsed, so that a small body is complete when its handler starts.
    private func startReady() {
        guard !ready.isEmpty else { return }
        var starting: [(Int32, Stream)] = []
        swap(&starting, &ready)
        for (id, stream) in starting where streams[id] === stream { start(id, stream) }
        starting.removeAll(keepingCapacity: true)
        ready = starting
    }

    private func start(_ id: Int32, _ stream: Stream) {
        guard runningCount < scope.limits.streamsPerConnectionMax else {
            session.reset(id, .refusedStream)
            return
        }
        let exchange = Exchange(
            streamID: id, executor: host.executor, incoming: stream.incoming,
            limits: scope.limits, owner: self)
        stream.exchange = exchange
        runningCount += 1
        guard stream.headerBytes <= scope.limits.headerBytesMax else {
            return refuseHead(exchange)
        }
        var request = HTTPRequest(
            method: HTTPMethod(stream.method), target: stream.target, headers: stream.headers,
            body: stream.incoming.map { RequestBody(incoming: $0) } ?? .empty,
            connection: host.info)
        if request.method != .get {
            runningWrites.insert(id)
            request.concurrentWrites = runningWrites.count
        }
        exchange.start(request, handler: scope.handler)
        updateDeadline(of: stream)
    }

    private func refuseHead(_ exchange: Exchange) {
        runningCount -= 1
        exchange.output.isEnded = true
        send(ResponseHead(status: 431, headers: [:]), bodyCount: 0, of: exchange)
    }
}

extension HTTP2Connection: HTTP2Session.Delegate {
    func requestBegan(_ stream: Int32) {
        requestCount += 1
        let opening = Stream()
        opening.headers.reserve(fieldCount: 8, bytesTotal: 256)
        streams[stream] = opening
        self.opening = opening
    }

    func field(_ id: Int32, name: Span<UInt8>, value: Span<UInt8>) -> HTTP2Session.FieldVerdict {
        guard let stream = opening else { return .resetStream }
        stream.headerBytes += name.count + value.count + HTTPHeaders.fieldOverhead
        // Fields above the limit are dropped, and the request gets the response 431.
        guard stream.headerBytes <= scope.limits.headerBytesMax else { return .accept }
        guard name.count > 0, name[0] == UInt8(ascii: ":") else {
            stream.headers.append(name: name, value: value)
            return .accept
        }
        switch name.count {
        case 5 where name[1] == UInt8(ascii: "p"): stream.target = text(value)  // :path
        case 7 where name[1] == UInt8(ascii: "m"): stream.method = text(value)  // :method
        case 10: stream.headers.append(name: Self.host.span, value: value)  // :authority
        default: break
        }
        return .accept
    }

    func requestHeadEnded(_ id: Int32, isBodyless: Bool) {
        guard let stream = opening else { return }
        opening = nil
        // Only HTTP/2 allows several fields (RFC 9113, 8.2.3).
        stream.headers.join("cookie", by: "; ")
        stream.isRequestEnded = isBodyless
        if !isBodyless {
            stream.incoming = IncomingBody(
                executor: host.executor, bytesAnnounced: stream.bytesAnnounced,
                flowControl: StreamFlowControl(connection: self, stream: id))
        }
        ready.append((id, stream))
    }

    func bodyBytes(_ id: Int32, _ bytes: Span<UInt8>) {
        guard let incoming = streams[id]?.incoming else {
            return session.consume(id, count: bytes.count)
        }
        incoming.append(bytes)
    }

    func bodyEnded(_ id: Int32) {
        guard let stream = streams[id] else { return }
        stream.isRequestEnded = true
        stream.incoming?.finish()
        // If the response has ended first, curl 7.88 notices the end of the stream only when another frame arrives.
        if stream.restDeadline != nil { session.ping() }
    }

    /// Reads the rest of a request after its response for a limited time. RFC 9113, 8.1 allows an immediate
    /// reset of the stream, but curl would then discard the response.
    func responseEnded(_ id: Int32) {
        guard let stream = streams[id], !stream.isRequestEnded else { return }
        let timeout = TimeAmount(scope.limits.readHeaderTimeout)
        stream.restDeadline = host.executor.eventLoop.now + timeout
        stream.incoming?.discard()
        updateDeadline(of: stream)
    }

    func resetByClient(_ id: Int32) {
        if !resets.consume(secondsNow: host.secondsUp) { session.goAway(.enhanceYourCalm) }
    }

    func closed(_ id: Int32) {
        guard let stream = streams.removeValue(forKey: id) else { return }
        if opening === stream { opening = nil }
        stream.exchange?.abandon()
        stream.incoming?.fail(.disconnected)
    }

    func outputReady(_ id: Int32) -> (count: Int, isLast: Bool) {
        guard let exchange = streams[id]?.exchange else { return (0, true) }
        return (exchange.output.count, exchange.output.isEnded)
    }

    func trailers(_ id: Int32) -> HTTPHeaders { streams[id]?.exchange?.trailers ?? [:] }

    func moveOutput(_ id: Int32, count: Int, to output: inout [UInt8]) {
        guard let exchange = streams[id]?.exchange else { return }
        exchange.output.move(upTo: count, to: &output)
        exchange.outputShrank()
    }
}

extension HTTP2Connection: Exchange.Owner {
    func send(_ head: ResponseHead, bodyCount: Int?, of exchange: Exchange) {
        guard streams[exchange.streamID]?.exchange === exchange else { return }
        // Nobody will read the rest of the request, which must not stay in memory while its client delays the response.
        if exchange.output.isEnded || exchange.hasFeed { exchange.incoming?.discard() }
        let hasBody = !exchange.output.isEnded || !exchange.output.isEmpty
        session.respond(
            exchange.streamID,
            HTTP2HeadBlock(
                head, bodyCount: head.mayHaveBody ? bodyCount : nil,
                date: host.date),
            hasBody: hasBody)
        if head.isLastOverHTTP2 { session.goAway(.none) }
        host.outputIsReady()
    }

    func outputGrew(of exchange: Exchange) {
        guard streams[exchange.streamID]?.exchange === exchange else { return }
        session.resume(exchange.streamID)
        host.outputIsReady()
    }

    func abort(_ exchange: Exchange) {
        guard streams[exchange.streamID]?.exchange === exchange else { return }
        session.reset(exchange.streamID, .internalError)
        host.outputIsReady()
    }

    func drop(_ exchange: Exchange) {
        abort(exchange)
        // The session may have fixed the length of the next frame already, and sends that frame before the reset.
        var promised: [UInt8] = []
        exchange.output.move(upTo: HTTP2Session.dataBytesMax, to: &promised)
        exchange.abandon()
        exchange.output.append(promised)
    }

    func taskEnded(of exchange: Exchange) {
        runningCount -= 1
        if !runningWrites.isEmpty { runningWrites.remove(exchange.streamID) }
    }
}

extension HTTP2Connection {
    fileprivate func bodyIsWanted() {
        guard !hasWindowOfAllStreams, host.info.isClaimed else { return }
        hasWindowOfAllStreams = true
        // nghttp2 reopens the window when half of it is consumed, so that half must suffice.
        session.setConnectionWindow(bytes: 2 * scope.limits.streamsPerConnectionMax * scope.limits.streamWindowBytes)
        host.outputIsReady()
    }

    fileprivate func bodyWasTaken(_ id: Int32, count: Int) {
        defer { host.outputIsReady() }
        guard let stream = streams[id] else {
            // The stream's window is gone, but its data still counts towards the connection's window.
            return session.consumeForConnection(count: count)
        }
        session.consume(id, count: count)
        guard stream.restDeadline != nil else { return }
        stream.discardedCount += count
        if stream.discardedCount > scope.limits.bodyDiscardBytesMax { session.reset(id, .none) }
    }
}

/// Flow control of one stream's body.
private final class StreamFlowControl: IncomingBody.FlowControl {
    private weak var connection: HTTP2Connection?
    private let stream: Int32

    init(connection: HTTP2Connection, stream: Int32) {
        self.connection = connection
        self.stream = stream
    }

    func bodyIsWanted() { connection?.bodyIsWanted() }
    func bodyWasConsumed(count: Int) { connection?.bodyWasTaken(stream, count: count) }
}

/// Limits how often a client may reset streams, because a reset costs the server much more than the client
/// (CVE-2023-44487). A token bucket, like nghttp2's since 1.57.
struct ResetBudget {
    private let max: Int
    private let perSecond: Int
    private var left: Int
    private var secondsLast: Int64

    init(max: Int, perSecond: Int, secondsNow: Int64) {
        (self.max, self.perSecond, left, secondsLast) = (max, perSecond, max, secondsNow)
    }

    /// Consumes one reset. Returns false if none is left.
    mutating func consume(secondsNow: Int64) -> Bool {
        let seconds = Swift.min(Swift.max(0, secondsNow - secondsLast), Int64(max))
        left = Swift.min(max, left + Int(seconds) * perSecond)
        secondsLast = secondsNow
        guard left > 0 else { return false }
        left -= 1
        return true
    }
}

package func text(_ bytes: Span<UInt8>) -> String {
    unsafe bytes.withUnsafeBufferPointer { unsafe String(decoding: $0, as: UTF8.self) }
}
