import Glibc
import Synchronization

/// Shows the progress of a long operation, at most once in each interval.
package final class Progress: Sendable {
    static let isTerminal: Bool = isatty(STDERR_FILENO) == 1
    /// A line that wraps cannot be replaced.
    private static let charactersMax: Int = 79
    /// Whether the terminal has a line to remove.
    private static let isShown = Atomic<Bool>(false)

    private let interval: Duration
    private let write: @Sendable (String) -> Void
    private let next: Mutex<ContinuousClock.Instant>

    /// - Parameter delay: Nothing is shown for this long.
    package init(
        after delay: Duration = .zero, interval: Duration,
        write: @escaping @Sendable (String) -> Void = { LogOutput.writeLine($0) }
    ) {
        self.interval = interval
        self.write = write
        next = Mutex(.now + delay)
    }

    package func report(_ line: @autoclosure () -> String) {
        next.withLock { next in
            guard next <= .now else { return }
            next = .now + interval
            write(line())
        }
    }

    /// Replaces the line on the terminal at once. Does nothing if standard error is no terminal.
    package static func show(_ text: String) {
        guard isTerminal, isShown.exchange(!text.isEmpty, ordering: .relaxed) || !text.isEmpty else { return }
        let bytes = Array("\r\u{1b}[K\(text.printable.prefix(charactersMax))".utf8)
        // Progress that cannot be shown is no failure.
        _ = unsafe Glibc.write(STDERR_FILENO, bytes, bytes.count)
    }

    /// Removes the line on the terminal, so that other output can follow.
    package static func clear() { show("") }
}
