/// A YAML document with expanded aliases and typed scalars.
struct YAMLNode {
    enum Content {
        case scalar(YAMLScalar, spelling: String)
        case sequence([YAMLNode])
        /// In the order of the text, with the entries of merge keys in their place. The last of equal keys applies.
        case mapping([(key: String, value: YAMLNode)])
    }

    var content: Content
    /// The number of nodes in it, including itself and all expanded aliases.
    var count: Int
    /// The number of levels below it.
    var height: Int
    /// From 1; an alias has its own line.
    var line: Int
    /// The line of its key, if it is the value of a mapping.
    var keyLine = 0
    /// Whether a merge key has added it to its mapping.
    var isMerged = false
    /// Whether it is a mapping whose keys ascend, as in generated files. Then no key is repeated.
    var hasSortedKeys: Bool = false
    /// Whether a key is repeated in it, at any level.
    var hasRepeatedKeys: Bool = false

    /// Counts an element, or the value of an entry.
    fileprivate mutating func account(for part: YAMLNode) {
        count += part.count
        height = max(height, 1 + part.height)
        if part.hasRepeatedKeys { hasRepeatedKeys = true }
    }
}

/// One document of a file.
struct YAMLDocument {
    let root: YAMLNode
    /// The line on which it begins, from 1.
    let line: Int
    /// `line 6: key "data" already set in map`
    let repeated: [String]
}

/// Composes documents from events. ``InputLimits/documentDepthMax`` limits a tree's depth, ``InputLimits/yamlNodesMax`` its
/// nodes with all aliases expanded.
struct YAMLComposer: ~Copyable {
    private static let usualEntryCount: Int = 4

    private var events: YAMLEvents
    private var anchors: [String: YAMLNode] = [:]
    private var repeated: [String] = []
    private var nodes = 0
    var nodesMax = InputLimits.yamlNodesMax
    /// Limits the entries of all mappings. An alias costs nothing, but a merge key copies entries.
    var entriesLeft: Int = .max

    /// - Parameter endsLine: Whether to add a line end to a last line without one.
    init(_ bytes: RawSpan, linesBefore: Int = 0, endsLine: Bool = false) {
        events = YAMLEvents(bytes, linesBefore: linesBefore, endsLine: endsLine)
    }

    var questionMark: YAMLError? { events.questionMark }
    var hasQuotedSlash: Bool { events.hasQuotedSlash }

    /// The next document, or nil after the last.
    mutating func document() throws(YAMLError) -> YAMLDocument? {
        (anchors, repeated, nodes) = ([:], [], 0)
        while true {
            let event = try events.next()
            switch event.content {
            case .streamEnd: return nil
            case .documentStart:
                let first = try events.next()
                let root = try node(first, depth: 0)
                return YAMLDocument(root: root, line: first.line, repeated: repeated)
            default: continue
            }
        }
    }

    private mutating func node(_ event: YAMLEvent, depth: Int) throws(YAMLError) -> YAMLNode {
        guard depth < InputLimits.documentDepthMax else {
            throw YAMLError("exceeded max depth", line: event.line)
        }
        let node: YAMLNode
        switch event.content {
        case .alias(let name): node = try expand(name, event, depth)
        case .scalar(let text, let isImplicit):
            let scalar = try scalar(text, isImplicit, event)
            // An alias of a long text expands to as much as many short ones.
            let count: Int = 1 + text.utf8.count / 64
            node = YAMLNode(content: .scalar(scalar, spelling: text), count: count, height: 0, line: event.line)
        case .sequenceStart: node = try sequence(depth, event.line)
        case .mappingStart: node = try mapping(depth, event.line)
        default: throw YAMLError("did not find expected node content", line: event.line)
        }
        if !event.isAlias { nodes += 1 }
        guard nodes <= nodesMax else {
            throw YAMLError("document contains excessive aliasing", line: 0)
        }
        if let anchor = event.anchor { anchors[anchor] = node }
        return node
    }

    private mutating func expand(_ name: String, _ event: YAMLEvent, _ depth: Int) throws(YAMLError)
        -> YAMLNode
    {
        guard var node = anchors[name] else {
            throw YAMLError("unknown anchor '\(name)' referenced", line: 0, sourceLine: event.line)
        }
        guard depth + node.height < InputLimits.documentDepthMax else {
            throw YAMLError("exceeded max depth", line: event.line)
        }
        nodes += node.count
        node.line = event.line
        return node
    }

    private func scalar(_ text: String, _ isImplicit: Bool, _ event: YAMLEvent) throws(YAMLError)
        -> YAMLScalar
    {
        do {
            return try YAMLScalar(text, tag: event.tag, isImplicit: isImplicit)
        } catch {
            throw YAMLError(error.description, line: 0, sourceLine: event.line)
        }
    }

    private mutating func sequence(_ depth: Int, _ line: Int) throws(YAMLError) -> YAMLNode {
        var elements: [YAMLNode] = []
        var sequence = YAMLNode(content: .sequence([]), count: 1, height: 1, line: line)
        while true {
            let event = try events.next()
            if case .sequenceEnd = event.content { break }
            let element: YAMLNode = try node(event, depth: depth + 1)
            sequence.account(for: element)
            elements.append(element)
        }
        sequence.content = .sequence(elements)
        return sequence
    }

    private mutating func mapping(_ depth: Int, _ line: Int) throws(YAMLError) -> YAMLNode {
        var entries: [(key: String, value: YAMLNode)] = []
        entries.reserveCapacity(Self.usualEntryCount)
        var mapping = YAMLNode(content: .mapping([]), count: 1, height: 1, line: line, hasSortedKeys: true)
        // Empty while the keys are sorted.
        var keys: TextSet = []
        func add(_ key: String, _ value: YAMLNode) throws(YAMLError) {
            entriesLeft -= 1 + key.utf8.count / 32
            guard entriesLeft >= 0 else { throw YAMLError("document contains excessive aliasing", line: 0) }
            if mapping.hasSortedKeys, !entries.isEmpty, !(entries[entries.count - 1].key < key) {
                mapping.hasSortedKeys = false
                keys = TextSet(entries.map(\.key))
            }
            mapping.count += 1 + key.utf8.count / 64
            mapping.account(for: value)
            entries.append((key, value))
            guard !mapping.hasSortedKeys, !keys.insert(key).inserted else { return }
            mapping.hasRepeatedKeys = true
            guard repeated.count < InputLimits.issuesMax else { return }
            repeated.append("line \(value.line): key \(goQuoted(key.utf8)) already set in map")
        }
        while true {
            let event = try events.next()
            if case .mappingEnd = event.content { break }
            let key = try node(event, depth: depth + 1)
            let next = try events.next()
            var value = try node(next, depth: depth + 1)
            value.keyLine = event.line
            if event.isMergeKey {
                for entry in try YAMLComposer.merged(value, isAlias: next.isAlias) { try add(entry.key, entry.value) }
            } else {
                try add(YAMLComposer.name(key, event.line), value)
            }
        }
        mapping.content = .mapping(entries)
        return mapping
    }

    /// The entries of a merge key. In a list of mappings, the first one that has a key applies.
    private static func merged(_ node: YAMLNode, isAlias: Bool) throws(YAMLError)
        -> [(key: String, value: YAMLNode)]
    {
        let maps: [YAMLNode] =
            if case .sequence(let list) = node.content, !isAlias {
                list.reversed()
            } else {
                [node]
            }
        var entries: [(key: String, value: YAMLNode)] = []
        for map in maps {
            guard case .mapping(let part) = map.content else {
                throw YAMLError(
                    "map merge requires map or sequence of maps as the value", line: 0, sourceLine: node.line)
            }
            entries += part
        }
        for index in entries.indices { entries[index].value.isMerged = true }
        return entries
    }

    /// A key as a JSON name.
    private static func name(_ key: YAMLNode, _ line: Int) throws(YAMLError) -> String {
        guard case .scalar(let scalar, _) = key.content else {
            throw YAMLError("invalid map key", line: line)
        }
        switch scalar {
        case .string(let text): return text
        case .bool(let bool): return bool ? "true" : "false"
        case .int(let int): return "\(int)"
        case .unsigned(let int): return "\(int)"
        case .double(let double): return GoNumber.yaml(Float(double))
        case .null: throw YAMLError("invalid map key", line: line)
        }
    }
}

extension YAMLEvent {
    fileprivate var isAlias: Bool { if case .alias = content { true } else { false } }

    /// Whether it is a merge key, whose value's entries are added to the mapping.
    fileprivate var isMergeKey: Bool {
        guard case .scalar("<<", let isImplicit) = content else { return false }
        return isImplicit || tag == YAMLScalar.tags + "merge"
    }
}
