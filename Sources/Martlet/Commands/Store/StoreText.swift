import Glibc
import Posix
import Store
import Wire

/// Formats rows of words as a table with aligned columns.
enum TextTable {
    static func lines(_ rows: [[String]]) -> [String] {
        let columns = rows.first?.count ?? 0
        let widths = (0..<columns).map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { line($0, widths: widths) }
    }

    /// Formats one row with known column widths.
    static func line(_ row: [String], widths: [Int]) -> String {
        var line = ""
        for (place, word) in row.enumerated() {
            line += word
            guard place < row.count - 1 else { break }
            line += String(repeating: " ", count: max(0, widths[place] - word.count) + 2)
        }
        return line
    }
}

/// Writes lines to standard output in large chunks, with their control characters escaped.
struct LineOutput {
    private var bytes: [UInt8] = []
    private static let piece = 64 * 1024

    /// - Throws: ``FileError`` if the output cannot be written.
    mutating func line(_ text: String) throws(FileError) {
        bytes += text.printable.utf8
        bytes.append(UInt8(ascii: "\n"))
        if bytes.count >= Self.piece { try flush() }
    }

    mutating func flush() throws(FileError) {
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

extension Int64 {
    /// Formats seconds since 1970 as a date and time in UTC.
    var asTime: String { Timestamp(seconds: self, nanoseconds: 0).rfc3339 }
}
