import Foundation
import Testing

/// One test case: the input, and the expected output.
public struct Case: Sendable, CustomStringConvertible {
    public let title: String
    /// The lines of the input.
    public let given: [String]
    public let expected: [String]

    public var description: String { title }
    /// The input as commands. Each call makes new lines, whose settings must all be read.
    public var script: [Line] { given.map(Line.init) }

    /// Reads Cases/`name`.txt beside the calling test. A case is a title marked by `#`, the input, a line `----`, and the
    /// expected output. A line `====` separates cases.
    public static func load(_ name: String, beside test: String = #filePath) throws -> [Case] {
        // The tests of a module may be in folders, beside which `Cases` stands.
        let folders = sequence(first: URL(fileURLWithPath: test).deletingLastPathComponent()) {
            $0.path == "/" ? nil : $0.deletingLastPathComponent()
        }
        let files = folders.lazy.map { $0.appendingPathComponent("Cases/\(name).txt") }
        guard let file = files.first(where: { FileManager.default.fileExists(atPath: $0.path) }) else {
            throw CaseError(text: "no Cases/\(name).txt beside \(test)")
        }
        let text = try String(contentsOf: file, encoding: .utf8)
        return try text.components(separatedBy: "\n====\n").map(parse)
    }

    private static func parse(_ text: String) throws -> Case {
        let lines = text.split(separator: "\n").map(String.init)
        guard let split = lines.firstIndex(of: "----") else { throw CaseError(text: text) }
        let isTitle = { (line: String) in line == "#" || line.hasPrefix("# ") }
        return Case(
            title: lines[..<split].filter(isTitle).map { $0.dropFirst(2) }.joined(separator: " "),
            given: lines[..<split].filter { !isTitle($0) }, expected: Array(lines[(split + 1)...]))
    }

    /// The lines of the input that begin with `word`, without it.
    public func lines(_ word: String) -> [String] {
        given.filter { $0 == word || $0.hasPrefix("\(word) ") }.map { String($0.dropFirst(word.count + 1)) }
    }
}

/// A file that is not there, or a case without a line `----`.
public struct CaseError: Error {
    let text: String
}

/// A line of a script: words, and settings `key=value`. A setting that is never read fails the test.
public struct Line: Sendable {
    let source: String
    public let words: [String]
    private let pairs: [(key: String, value: String)]
    private let unread: UnreadSettings

    public init(_ text: String) {
        source = text
        let parts = text.split(separator: " ").map(String.init)
        words = parts.filter { !$0.contains("=") }
        pairs = parts.filter { $0.contains("=") }.map { part in
            let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return (String(pair[0]), String(pair[1]))
        }
        unread = UnreadSettings(pairs.map(\.key), line: text)
    }

    /// The unchanged line. The caller interprets all of it.
    public var text: String {
        unread.removeAll()
        return source
    }

    /// All settings. The caller rejects those that it does not know.
    public var settings: [String: String] {
        Dictionary(pairs.map { ($0.key, self[$0.key] ?? "") }) { _, last in last }
    }

    /// The first word, which is the command.
    public var verb: String { words.first ?? "" }
    /// The second word.
    public var name: String { words.count > 1 ? words[1] : "" }
    /// Whether the line contains a word.
    public func says(_ word: String) -> Bool { words.contains(word) }

    public subscript(key: String) -> String? {
        unread.remove(key)
        let found = pairs.filter { $0.key == key }
        if found.count > 1 { Issue.record("`\(key)` is repeated in `\(source)`: keep one") }
        return found.last?.value
    }

    public func int(_ key: String) -> Int? {
        guard let value = self[key] else { return nil }
        if Int(value) == nil { Issue.record("`\(key)` in `\(source)` must be an integer") }
        return Int(value)
    }

    /// The parts of a setting `key=a,b,c`.
    public func list(_ key: String) -> [String] {
        (self[key] ?? "").split(separator: ",").map(String.init)
    }
}
