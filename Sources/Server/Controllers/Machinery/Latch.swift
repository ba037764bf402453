import Synchronization

/// An event that occurs once, and that tasks can wait for.
final class Latch: Sendable {
    /// Nil once it is open.
    private let waiting: Mutex<[AsyncStream<Void>.Continuation]?> = Mutex([])

    func open() {
        for waiter in waiting.withLock({ $0.take() }) ?? [] { waiter.finish() }
    }

    /// Returns when the latch is open, or the task is cancelled.
    func wait() async {
        let (stream, waiter) = AsyncStream<Void>.makeStream()
        guard waiting.withLock({ $0?.append(waiter) != nil }) else { return }
        for await _ in stream {}
    }
}
