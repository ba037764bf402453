import NIOCore

/// A body that is being received. The connection adds bytes and the handler removes them, both on the event
/// loop. A handler's task that runs elsewhere switches to the event loop.
final class IncomingBody: @unchecked Sendable {
    /// The body's requests to its connection.
    protocol FlowControl: AnyObject {
        /// The handler waits for bytes: answer `Expect: 100-continue` and continue to read.
        func bodyIsWanted()
        /// The handler consumed `count` bytes: the client may send as many again.
        func bodyWasConsumed(count: Int)
    }

    private enum End: Equatable { case open, complete, failed(RequestBodyError) }

    let executor: EventLoopExecutor
    /// Content-Length, if present.
    let bytesAnnounced: Int?
    private let flowControl: any FlowControl
    private var received: [UInt8] = []
    private var end = End.open
    private var isDiscarding = false
    /// Set while `collect` runs: received bytes count as consumed immediately, up to this limit.
    private var collectBytesMax: Int?
    /// The result of a ``RequestBody/SlowHandler``.
    private var heldWhileSlow: (any Sendable)?
    private var waiter: CheckedContinuation<Void, Never>?

    init(executor: EventLoopExecutor, bytesAnnounced: Int?, flowControl: any FlowControl) {
        self.executor = executor
        self.bytesAnnounced = bytesAnnounced
        self.flowControl = flowControl
    }

    // MARK: The connection's side

    /// Received bytes that the handler has not consumed.
    var bytesWaiting: Int { collectBytesMax == nil ? received.count : 0 }

    var isComplete: Bool { end == .complete }

    func append(_ bytes: Span<UInt8>) {
        guard end == .open, !isDiscarding else { return flowControl.bodyWasConsumed(count: bytes.count) }
        unsafe bytes.withUnsafeBufferPointer { unsafe received.append(contentsOf: $0) }
        guard let bytesMax = collectBytesMax else { return wake() }
        flowControl.bodyWasConsumed(count: bytes.count)
        if received.count > bytesMax { wake() }
    }

    func finish() {
        if end == .open { end = .complete }
        wake()
    }

    /// The rest of the body will not arrive. Received bytes are dropped.
    func fail(_ error: RequestBodyError) {
        let count = bytesWaiting
        // Also fails a complete body that was not read, because it would otherwise look empty.
        if end == .open || !received.isEmpty { end = .failed(error) }
        received = []
        if count > 0 { flowControl.bodyWasConsumed(count: count) }
        wake()
    }

    /// The response is sent and the rest of the body is not needed: discard it as it arrives.
    func discard() {
        isDiscarding = true
        let count = bytesWaiting
        received = []
        if count > 0 { flowControl.bodyWasConsumed(count: count) }
        // Whoever still reads must not wait for bytes that are discarded.
        if end == .open { end = .failed(.disconnected) }
        wake()
    }

    private func wake() {
        guard let waiter else { return }
        self.waiter = nil
        waiter.resume()
    }

    // MARK: The handler's side

    func collect(upTo bytesMax: Int, whenSlow: RequestBody.SlowHandler? = nil) async throws(RequestBodyError) -> [UInt8]
    {
        guard executor.eventLoop.inEventLoop else {
            return try await hop {
                await self.outcome { () throws(RequestBodyError) in
                    try await self.collect(upTo: bytesMax, whenSlow: whenSlow)
                }
            }.get()
        }
        if let bytesAnnounced, bytesAnnounced > bytesMax { throw .tooLarge(bytesMax: bytesMax) }
        let waiting = bytesWaiting
        collectBytesMax = bytesMax
        defer { collectBytesMax = nil }
        if waiting > 0 { flowControl.bodyWasConsumed(count: waiting) }
        if let bytesAnnounced, end == .open { received.reserveCapacity(bytesAnnounced) }
        let timer = end == .open ? whenSlow.map { schedule($0, bytes: bytesAnnounced ?? bytesMax) } : nil
        defer {
            timer?.cancel()
            heldWhileSlow = nil
        }
        while end == .open && received.count <= bytesMax { await more() }
        guard received.count <= bytesMax else { throw .tooLarge(bytesMax: bytesMax) }
        if case .failed(let error) = end { throw error }
        return drainReceived()
    }

    private func schedule(_ whenSlow: @escaping RequestBody.SlowHandler, bytes: Int) -> Scheduled<Void> {
        executor.eventLoop.scheduleTask(in: TimeAmount(ServerLimits.slowClientDelay)) { [self] in
            guard end == .open, collectBytesMax != nil else { return }
            heldWhileSlow = whenSlow(bytes)
            if heldWhileSlow == nil { executor.turn { fail(.tooSlow) } }
        }
    }

    func next() async throws(RequestBodyError) -> [UInt8]? {
        guard executor.eventLoop.inEventLoop else {
            return try await hop {
                await self.outcome { () throws(RequestBodyError) in
                    try await self.next()
                }
            }.get()
        }
        while received.isEmpty && end == .open {
            if Task.isCancelled { throw .disconnected }
            await withTaskCancellationHandler {
                await more()
            } onCancel: {
                executor.eventLoop.execute { self.executor.turn { self.wake() } }
            }
        }
        if received.isEmpty {
            if case .failed(let error) = end { throw error }
            return nil
        }
        let bytes = drainReceived()
        flowControl.bodyWasConsumed(count: bytes.count)
        return bytes
    }

    private func drainReceived() -> [UInt8] {
        var bytes: [UInt8] = []
        swap(&bytes, &received)
        return bytes
    }

    private func more() async {
        await withCheckedContinuation { continuation in
            precondition(waiter == nil, "two readers of one body")
            waiter = continuation
            flowControl.bodyIsWanted()
        }
    }

    private func hop<Value: Sendable>(_ work: @Sendable () async -> Value) async -> Value {
        await withTaskExecutorPreference(executor) { await work() }
    }

    private func outcome<Value: Sendable>(
        _ work: () async throws(RequestBodyError) -> Value
    ) async -> Result<Value, RequestBodyError> {
        do { return .success(try await work()) } catch { return .failure(error) }
    }
}
