import DequeModule
import Registry
import Synchronization
import Threads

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
        add(bytes: bytes)
        return true
    }

    mutating func add(bytes: Int) {
        count += 1
        self.bytes += bytes
    }

    mutating func finish(bytes: Int) {
        count -= 1
        self.bytes -= bytes
    }
}

/// Makes operations wait while ``RunningOperations`` are at a limit. Users take turns.
final class OperationLimit: Sendable {
    private struct State {
        var running = RunningOperations()
        var waiters: [String: Deque<(bytes: Int, continuation: CheckedContinuation<Void, Never>)>] = [:]
        /// The users with waiters, the next one first.
        var users: Deque<String> = []
    }

    private let state = Mutex(State())

    var waiterCount: Int { state.withLock { $0.waiters.values.reduce(0) { $0 + $1.count } } }

    /// The share of one operation. The operation does not count while it waits for a webhook.
    private final class Share: RequestSlot {
        private let limit: OperationLimit
        private let bytes: Int
        /// Nil after the release.
        private let pauseCount: Mutex<Int?> = Mutex(0)

        init(of limit: OperationLimit, bytes: Int) {
            self.limit = limit
            self.bytes = bytes
        }

        func pause() {
            pauseCount.withLock { count in
                if count == 0 { limit.finish(bytes: bytes) }
                count? += 1
            }
        }

        func resume() {
            pauseCount.withLock { count in
                count? -= 1
                if count == 0 { limit.state.withLock { $0.running.add(bytes: bytes) } }
            }
        }

        func release() {
            if pauseCount.withLock({ $0.take() }) == 0 { limit.finish(bytes: bytes) }
        }

        deinit { release() }
    }

    /// Returns when there is space for an operation with this many bytes.
    func turn(bytes: Int, for user: String) async -> any RequestSlot {
        await withCheckedContinuation { continuation in
            let isAdmitted = state.withLock { state in
                if state.waiters.isEmpty, state.running.admit(bytes: bytes) { return true }
                if state.waiters[user] == nil { state.users.append(user) }
                state.waiters[user, default: []].append((bytes, continuation))
                return false
            }
            if isAdmitted { continuation.resume() }
        }
        return Share(of: self, bytes: bytes)
    }

    private func finish(bytes: Int) {
        let admitted = state.withLock { state in
            state.running.finish(bytes: bytes)
            var admitted: [CheckedContinuation<Void, Never>] = []
            while let user = state.users.first, let next = state.waiters[user]?.first,
                state.running.admit(bytes: next.bytes)
            {
                admitted.append(next.continuation)
                state.users.removeFirst()
                state.waiters[user]?.removeFirst()
                if state.waiters[user]?.isEmpty == true { state.waiters[user] = nil } else { state.users.append(user) }
            }
            return admitted
        }
        for continuation in admitted { continuation.resume() }
    }
}
