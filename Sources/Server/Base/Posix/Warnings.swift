import Logging
import Synchronization

/// Warnings from code that both commands and servers run. A command prints them, and a server logs them.
package enum Warnings {
    private enum Destination {
        case standardError
        /// The process will have a log, whose format its settings decide.
        case waiting([(label: String, text: String)])
        case log
    }

    private static let destination: Mutex<Destination> = Mutex(.standardError)

    /// - Parameter label: Of the logger.
    package static func report(_ text: String, label: String) {
        let current: Destination = destination.withLock { destination in
            if case .waiting(let earlier) = destination { destination = .waiting(earlier + [(label, text)]) }
            return destination
        }
        switch current {
        case .standardError: LogOutput.writeLine("warning: \(text)")
        case .waiting: break
        case .log: Logger(label: label).warning("\(text)")
        }
    }

    /// Keeps warnings until ``startLogging()``.
    package static func waitForLog() { destination.withLock { $0 = .waiting([]) } }

    package static func startLogging() { stopWaiting(for: .log) }

    /// For a process that exits before it has a log. Its warnings may explain why.
    package static func printWaiting() { stopWaiting(for: .standardError) }

    private static func stopWaiting(for new: Destination) {
        guard case .waiting(let earlier) = destination.withLock({ exchange(&$0, with: new) }) else { return }
        for (label, text) in earlier { report(text, label: label) }
    }
}
