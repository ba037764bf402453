import Glibc

/// The output of log lines and other messages.
package enum LogOutput {
    /// Time allowed for a reader that is briefly behind.
    private static let patienceMilliseconds: Int32 = 100

    /// Detects whether the log output is blocked, for example by a full pipe without a reader.
    @Sendable package static func isBlocked() -> Bool {
        var output = pollfd(fd: STDERR_FILENO, events: Int16(POLLOUT), revents: 0)
        return unsafe poll(&output, 1, patienceMilliseconds) == 0
    }

    /// Writes one line, with its control characters escaped.
    package static func writeLine(_ line: String, to file: Int32 = STDERR_FILENO) { put(line.printable, file) }

    /// Writes a text whose line feeds are the program's own.
    package static func writeLines(_ text: String, to file: Int32 = STDERR_FILENO) {
        put(text.printableLines.joined(separator: "\n"), file)
    }

    private static func put(_ text: String, _ file: Int32) {
        var bytes = Array(text.utf8)
        bytes.append(UInt8(ascii: "\n"))
        // There is no other place to report a failed write.
        _ = unsafe bytes.withUnsafeBytes { unsafe write(file, $0.baseAddress, $0.count) }
    }
}
