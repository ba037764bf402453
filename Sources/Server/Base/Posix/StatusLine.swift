import ByteText
import Glibc

/// One line on a terminal that says what a command is doing.
package enum StatusLine {
    static let isTerminal: Bool = isatty(STDERR_FILENO) == 1
    /// A line that wraps cannot be replaced.
    private static let charactersMax: Int = 79

    package static func show(_ text: String) {
        guard isTerminal else { return }
        let bytes = Array("\r\u{1b}[K\(text.printable.prefix(charactersMax))".utf8)
        // Progress that cannot be shown is no failure.
        _ = unsafe write(STDERR_FILENO, bytes, bytes.count)
    }

    package static func clear() { show("") }
}
