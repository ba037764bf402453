import Synchronization
import Transport

/// Tells a call that its client has disconnected, or that its deadline has passed.
final class CallAbandonment: ResponseObserver {
    /// Nil once the call is abandoned.
    private let handlers: Mutex<[@Sendable () -> Void]?> = Mutex([])

    var holdsScarceMemory: Bool { false }

    func clientIsSlow() {}

    func clientIsGone() {
        for handler in handlers.withLock({ $0.take() }) ?? [] { handler() }
    }

    func notify(_ handler: @escaping @Sendable () -> Void) {
        let isAbandoned = handlers.withLock { handlers in
            handlers?.append(handler)
            return handlers == nil
        }
        if isAbandoned { handler() }
    }
}
