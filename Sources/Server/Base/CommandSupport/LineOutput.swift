import Glibc
import Posix

/// Writes lines to standard output in large chunks, with their control characters escaped.
package struct LineOutput {
    private var bytes: [UInt8] = []
    private static let piece = 64 * 1024

    package init() {}

    /// - Throws: ``FileError`` if the output cannot be written.
    package mutating func line(_ text: String) throws(FileError) {
        bytes += text.printable.utf8
        bytes.append(UInt8(ascii: "\n"))
        if bytes.count >= Self.piece { try flush() }
    }

    package mutating func flush() throws(FileError) {
        var offset = 0
        while offset < bytes.count {
            let count = unsafe bytes.withUnsafeBytes {
                unsafe write(STDOUT_FILENO, $0.baseAddress! + offset, $0.count - offset)
            }
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { throw FileError("write", "standard output") }
            offset += count
        }
        bytes.removeAll(keepingCapacity: true)
    }
}
