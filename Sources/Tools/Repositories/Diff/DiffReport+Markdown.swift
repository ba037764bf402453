import OfflineValidation
import Posix
import Wire

/// All text from the repository is in code spans and code blocks, so it cannot link, mention or format.
extension DiffReport {
    /// GitHub accepts comments of up to 65,536 characters.
    private static let markdownBytesMax = 60_000

    var markdown: String {
        let groups: [Group] = groups
        var blocks: [String] = ["**Rendered objects:** \(summary)\n"]
        for kind in ObjectChange.Mark.Kind.allCases {
            blocks += groups.flatMap { Self.marks(kind, in: $0) }
        }
        blocks += omissionLines.map { "- **Not compared:** \(Self.code($0))" }
        blocks += groups.flatMap(Self.details)
        var result = ""
        var omittedCount = 0
        for block in blocks {
            if result.utf8.count + block.utf8.count < Self.markdownBytesMax {
                result += block + "\n"
            } else {
                omittedCount += 1
            }
        }
        guard omittedCount > 0 else { return result }
        return result + "\n\(Report.counted(omittedCount, "further part")) did not fit. The text output has all.\n"
    }

    private static func marks(_ kind: ObjectChange.Mark.Kind, in group: Group) -> [String] {
        let label: String =
            switch kind {
            case .rejected: "Rejected"
            case .deletion: "Deletes data"
            case .restart: "Restarts"
            }
        let others: String = group.titles.count > 1 ? " and \(group.titles.count - 1) more" : ""
        return group.objects.filter { $0.marks.contains { $0.kind == kind } }.map {
            "- **\(label):** \(code($0.identity.title)) in \(code(group.titles[0]))\(others)"
        }
    }

    /// A group that is too long for a comment is still listed, without its fields.
    private static func details(of group: Group) -> [String] {
        var lines: [String] = group.objects.flatMap(\.lines)
        if lines.reduce(0, { $0 + $1.utf8.count }) > markdownBytesMax / 3 {
            lines = group.objects.flatMap(\.headLines) + ["# The fields did not fit. The text output has all."]
        }
        let body: String = lines.map(\.printable).joined(separator: "\n")
        let fence: String = backticks(around: body, countMin: 3)
        let titles: String = group.titles.map { "#### \(code($0))" }.joined(separator: "\n")
        return ["\n\(titles)\n\n\(fence)diff\n\(body)\n\(fence)"]
    }

    private static func code(_ text: String) -> String {
        let delimiter: String = backticks(around: text, countMin: 1)
        let padding: String = delimiter.utf8.count > 1 ? " " : ""
        return delimiter + padding + text.printable + padding + delimiter
    }

    /// Returns more backticks than the text has in a row.
    private static func backticks(around text: String, countMin: Int) -> String {
        let longest: Int = text.utf8.split { $0 != UInt8(ascii: "`") }.map(\.count).max() ?? 0
        return String(repeating: "`", count: max(countMin, longest + 1))
    }
}
