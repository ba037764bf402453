import Wire

/// What the text of a file says about where it comes from.
struct SourceComments {
    private let text: [UInt8]
    /// The comments that Helm writes before each document, in the order of their lines.
    private var sources: [(line: Int, template: String)] = []

    private static let prefix: StaticString = "# Source: "

    init(_ text: [UInt8]) {
        self.text = text
        // Helm's output begins with a separator.
        guard text.starts(with: "---".utf8) else { return }
        var start: Int = 0
        var line: Int = 1
        while start < text.count {
            let end = text.endOfLine(from: start)
            if text.has(Self.prefix, at: start) {
                let name = text[start..<end].dropFirst(Self.prefix.utf8CodeUnitCount).prefix { $0 >= 0x20 }
                sources.append((line, String(decoding: name, as: UTF8.self)))
            }
            start = end
            line += 1
        }
    }

    func template(at line: Int) -> String? {
        var range = sources.indices
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = sources[middle].line < line ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound == 0 ? nil : sources[range.lowerBound - 1].template
    }

    /// Returns the likely remedy for a syntax error.
    func advice(about failure: Documents.Failure) -> String? {
        if failure.problem.contains("UTF-8") { return "save the file as UTF-8" }
        if failure.problem.contains("control characters") { return "remove them, and save the file as UTF-8" }
        var number = 1
        let line = text.drop { byte in
            defer { if byte == 0x0a { number += 1 } }
            return number < failure.line
        }.prefix { $0 != 0x0a }
        if line.firstRange(of: "{{".utf8) != nil { return "if this is a template, render it first: helm template" }
        return line.prefix { $0 <= 0x20 }.contains(UInt8(ascii: "\t")) ? "indent with spaces, not with tabs" : nil
    }
}
