import APIErrors
import Synchronization

/// Limits the memory of responses that clients have not received yet.
///
/// While clients hold the limit, further parts of long responses are not made. A client that does not read its response
/// loses it after the time limits of the transport, so that others get on.
final class ResponseMemory: Sendable {
    private let bytesMax: Int
    private let state = Mutex(State())

    private struct State {
        var bytes = 0
        /// To call when there is space, in the order of their arrival.
        var waiting: [(id: Int, wake: @Sendable () -> Void)] = []
        var nextID = 0
    }

    /// The default is some hundred parts of long responses.
    init(bytesMax: Int = 128 * 1024 * 1024) { self.bytesMax = bytesMax }

    /// Bytes that count until this object is released.
    final class Share: Sendable {
        private let memory: ResponseMemory
        private let bytes: Int

        fileprivate init(_ memory: ResponseMemory, _ bytes: Int) { (self.memory, self.bytes) = (memory, bytes) }

        deinit { memory.release(bytes) }
    }

    /// Counts the bytes of a part that is complete, even if the limit is exceeded. Whoever makes one has waited for space
    /// before, so that the excess is at most one part for each thread.
    func share(_ bytes: Int) -> Share {
        state.withLock { $0.bytes += bytes }
        return Share(self, bytes)
    }

    private func release(_ bytes: Int) {
        let woken = state.withLock { state in
            state.bytes -= bytes
            guard state.bytes < bytesMax, !state.waiting.isEmpty else {
                return [(id: Int, wake: @Sendable () -> Void)]()
            }
            defer { state.waiting = [] }
            return state.waiting
        }
        for waiter in woken { waiter.wake() }
    }

    /// Returns nil if there is space now. Else calls `wake` once when there may be, and returns a number for
    /// ``stopWaiting(_:)``.
    func wait(_ wake: @escaping @Sendable () -> Void) -> Int? {
        state.withLock { state in
            guard state.bytes >= bytesMax else { return nil }
            state.nextID += 1
            state.waiting.append((state.nextID, wake))
            return state.nextID
        }
    }

    /// Wakes a waiter early.
    func stopWaiting(_ id: Int) {
        let waiter = state.withLock { state in
            state.waiting.firstIndex { $0.id == id }.map { state.waiting.remove(at: $0) }
        }
        waiter?.wake()
    }

    /// Waits until there is space.
    ///
    /// - Throws: 504 if the request is cancelled, as it is after its time limit.
    func waitForSpace() async throws(APIError) {
        while !Task.isCancelled {
            let id = Mutex<Int?>(nil)
            var isThere = false
            await withTaskCancellationHandler {
                await withCheckedContinuation { continuation in
                    let number = wait { continuation.resume() }
                    isThere = number == nil
                    guard let number else { return continuation.resume() }
                    id.withLock { $0 = number }
                    // The task may have been cancelled before its number was known.
                    if Task.isCancelled { stopWaiting(number) }
                }
            } onCancel: {
                if let id = id.withLock({ $0 }) { stopWaiting(id) }
            }
            if isThere { return }
        }
        throw .timeout()
    }
}

/// Sends the parts of a long response, each when there is space for it.
struct LimitedBodyWriter: BodyWriter {
    let body: any BodyWriter
    let memory: ResponseMemory

    func write(_ bytes: [UInt8]) async throws {
        do {
            let share = memory.share(bytes.count)
            defer { extendLifetime(share) }
            try await body.write(bytes)
        }
        try await memory.waitForSpace()
    }
}

extension APIResponse {
    /// Counts the body until the client has received it. A streamed one is produced on the threads for long requests.
    mutating func limit(by memory: ResponseMemory, _ longRequests: LongRequests) {
        switch body {
        case .bytes(let bytes): memoryShare = memory.share(bytes.count)
        case .stream(let write):
            body = .stream { body in
                try await longRequests.run { try await write(LimitedBodyWriter(body: body, memory: memory)) }
            }
        case .watch(let feed): feed.limit(by: memory)
        }
    }
}
