import Synchronization

/// Hands the signals that request the end of the process to whoever is responsible at the moment.
package final class SignalRelay: Sendable {
    package typealias Handler = @Sendable (Int32) -> Void

    private struct State {
        var handler: Handler?
        /// Signals that came while nobody was responsible.
        var waiting: [Int32] = []
    }

    private let state = Mutex(State())

    package init(_ arrivals: AsyncStream<Int32>) {
        Task { for await signal in arrivals { receive(signal) } }
    }

    /// The first signal that nobody has handled yet.
    package var firstWaiting: Int32? { state.withLock { $0.waiting.first } }

    /// Acts as if a signal had arrived.
    package func receive(_ signal: Int32) {
        let handler = state.withLock { state in
            if state.handler == nil { state.waiting.append(signal) }
            return state.handler
        }
        handler?(signal)
    }

    /// Calls `handler` for signals from now on, and for those that nobody has handled.
    package func handle(_ handler: @escaping Handler) {
        let waiting = state.withLock { state in
            defer { (state.handler, state.waiting) = (handler, []) }
            return state.waiting
        }
        for signal in waiting { handler(signal) }
    }

    /// Ends what ``handle(_:)`` began. Signals wait for the next one who is responsible.
    package func release() { state.withLock { $0.handler = nil } }

    /// Returns the next signal.
    package func next() async -> Int32? {
        let (signals, arrival) = AsyncStream.makeStream(of: Int32.self)
        handle { arrival.yield($0) }
        for await signal in signals { return signal }
        return nil
    }
}
