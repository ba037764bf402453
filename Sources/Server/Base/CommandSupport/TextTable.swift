/// Formats rows of words as a table with aligned columns.
package enum TextTable {
    /// - Parameter gap: The number of spaces between two columns.
    package static func lines(_ rows: [[String]], gap: Int = 2) -> [String] {
        let columns = rows.first?.count ?? 0
        let widths = (0..<columns).map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { line($0, widths: widths, gap: gap) }
    }

    /// The same without spaces at the ends of lines, which empty cells leave.
    package static func trimmedLines(_ rows: [[String]], gap: Int = 2, indent: String = "") -> [String] {
        lines(rows, gap: gap).map { line in
            var text: String = indent + line
            while text.last == " " { text.removeLast() }
            return text
        }
    }

    /// Formats one row with known column widths.
    package static func line(_ row: [String], widths: [Int], gap: Int = 2) -> String {
        var line = ""
        for (place, word) in row.enumerated() {
            line += word
            guard place < row.count - 1 else { break }
            line += String(repeating: " ", count: max(0, widths[place] - word.count) + gap)
        }
        return line
    }
}
