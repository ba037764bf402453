import Synchronization
import Wire

/// One task for each custom kind. Starts and ends with the kind's definition.
final class CustomFollowers: Sendable {
    private struct Follower {
        let type: MessageType
        let isComplete: Latch
        let task: Task<Void, Never>
        var isServed: Bool = true
    }

    private struct State {
        var followers: [String: Follower] = [:]
        var isStopped = false
    }

    private let state = Mutex(State())

    /// Replaces the task that follows the objects of a definition. Does nothing after ``stop()``.
    ///
    /// - Parameters:
    ///   - type: Nil if the definition serves no version. The task then reads its watch to the end, because the last
    ///     events are the deletions of the objects.
    ///   - follow: Runs until it is cancelled or the objects are no longer served, and is repeated while there is a
    ///     type. Opens the latch when the first list is complete.
    func set(
        _ name: String, _ type: MessageType?,
        _ follow: @escaping @Sendable (MessageType, Latch) async -> Void
    ) {
        state.withLock { state in
            state.followers[name]?.isServed = type != nil
            let before = state.followers[name]
            guard let type, !state.isStopped, before?.type !== type else { return }
            before?.task.cancel()
            let isComplete = Latch()
            let task = Task { repeat { await follow(type, isComplete) } while keeps(name) }
            state.followers[name] = Follower(type: type, isComplete: isComplete, task: task)
        }
    }

    /// Returns whether the current task is still needed, and forgets it otherwise.
    private func keeps(_ name: String) -> Bool {
        state.withLock { state in
            guard !Task.isCancelled else { return false }
            if state.followers[name]?.isServed == false { state.followers[name] = nil }
            return state.followers[name] != nil
        }
    }

    /// Returns when the first lists of all current kinds are complete, or the task is cancelled.
    func waitForFirstLists() async {
        for latch in state.withLock({ $0.followers.values.map(\.isComplete) }) { await latch.wait() }
    }

    /// Cancels all tasks.
    func stop() {
        state.withLock { state in
            for follower in state.followers.values { follower.task.cancel() }
            state = State(isStopped: true)
        }
    }
}
