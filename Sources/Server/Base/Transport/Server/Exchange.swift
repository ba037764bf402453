import NIOCore

/// One request and its response, for either version of HTTP. Used on its event loop only.
final class Exchange: @unchecked Sendable {
    /// The connection of the exchange.
    protocol Owner: AnyObject {
        /// The response's head is ready. `bodyCount` is nil if the body's length is not known yet.
        func send(_ head: ResponseHead, bodyCount: Int?, of exchange: Exchange)
        /// `output` has more bytes, or has ended.
        func outputGrew(of exchange: Exchange)
        /// The body cannot be completed, and the client must detect that.
        func abort(_ exchange: Exchange)
        /// Like ``abort(_:)``, but abandons the exchange now, because the client may never read again.
        func drop(_ exchange: Exchange)
        /// The handler's task has ended.
        func taskEnded(of exchange: Exchange)
    }

    /// Identifies the exchange on an HTTP/2 connection.
    let streamID: Int32
    let executor: EventLoopExecutor
    let incoming: IncomingBody?
    let limits: ServerLimits
    /// The owner retains the exchange too. This reference cycle ends with the exchange.
    private(set) var owner: (any Owner)?
    var output = BodyQueue()
    /// Fields to send after `output` has ended.
    private(set) var trailers: HTTPHeaders = [:]
    private(set) var isHeadSent = false
    private(set) var isRunning = false
    /// The client disconnected or reset the stream.
    private(set) var isGone = false
    /// The time limit was reached and its response sent: the handler's response is ignored.
    private var isTimedOut = false
    private var owesTrailers: Bool = false
    /// Deadline for the end of the response.
    private var deadline: NIODeadline?
    private var nextSample: NIODeadline = .distantFuture
    /// Makes the response to a request that is not answered by its deadline.
    private var timeoutResponse: (() -> HTTPResponse)?
    private var isHead = false
    private var isShuttingDown = false
    private var isStreaming = false
    /// The head of a response with trailers, until the body begins.
    private var heldHead: ResponseHead?
    private var task: Task<Void, Never>?
    /// The source of the rest of the response, if it is a feed.
    private var feed: (any ResponseFeed)?
    /// The feed is paused until the client has received more.
    private var isFeedHeldUp = false
    private var observer: (any ResponseObserver)?
    private var progress: ReadProgress = ReadProgress()
    /// False while a check is scheduled, and after the client was found slow.
    private var needsSlowCheck: Bool = true
    private var waiters: [CheckedContinuation<Void, Never>] = []

    init(
        streamID: Int32, executor: EventLoopExecutor, incoming: IncomingBody?,
        limits: ServerLimits, owner: any Owner
    ) {
        self.streamID = streamID
        self.executor = executor
        self.incoming = incoming
        self.limits = limits
        self.owner = owner
    }

    func start(_ request: HTTPRequest, handler: any RequestHandler) {
        isRunning = true
        isHead = request.method == .head
        let now = executor.eventLoop.now
        nextSample = ReadProgress.nextSample(after: now)
        if let limit = handler.timeLimit(of: request) {
            deadline = now + TimeAmount(limit)
            timeoutResponse = { handler.timeoutResponse(to: request) }
        }
        task = Task(executorPreference: executor) {
            let response = await handler.respond(to: request)
            await self.send(response, to: request)
            self.task = nil
            if self.feed == nil { self.finish() }
        }
    }

    var hasFeed: Bool { feed != nil }
    /// Whether a shutdown waits for it: a request with a time limit, or a call that is finishing what it has received.
    var isAwaited: Bool { (deadline != nil || owesTrailers) && !isGone }

    private func removeTimeLimit() { (deadline, timeoutResponse) = (nil, nil) }

    private func finish() {
        isRunning = false
        owner?.taskEnded(of: self)
        owner = nil
    }

    /// The latest time for the next call of ``endIfOverdue(now:)``.
    var nextCheck: NIODeadline? { isGone ? nil : min(deadline ?? nextSample, nextSample) }

    /// Ends the exchange if its time limit is reached, or if its client has stopped reading.
    func endIfOverdue(now: NIODeadline, on owner: any Owner) {
        if let deadline, deadline <= now { timeOut(on: owner) }
        guard !isGone, nextSample <= now else { return }
        nextSample = ReadProgress.nextSample(after: now)
        let stalled = progress.sample(output, now: now)
        guard stalled > .zero else { return }
        let timeout = observer?.holdsScarceMemory == true ? limits.scarceMemoryTimeout : limits.stalledAnswerTimeout
        if stalled >= TimeAmount(timeout) { owner.drop(self) }
    }

    /// Called when the time limit is reached. Cancels the handler and sends the handler's response to this, or aborts a
    /// response that has begun.
    private func timeOut(on owner: any Owner) {
        deadline = nil
        guard !isGone else { return }
        let response = timeoutResponse?()
        timeoutResponse = nil
        guard !isHeadSent, let response, case .bytes(let body) = response.body else {
            owner.drop(self)
            return
        }
        isTimedOut = true
        task?.cancel()
        incoming?.fail(.disconnected)
        let head = ResponseHead(status: response.status, headers: response.headers)
        finish(head, pieces: isHead ? [] : [body], count: body.count)
    }

    /// Called when the response is no longer needed.
    func abandon() {
        guard !isGone else { return }
        isGone = true
        output.removeAll()
        // The body must not look complete.
        output.isEnded = false
        observer.take()?.clientIsGone()
        incoming?.fail(.disconnected)
        task?.cancel()
        endFeed { _ in }
        wakeWriters()
    }

    /// Ends a streamed response. A response of known length is completed.
    func shutDown() {
        isShuttingDown = true
        if isStreaming { task?.cancel() }
        feed?.stop()
    }

    /// Bytes were removed from `output`.
    func outputShrank() {
        guard output.count < limits.responseBytesWaitingMax else { return }
        if output.isEmpty { progress.catchUp() }
        if progress.isBlocked { progress.unblock(now: executor.eventLoop.now) }
        wakeWriters()
        // Deferred, because the connection is removing bytes from `output`.
        if isFeedHeldUp { executor.wake(self) }
    }

    /// Records that the producer waits for the client, and tells the observer once that has taken long in total.
    private func waitForClient() {
        guard let observer else { return }
        let now = executor.eventLoop.now
        progress.block(now: now)
        guard needsSlowCheck else { return }
        needsSlowCheck = false
        let left = TimeAmount(ServerLimits.slowClientDelay) - progress.blockedTime(now: now)
        guard left > .zero else { return observer.clientIsSlow() }
        executor.eventLoop.scheduleTask(in: left) { [weak self] in
            guard let self else { return }
            needsSlowCheck = true
            if progress.isBlocked { waitForClient() }
        }
    }

    private func wakeWriters() {
        guard !waiters.isEmpty else { return }
        let woken = waiters
        waiters = []
        for waiter in woken { waiter.resume() }
    }

    // MARK: The handler's task

    private func send(_ response: HTTPResponse, to request: HTTPRequest) async {
        guard !isGone, !isTimedOut else { return }
        observer = response.observer
        var head = ResponseHead(status: response.status, headers: response.headers)
        head.isLastOverHTTP2 = response.isLastOverHTTP2 || response.isLast
        head.isLastOverHTTP1 = response.isLast
        if head.changesProtocol, request.upgrade == nil {
            owner?.abort(self)
            return
        }
        if isHead || !head.mayHaveBody {
            return finish(head, pieces: [], count: response.body.countKnown)
        }
        if response.isLongRunning { removeTimeLimit() }
        let isLarge: Bool = response.body.countKnown.map { $0 > limits.gzipBytesMin } ?? true
        let gzip = response.isCompressible && isLarge && acceptsGzip(request.headers)
        switch response.body {
        case .none:
            finish(head, pieces: [], count: 0)
        case .bytes(let bytes):
            guard gzip else {
                return finish(head, pieces: [bytes], count: bytes.count)
            }
            await stream(&head, gzip: true) { try await $0.write(bytes) }
        case .chunks(let chunks):
            let count = chunks.reduce(0) { $0 + $1.count }
            guard gzip else {
                return finish(head, pieces: chunks, count: count)
            }
            await stream(&head, gzip: true) { for chunk in chunks { try await $0.write(chunk) } }
        case .stream(let produce):
            await stream(&head, gzip: gzip, produce)
        case .streamWithTrailers(let produce):
            isStreaming = true
            if isShuttingDown { task?.cancel() }
            if response.joinsHeadAndTrailers { heldHead = head } else { sendHead(head) }
            owesTrailers = true
            let fields: HTTPHeaders = await produce(PlainWriter(exchange: self))
            owesTrailers = false
            guard var whole = heldHead.take() else {
                trailers = fields
                return end()
            }
            for (name, value) in fields { whole.headers.add(name, value) }
            if !isGone, !isTimedOut { finish(whole, pieces: [], count: nil) }
        case .feed(let feed): begin(feed, head)
        }
    }

    private func finish(_ head: ResponseHead, pieces: [[UInt8]], count: Int?) {
        for piece in pieces { output.append(piece) }
        output.isEnded = true
        isHeadSent = true
        owner?.send(head.shortened(to: limits.responseHeaderBytesMax), bodyCount: count, of: self)
        owner?.outputGrew(of: self)
    }

    private func stream(
        _ head: inout ResponseHead, gzip: Bool,
        _ produce: @Sendable (any ResponseWriter) async throws -> Void
    ) async {
        isStreaming = true
        if isShuttingDown { task?.cancel() }
        do {
            if gzip {
                let writer = GzipWriter(head: head, exchange: self)
                try await produce(writer)
                try await writer.finish()
            } else {
                sendHead(head)
                try await produce(PlainWriter(exchange: self))
            }
            end()
        } catch is CancellationError {
            end()
        } catch {
            if !isGone && !isTimedOut { owner?.abort(self) }
        }
    }

    // MARK: Feeds

    private func begin(_ feed: any ResponseFeed, _ head: ResponseHead) {
        self.feed = feed
        removeTimeLimit()
        sendHead(head)
        // The reference cycle with the feed is broken when the feed ends.
        feed.onWake { self.executor.wake(self) }
        if isShuttingDown { feed.stop() }
        wake()
    }

    /// Moves data from the feed to `output`, up to the high-water mark.
    func wake() {
        guard let feed, !isGone else { return }
        isFeedHeldUp = false
        var hasGrown = false
        defer { if hasGrown { owner?.outputGrew(of: self) } }
        while output.count < limits.responseBytesWaitingMax {
            switch feed.next() {
            case .bytes(let bytes):
                output.append(bytes)
                hasGrown = true
            case .wait: return
            case .end: return endFeed { $0.end() }
            case .broken: return endFeed { $0.owner?.abort($0) }
            }
        }
        isFeedHeldUp = true
        waitForClient()
    }

    private func endFeed(_ say: (Exchange) -> Void) {
        guard let feed else { return }
        self.feed = nil
        feed.stop()
        say(self)
        // The task that began the feed may still be running; it then finishes the exchange itself.
        if task == nil { finish() }
    }

    private func end() {
        guard !isGone, !isTimedOut else { return }
        output.isEnded = true
        owner?.outputGrew(of: self)
    }

    func sendHead(_ head: ResponseHead) {
        guard !isGone, !isTimedOut else { return }
        isHeadSent = true
        owner?.send(head.shortened(to: limits.responseHeaderBytesMax), bodyCount: nil, of: self)
    }

    /// Like ``sendHead(_:)``, for a task that may run on another thread.
    func writeHead(_ head: ResponseHead) async {
        guard !executor.eventLoop.inEventLoop else { return sendHead(head) }
        await withTaskExecutorPreference(executor) { await self.writeHead(head) }
    }

    func write(_ bytes: [UInt8]) async throws(ResponseWriteError) {
        guard executor.eventLoop.inEventLoop else {
            let written = await withTaskExecutorPreference(executor) {
                do throws(ResponseWriteError) {
                    try await self.write(bytes)
                    return true
                } catch { return false }
            }
            guard written else { throw .disconnected }
            return
        }
        guard !isGone, !isTimedOut else { throw .disconnected }
        if let head = heldHead.take() { sendHead(head) }
        output.append(bytes)
        owner?.outputGrew(of: self)
        while output.count >= limits.responseBytesWaitingMax && !isGone {
            waitForClient()
            await withCheckedContinuation { waiters.append($0) }
        }
        if isGone { throw .disconnected }
    }
}

extension Exchange: EventLoopExecutor.Wakeable {}

/// Status and fields of a response.
struct ResponseHead: Sendable {
    var status: Int
    var headers: HTTPHeaders
    /// ``HTTPResponse/isLastOverHTTP2``
    var isLastOverHTTP2 = false
    var isLastOverHTTP1: Bool = false

    /// Whether the connection continues with another protocol.
    var changesProtocol: Bool { status == 101 }

    /// Other 1xx, 204 and 304 have no body.
    var mayHaveBody: Bool { changesProtocol || status >= 200 && status != 204 && status != 304 }

    func shortened(to bytesMax: Int) -> ResponseHead {
        guard headers.bytesTotal + headers.count * HTTPHeaders.fieldOverhead > bytesMax else { return self }
        var shorter = self
        shorter.headers.shorten(to: bytesMax)
        return shorter
    }
}

/// Passes bytes on unchanged.
private struct PlainWriter: ResponseWriter {
    let exchange: Exchange

    func write(_ bytes: [UInt8]) async throws(ResponseWriteError) {
        try await exchange.write(bytes)
    }
}

extension HTTPResponse.Body {
    /// The body's length; nil if the body is generated while it is sent.
    var countKnown: Int? {
        switch self {
        case .none: 0
        case .bytes(let bytes): bytes.count
        case .chunks(let chunks): chunks.reduce(0) { $0 + $1.count }
        case .stream, .streamWithTrailers, .feed: nil
        }
    }
}
