import Synchronization

/// Shows the progress of a long run on standard error: a bar on a terminal, and an occasional line in a log.
package final class ProgressBar: Sendable {
    private struct State {
        var done = 0
        var next: ContinuousClock.Instant
        var isDrawn = false
    }

    private let total: Int
    private let unit: String
    private let isTerminal: Bool
    private let state: Mutex<State>

    private static let width = 30

    package init(total: Int, unit: String) {
        self.total = total
        self.unit = unit
        isTerminal = StatusLine.isTerminal
        state = Mutex(State(next: .now + .seconds(isTerminal ? 1 : 30)))
    }

    /// - Parameter detail: Follows the count.
    package func advance(by count: Int, detail: @autoclosure () -> String = "") {
        let detail = detail()
        state.withLock { state in
            state.done += count
            guard state.next <= .now else { return }
            state.next = .now + (isTerminal ? .milliseconds(100) : .seconds(30))
            let text = "\(state.done) of \(total) \(unit)\(detail)"
            guard isTerminal else { return LogOutput.writeLine(text) }
            let filled: Int = min(Self.width, Self.width * state.done / max(total, 1))
            let bar = String(repeating: "#", count: filled) + String(repeating: ".", count: Self.width - filled)
            StatusLine.show("[\(bar)] \(text)")
            state.isDrawn = true
        }
    }

    /// Removes the bar, so that other output can follow.
    package func clear() {
        state.withLock { state in
            if state.isDrawn { StatusLine.clear() }
            state.isDrawn = false
        }
    }
}
