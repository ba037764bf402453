import Foundation

/// A file of commands with their expected output.
///
/// The output stands below its command, between a line `----` and an empty line. A command without it prints nothing.
/// Lines that begin with `#` are comments.
///
///     # A vote needs a majority.
///     members 1 2 3
///     elect 1
///     ----
///     1 leads term 1
///
public struct Transcript: Sendable {
    /// Whether tests write what commands print to the files, instead of comparing it. Set `REWRITE_CASES=1`, and
    /// review the changes.
    public static let rewrites = ProcessInfo.processInfo.environment["REWRITE_CASES"] == "1"

    private enum Part {
        /// A comment or an empty line.
        case text(String)
        case command(Command)

        var text: String {
            switch self {
            case .text(let text): text
            case .command(let command): command.line.source
            }
        }
    }

    private struct Command {
        let line: Line
        let lineNumber: Int
        let expected: [String]
    }

    /// The output of a command that differs from the expected one.
    public struct Difference: Sendable, Equatable, CustomStringConvertible {
        public let command: String
        public let lineNumber: Int
        public let expected: [String]
        public let actual: [String]

        public var description: String {
            let texts = [("expected", expected), ("actual", actual)].map { name, lines in
                "\(name):" + (lines.isEmpty ? " nothing" : lines.map { "\n  \($0)" }.joined())
            }
            return "line \(lineNumber): \(command)\n" + texts.joined(separator: "\n")
        }
    }

    private let file: URL
    private let parts: [Part]

    /// Reads Cases/`name`.txt beside the calling test.
    public init(_ name: String, beside test: String = #filePath) throws {
        file = URL(fileURLWithPath: test).deletingLastPathComponent().appendingPathComponent("Cases/\(name).txt")
        parts = Self.parse(try String(contentsOf: file, encoding: .utf8))
    }

    private static func parse(_ text: String) -> [Part] {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        var parts: [Part] = []
        var next = 0
        while next < lines.count {
            let (line, lineNumber) = (lines[next], next + 1)
            next += 1
            guard !line.isEmpty, !line.hasPrefix("#") else {
                parts.append(.text(line))
                continue
            }
            var expected: [String] = []
            if next < lines.count, lines[next] == "----" {
                expected = Array(lines[(next + 1)...].prefix { !$0.isEmpty })
                next += 1 + expected.count
            }
            parts.append(.command(Command(line: Line(line), lineNumber: lineNumber, expected: expected)))
        }
        return parts
    }

    /// Executes the commands in their order, and returns those whose output differs. If ``rewrites`` is set, writes the
    /// output to the file instead.
    public func differences(executing execute: (Line) throws -> [String]) throws -> [Difference] {
        var differences: [Difference] = []
        var lines: [String] = []
        var endsWithOutput = false
        for part in parts {
            let text = part.text
            if endsWithOutput, !text.isEmpty { lines.append("") }
            lines.append(text)
            endsWithOutput = false
            guard case .command(let command) = part else { continue }
            let output = try execute(command.line)
            if !output.isEmpty { lines += ["----"] + output }
            endsWithOutput = !output.isEmpty
            guard output != command.expected else { continue }
            differences.append(
                Difference(
                    command: text, lineNumber: command.lineNumber, expected: command.expected, actual: output))
        }
        guard Self.rewrites else { return differences }
        try lines.joined(separator: "\n").write(to: file, atomically: true, encoding: .utf8)
        return []
    }
}
