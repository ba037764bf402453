/// The structure of a YAML or JSON value, with the line of each part.
public struct Outline: Sendable {
    public enum Content: Sendable {
        /// The text of a string; nil for other types.
        case scalar(String?)
        case list([Outline])
        /// In the order of the text. The last of equal keys applies.
        case map([(key: String, value: Outline)])
    }

    /// Where the value was read from.
    enum Source {
        /// Its parts are outlined on demand: most readers need only a few fields of a large document.
        case yaml(YAMLNode)
        /// With the text of a number or a Boolean.
        case json(Content, Range<Int>, spelling: String?)
    }

    /// From 1. A member of a map has the line of its key.
    public let line: Int
    let source: Source

    /// - Complexity: O(*n*) in the members or elements.
    public var content: Content {
        switch source {
        case .json(let content, _, _): content
        case .yaml(let node):
            switch node.content {
            case .scalar(.string(let text), _): .scalar(text)
            case .scalar: .scalar(nil)
            case .sequence(let elements): .list(elements.map { Outline($0, line: $0.line) })
            case .mapping(let entries): .map(entries.map { ($0.key, Outline($0.value, line: $0.value.keyLine)) })
            }
        }
    }

    /// The value of a key; nil if this is not a map or lacks the key.
    public subscript(key: String) -> Outline? {
        guard case .yaml(let node) = source else { return members.last { $0.key == key }?.value }
        guard case .mapping(let entries) = node.content else { return nil }
        return entries.last { $0.key == key }.map { Outline($0.value, line: $0.value.keyLine) }
    }

    /// Empty if this is not a map.
    public var members: [(key: String, value: Outline)] { if case .map(let members) = content { members } else { [] } }

    /// Empty if this is not a list.
    public var elements: [Outline] { if case .list(let elements) = content { elements } else { [] } }

    public var isJSON: Bool { if case .json = source { true } else { false } }

    /// Nil if this is not a string.
    public var text: String? { if case .scalar(let text) = content { text } else { nil } }

    /// A string, or a number or a Boolean as it is written: `1.10`, `yes`. Nil for other values.
    public var spelling: String? {
        switch source {
        case .json(_, _, let spelling): return spelling ?? text
        case .yaml(let node):
            guard case .scalar(let scalar, let spelling) = node.content, scalar != .null else { return nil }
            return text ?? spelling
        }
    }

    /// The keys that are written more than once in a map, each with the line of the repetition. Overriding a key from a
    /// YAML merge is no repetition.
    public var duplicates: [(path: String, line: Int)] {
        var found: [(path: String, line: Int)] = []
        var path: [Step] = []
        findDuplicates(&path, &found)
        return found
    }

    enum Step: Equatable {
        case key(String)
        case index(Int)
    }

    /// `spec.containers[0].name`
    static func text(of path: [Step]) -> String {
        path.reduce(into: "") { text, step in
            switch step {
            case .key(let key): text += text.isEmpty ? key : ".\(key)"
            case .index(let index): text += "[\(index)]"
            }
        }
    }

    private func findDuplicates(_ path: inout [Step], _ found: inout [(path: String, line: Int)]) {
        if case .yaml(let node) = source, !node.hasRepeatedKeys { return }
        switch content {
        case .scalar: break
        case .list(let elements):
            for (index, element) in elements.enumerated() {
                path.append(.index(index))
                element.findDuplicates(&path, &found)
                path.removeLast()
            }
        case .map(let members):
            var keys: TextSet = []
            for (key, value) in members where found.count < InputLimits.issuesMax {
                // The map that the merge refers to has its own duplicates.
                if case .yaml(let node) = value.source, node.isMerged { continue }
                path.append(.key(key))
                if members.count > 1, !keys.insert(key).inserted { found.append((Self.text(of: path), value.line)) }
                value.findDuplicates(&path, &found)
                path.removeLast()
            }
        }
    }
}

extension Outline {
    init(_ node: YAMLNode, line: Int) { self.init(line: line, source: .yaml(node)) }

    init(json: [UInt8], firstLine: Int) throws(JSONError) {
        self = try json.withCursor { (cursor) throws(JSONError) in
            var reader = JSONOutlineReader(syntax: JSONSyntax(cursor), line: firstLine)
            return try reader.value(keyLine: nil)
        }
    }
}

private struct JSONOutlineReader {
    var syntax: JSONSyntax
    /// The line of the offset ``counted``.
    var line: Int
    var counted = 0

    mutating func value(keyLine: Int?) throws(JSONError) -> Outline {
        let kind = try syntax.kind()
        let start = syntax.cursor.position
        let line = keyLine ?? lineNumber(at: start)
        let content: Outline.Content
        var spelling: String?
        switch kind {
        case .object: content = .map(try members())
        case .array: content = .list(try elements())
        case .string: content = .scalar(syntax.text(try syntax.string()))
        case .number, .bool, .null:
            try syntax.skipValue()
            content = .scalar(nil)
            if kind != .null { spelling = syntax.cursor.repairedString(start..<syntax.cursor.position) }
        }
        return Outline(line: line, source: .json(content, start..<syntax.cursor.position, spelling: spelling))
    }

    private mutating func members() throws(JSONError) -> [(key: String, value: Outline)] {
        var members: [(key: String, value: Outline)] = []
        guard try syntax.enterObject() else { return members }
        repeat {
            let key = try syntax.key()
            let line = lineNumber(at: key.lowerBound)
            members.append((syntax.text(key), try value(keyLine: line)))
        } while try syntax.nextMember()
        return members
    }

    private mutating func elements() throws(JSONError) -> [Outline] {
        var elements: [Outline] = []
        guard try syntax.enterArray() else { return elements }
        repeat { elements.append(try value(keyLine: nil)) } while try syntax.nextElement()
        return elements
    }

    /// Offsets must not decrease from call to call.
    private mutating func lineNumber(at offset: Int) -> Int {
        line += syntax.cursor.lines(counted..<offset)
        counted = offset
        return line
    }
}
