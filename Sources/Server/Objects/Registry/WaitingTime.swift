import Synchronization

/// The time that a request has spent in queues and admission webhooks, which its service level indicator leaves out.
package final class WaitingTime: Sendable {
    private let sum: Mutex<Duration> = Mutex(.zero)

    package init() {}

    package var total: Duration { sum.withLock { $0 } }

    package func add(since start: ContinuousClock.Instant) { sum.withLock { $0 += start.duration(to: .now) } }
}
