import Posix
import Synchronization

/// Prints the progress of a long operation: the first line immediately, then at most one in each interval.
package final class Progress: Sendable {
    private let interval: Duration
    private let write: @Sendable (String) -> Void
    private let lastSaid = Mutex<ContinuousClock.Instant?>(nil)

    package init(interval: Duration, write: @escaping @Sendable (String) -> Void = { LogOutput.writeLine($0) }) {
        (self.interval, self.write) = (interval, write)
    }

    package func report(_ line: String) {
        let now = ContinuousClock.now
        let isDue = lastSaid.withLock { last in
            if let said = last, now - said < interval { return false }
            last = now
            return true
        }
        if isDue { write(line) }
    }
}
