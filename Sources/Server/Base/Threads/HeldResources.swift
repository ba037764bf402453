import Synchronization

/// The scarce resources of the current task. Code that waits for another service pauses them, however deep in a request
/// it is called.
package final class HeldResources: Sendable {
    private struct Resources {
        var seats: (any Pausable)?
        var threads: (any Pausable)?
    }

    @TaskLocal private static var current: HeldResources?

    private let resources: Mutex<Resources>

    private init(_ resources: Resources) { self.resources = Mutex(resources) }

    /// Runs `work` as the holder of seats and of one of `threads`.
    package static func holding<Value>(
        seats: (any Pausable)?, threads: (any Pausable)?, _ work: () async -> Value
    ) async -> Value {
        let held = HeldResources(Resources(seats: seats, threads: threads))
        // A task that `work` starts inherits the value, and must not keep the seats.
        defer { held.resources.withLock { $0 = Resources() } }
        return await $current.withValue(held) { await work() }
    }

    /// Runs `wait`, which suspends the task, without the task's seats.
    package static func whileSuspended<Value, Failure: Error>(
        _ wait: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        guard let seats = current?.resources.withLock({ $0.seats }) else { return try await wait() }
        return try await seats.whilePaused(wait)
    }

    /// Runs `wait`, which blocks the thread, without the task's seats. Another thread replaces this one meanwhile.
    package static func whileBlocked<Value>(_ wait: () -> Value) -> Value {
        let held: Resources = current?.resources.withLock { $0 } ?? Resources()
        held.seats?.pause()
        held.threads?.pause()
        defer {
            held.threads?.resume()
            held.seats?.resume()
        }
        return wait()
    }
}
