import NIOCore

/// The client's side of one request. Used on its connection's event loop only.
final class HTTP2ClientStream: @unchecked Sendable {
    /// Bytes of the request's body that may wait. Above it, `write` waits.
    private static let bytesWaitingMax = 262_144

    /// The error code of a request that the server has not processed, such as one after its GOAWAY.
    private static let refusedStream: UInt32 = 7
    private static let http1Required: UInt32 = 0xd

    let number: Int32
    private let session: HTTP2ClientSession
    private weak var connection: HTTP2ClientConnection?
    private let incoming: IncomingBody
    private var output = BodyQueue()
    /// Fields of the head or trailers that is arriving.
    private var fields = HTTPHeaders()
    private var status = 0
    private var responseHead: ResponseHead?
    private(set) var trailers = HTTPHeaders()
    private var failure: HTTPClientError?
    private var isClosed = false { didSet { deadline?.cancel() } }
    /// Cancels the request, unless it is closed before.
    var deadline: Scheduled<Void>?
    private var waiters: [CheckedContinuation<Void, Never>] = []

    /// Lets the server send as many bytes as the caller has read.
    private final class Window: IncomingBody.FlowControl {
        weak var stream: HTTP2ClientStream?

        func bodyIsWanted() {}
        func bodyWasConsumed(count: Int) {
            guard let stream else { return }
            stream.session.consume(count: count, of: stream.number)
            stream.connection?.flushSoon()
        }
    }

    init(_ number: Int32, _ session: HTTP2ClientSession, of connection: HTTP2ClientConnection) {
        (self.number, self.session, self.connection) = (number, session, connection)
        let window = Window()
        incoming = IncomingBody(executor: connection.executor, bytesAnnounced: nil, flowControl: window)
        window.stream = self
    }

    // MARK: The caller's side

    func write(_ bytes: [UInt8]) async -> Result<Void, HTTPClientError> {
        output.append(bytes)
        outputGrew()
        while output.count >= Self.bytesWaitingMax, !isClosed { await withCheckedContinuation { waiters.append($0) } }
        return failure.map { .failure($0) } ?? .success(())
    }

    func finish(with bytes: [UInt8]) {
        if !bytes.isEmpty { output.append(bytes) }
        output.isEnded = true
        outputGrew()
    }

    func head() async -> Result<ResponseHead, HTTPClientError> {
        while responseHead == nil, !isClosed { await withCheckedContinuation { waiters.append($0) } }
        return responseHead.map { .success($0) } ?? .failure(failure ?? .disconnected)
    }

    func next() async -> Result<[UInt8]?, HTTPClientError> {
        do throws(RequestBodyError) { return .success(try await incoming.next()) } catch {
            return .failure(failure ?? .disconnected)
        }
    }

    /// Tells the server that nobody waits for the response, and callers the error.
    func cancel(_ error: HTTPClientError = .cancelled) {
        guard !isClosed else { return }
        session.cancel(number)
        connection?.flushSoon()
        fail(error)
    }

    /// Like ``cancel(_:)``, but also frees the connection's window of a complete response that nobody has read.
    func release() {
        cancel()
        incoming.fail(.disconnected)
    }

    private func outputGrew() {
        session.resume(number)
        connection?.flushSoon()
    }

    private func wakeWaiters() {
        let woken = waiters
        waiters = []
        for waiter in woken { waiter.resume() }
    }

    // MARK: The connection's side

    func field(name: Span<UInt8>, value: Span<UInt8>) {
        if name.count == 7, name[0] == UInt8(ascii: ":") {
            status = Int(text(value)) ?? 0
        } else {
            fields.append(name: name, value: value)
        }
    }

    func headEnded() {
        defer { fields = HTTPHeaders() }
        // A 1xx response has no body, and another head follows it.
        if responseHead == nil {
            guard status >= 200 else { return }
            responseHead = ResponseHead(status: status, headers: fields)
        }
        // A response without a body has the trailers in its head.
        trailers = fields
        wakeWaiters()
    }

    func receive(_ bytes: Span<UInt8>) { incoming.append(bytes) }

    func closed(errorCode: UInt32) {
        isClosed = true
        if errorCode == Self.refusedStream || errorCode == Self.http1Required, failure == nil {
            failure = .refusedRequest
        }
        if errorCode == 0, responseHead != nil { incoming.finish() } else { incoming.fail(.disconnected) }
        wakeWaiters()
    }

    func fail(_ error: HTTPClientError) {
        guard !isClosed else { return }
        (failure, isClosed) = (error, true)
        incoming.fail(.disconnected)
        wakeWaiters()
    }

    func nextOutput(countMax: Int) -> (bytes: [UInt8], isLast: Bool) {
        var bytes: [UInt8] = []
        output.move(upTo: countMax, to: &bytes)
        if output.count < Self.bytesWaitingMax { wakeWaiters() }
        return (bytes, output.isEnded && output.isEmpty)
    }
}
