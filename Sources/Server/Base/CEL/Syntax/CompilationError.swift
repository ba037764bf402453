internal import Wire

/// Why an expression cannot be compiled.
public struct CompilationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// An error and its position.
    struct Issue: Hashable, Sendable {
        let message: String
        /// In Unicode scalars.
        let offset: Int
    }

    /// The format of cel-go: each error with its source line and a marker below it.
    public let description: String
    /// The description after what has failed, as in Kubernetes' errors.
    public let message: String

    /// An invalid pattern or constant, which cel-go finds after it has checked an expression.
    init(instantiation why: String) {
        description = why
        message = "program instantiation failed: \(why)"
    }

    init(_ issues: [Issue], in source: String) {
        description = issues.sorted { $0.offset < $1.offset }.map { Self.text(of: $0, source) }.joined(separator: "\n")
        message = "compilation failed: \(description)"
    }

    private static func text(of issue: Issue, _ source: String) -> String {
        _ = Budget.spend(steps: source.utf8.count / 4)
        let scalars = Array(source.unicodeScalars)
        let before = scalars.prefix(issue.offset)
        let line = before.count { $0 == "\n" } + 1
        let start = (before.lastIndex(of: "\n") ?? -1) + 1
        let end = scalars[start...].firstIndex(of: "\n") ?? scalars.count
        let column = issue.offset - start
        var snippet = String.UnicodeScalarView()
        snippet.append(contentsOf: scalars[start..<end].map { $0 == "\t" ? " " : $0 })
        let dots = String(repeating: ".", count: column)
        return "ERROR: <input>:\(line):\(column + 1): \(issue.message)\n | \(String(snippet))\n | \(dots)^"
    }
}
