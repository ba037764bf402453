import Wire

/// Tells a template from a YAML file with a mistake.
enum TemplateText {
    private static let delimiters: [(open: String, close: String)] = [
        ("{{", "}}"), ("{%", "%}"), ("{#", "#}"), ("<%", "%>"), ("%{", "}"), ("${", "}"),
    ]

    /// Whether template directives are the reason why a file is not valid YAML.
    static func explainsSyntaxError(in bytes: [UInt8]) -> Bool {
        let lines: [String] = bytes.textLines
        let plain: [String] = lines.map(withoutDirectives)
        guard plain != lines else { return false }
        do throws(ConfigurationFile.Problem) {
            _ = try ConfigurationFile(whole: Array(plain.joined(separator: "\n").utf8))
        } catch {
            // The branches of a condition need not be valid together. No block scalar has a line without indentation.
            return lines.contains { line in delimiters.contains { line.hasPrefix($0.open) } }
        }
        return true
    }

    private static func withoutDirectives(_ line: String) -> String {
        var line: String = line
        for (open, close) in delimiters where line.utf8.contains(open.utf8[open.startIndex]) {
            if line.drop(while: \.isWhitespace).hasPrefix(open) { return "" }
            var result = ""
            var rest: Substring = line[...]
            while let start = rest.firstRange(of: open), let end = rest[start.upperBound...].firstRange(of: close) {
                result += rest[..<start.lowerBound] + "x"
                rest = rest[end.upperBound...]
            }
            line = result + rest
        }
        return line
    }
}
