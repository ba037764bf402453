import DequeModule
import Synchronization

/// The operations of all streams that are being executed, and their limits.
///
/// The store's queue is shared with the HTTPS API. Without this limit, a few streams with large objects could fill it.
struct RunningOperations {
    var countMax = 512
    var bytesMax = 16 * 1024 * 1024
    private(set) var count = 0
    private(set) var bytes = 0

    init() {}

    /// Counts an operation in, unless it exceeds a limit. One that is alone is always admitted.
    mutating func admit(bytes: Int) -> Bool {
        guard count == 0 || count < countMax && self.bytes + bytes <= bytesMax else { return false }
        count += 1
        self.bytes += bytes
        return true
    }

    mutating func finish(bytes: Int) {
        count -= 1
        self.bytes -= bytes
    }
}

/// Makes operations wait, in their order, while ``RunningOperations`` are at a limit.
final class OperationLimit: Sendable {
    private struct State {
        var running = RunningOperations()
        var waiters: Deque<(bytes: Int, continuation: CheckedContinuation<Void, Never>)> = []
    }

    private let state = Mutex(State())

    /// Runs `work` when there is space for an operation with this many bytes.
    func run<Value>(bytes: Int, _ work: () async -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            let isAdmitted = state.withLock { state in
                if state.waiters.isEmpty, state.running.admit(bytes: bytes) { return true }
                state.waiters.append((bytes, continuation))
                return false
            }
            if isAdmitted { continuation.resume() }
        }
        let value = await work()
        finish(bytes: bytes)
        return value
    }

    private func finish(bytes: Int) {
        let admitted = state.withLock { state in
            state.running.finish(bytes: bytes)
            var admitted: [CheckedContinuation<Void, Never>] = []
            while let next = state.waiters.first, state.running.admit(bytes: next.bytes) {
                admitted.append(next.continuation)
                state.waiters.removeFirst()
            }
            return admitted
        }
        for continuation in admitted { continuation.resume() }
    }
}
