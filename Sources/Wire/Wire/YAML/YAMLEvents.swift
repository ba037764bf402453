/// An event of libyaml's parser.
struct YAMLEvent {
    enum Content {
        case streamEnd
        case documentStart, documentEnd
        /// Implicit if plain and without a tag: then the text determines the type.
        case scalar(String, isImplicit: Bool)
        case sequenceStart, sequenceEnd
        case mappingStart, mappingEnd
        case alias(String)
        /// The beginning of the stream.
        case other
    }

    enum Style { case plain, doubleQuoted, flow, other }

    var content: Content
    var style: Style = .other
    let anchor: String?
    let tag: String?
    /// From 1.
    let line: Int
}

/// An error in YAML, in Kubernetes' words: `yaml: line 2: ...`.
public struct YAMLError: Error, Equatable, CustomStringConvertible {
    public let description: String
    /// From 1; 0 if unknown.
    public let line: Int
    /// The description without its line.
    let problem: String
    /// The line to correct, from 1; 0 if unknown. Kubernetes often names an earlier line, or none.
    let sourceLine: Int

    init(_ problem: String, line: Int, sourceLine: Int? = nil) {
        self.line = line
        self.problem = problem
        self.sourceLine = sourceLine ?? line
        description = line > 0 ? "yaml: line \(line): \(problem)" : "yaml: \(problem)"
    }
}

/// The events of a text in the dialect of Kubernetes or of libyaml.
struct YAMLEvents: ~Copyable {
    private var parser: YAMLParser
    private var respelling: YAMLDialect.Respelling?
    private var count = 0
    /// The number of open brackets and braces.
    private var flowDepth = 0
    /// The first value that Kubernetes' parser would have ended at a question mark.
    private(set) var questionMark: YAMLError?
    /// Whether a value between double quotes has a slash, which may have been escaped.
    private(set) var hasQuotedSlash: Bool = false

    /// - Parameter endsLine: Whether to add a line end to a last line without one.
    init(_ bytes: RawSpan, linesBefore: Int = 0, endsLine: Bool = false) {
        parser = YAMLParser(bytes, linesBefore: linesBefore, endsLine: endsLine)
    }

    mutating func next() throws(YAMLError) -> YAMLEvent {
        var event: YAMLEvent
        do throws(YAMLError) { event = try parser.next() } catch { event = try respelled(after: error) }
        count += 1
        switch event.content {
        case .sequenceStart, .mappingStart: if event.style == .flow || flowDepth > 0 { flowDepth += 1 }
        case .sequenceEnd, .mappingEnd: if flowDepth > 0 { flowDepth -= 1 }
        case .scalar(let text, let isImplicit):
            if flowDepth > 0, event.style == .plain, questionMark == nil, text.utf8.contains(UInt8(ascii: "?")) {
                questionMark = YAMLDialect.questionMark(line: event.line)
            }
            if event.style == .doubleQuoted, text.utf8.contains(UInt8(ascii: "/")) { hasQuotedSlash = true }
            if let restored = respelling?.restored(text, isDoubleQuoted: event.style == .doubleQuoted) {
                event.content = .scalar(restored, isImplicit: isImplicit)
            }
        default: break
        }
        return event
    }

    mutating func skipDocument() throws(YAMLError) {
        while true {
            switch try next().content {
            case .documentEnd, .streamEnd: return
            default: continue
            }
        }
    }

    /// Parses the text once more, with Kubernetes' spellings, and returns the event at which libyaml has failed.
    private mutating func respelled(after error: YAMLError) throws(YAMLError) -> YAMLEvent {
        guard respelling == nil, let text = YAMLDialect.Respelling(parser.text) else { throw error }
        respelling = text
        parser = unsafe YAMLParser(text.bytes.span.bytes, linesBefore: parser.linesBefore, endsLine: false)
        for _ in 0..<count { _ = try parser.next() }
        return try parser.next()
    }
}
