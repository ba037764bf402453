import StoreHistory
import Synchronization

/// Cancels calls that exceed their deadline, so that no client waits for ever.
final class CallDeadlines: Sendable {
    private struct Waiting {
        var deadline: ContinuousClock.Instant
        var task: Task<Reply, Never>
    }

    private struct State {
        var waiting: [Int: Waiting] = [:]
        var next = 0
    }

    private let state = Mutex(State())
    private let timeout: Duration

    /// - Parameter patience: How long a call may take.
    init(timeout: Duration) { self.timeout = timeout }

    /// Returns the reply of `work`, which is cancelled at the deadline.
    func reply(_ work: @escaping @Sendable () async -> Reply) async -> Reply {
        let task = Task(operation: work)
        let number = state.withLock { state in
            state.next += 1
            state.waiting[state.next] = Waiting(deadline: .now + timeout, task: task)
            return state.next
        }
        let reply = await task.value
        state.withLock { $0.waiting[number] = nil }
        return reply
    }

    /// Cancels overdue calls periodically, until the task is cancelled.
    func run() async {
        while await pause(.milliseconds(100)) {
            let now = ContinuousClock.now
            let late = state.withLock { state in
                state.waiting.values.filter { $0.deadline < now }.map(\.task)
            }
            for task in late { task.cancel() }
        }
    }
}

/// Returns false if the task was cancelled.
func pause(_ duration: Duration) async -> Bool {
    do {
        try await Task.sleep(for: duration)
        return true
    } catch {
        return false
    }
}
