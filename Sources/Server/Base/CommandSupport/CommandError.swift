import Posix

/// Ends a command with a message on standard error and an exit status.
package struct CommandError: Error, Equatable, CustomStringConvertible {
    /// The codes from 64 on are those of sysexits.
    package enum Status: Int32, Sendable {
        case failure = 1
        case usage = 64
        case data = 65
        case noInput = 66
        case unavailable = 69
        case software = 70
        case cannotCreate = 73
        case io = 74
        /// A service manager should start the program again.
        case temporary = 75
    }

    package let status: Status
    private let lines: [String]

    package init(_ description: String) { self.init(.failure, description) }

    /// - Parameter description: Is printed as one line, with its line feeds escaped.
    package init(_ status: Status, _ description: String) { self.init(status, lines: [description]) }

    package init(_ status: Status, lines: [String]) {
        self.status = status
        self.lines = lines
    }

    package var description: String { lines.joined(separator: "\n") }

    /// What ``exit()`` prints.
    var printed: String { lines.map(\.printable).joined(separator: "\n") }

    /// Prints the message, and ends the process.
    package func exit() -> Never {
        LogOutput.writeLines(printed)
        ProcessEnd.now(status: status.rawValue)
    }
}
