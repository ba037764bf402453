/// A YAML document with expanded aliases and typed scalars.
struct YAMLNode {
    enum Content {
        case scalar(YAMLScalar, spelling: String)
        case sequence([YAMLNode])
        /// In the order of the text, with the entries of merge keys in their place. The last of equal keys applies.
        case mapping([(key: String, value: YAMLNode)])
    }

    let content: Content
    /// The number of nodes in it, including itself and all expanded aliases.
    let count: Int
    /// The number of levels below it.
    let height: Int
    /// From 1; an alias has its own line.
    var line: Int
    /// The line of its key, if it is the value of a mapping.
    var keyLine = 0
    /// Whether a merge key has added it to its mapping.
    var isMerged = false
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
        while true {
            let event = try events.next()
            if case .sequenceEnd = event.content { break }
            elements.append(try node(event, depth: depth + 1))
        }
        return YAMLNode(
            content: .sequence(elements), count: elements.reduce(1) { $0 + $1.count },
            height: 1 + (elements.map(\.height).max() ?? 0), line: line)
    }

    private mutating func mapping(_ depth: Int, _ line: Int) throws(YAMLError) -> YAMLNode {
        var entries: [(key: String, value: YAMLNode)] = []
        var keys: TextSet = []
        while true {
            let event = try events.next()
            if case .mappingEnd = event.content { break }
            let key = try node(event, depth: depth + 1)
            let next = try events.next()
            var value = try node(next, depth: depth + 1)
            value.keyLine = event.line
            let added: [(key: String, value: YAMLNode)] =
                try event.isMergeKey
                ? YAMLComposer.merged(value, isAlias: next.isAlias)
                : [(YAMLComposer.name(key, event.line), value)]
            for entry in added {
                entriesLeft -= 1 + entry.key.utf8.count / 32
                guard entriesLeft >= 0 else { throw YAMLError("document contains excessive aliasing", line: 0) }
                let isNew = keys.insert(entry.key).inserted
                guard !isNew, repeated.count < InputLimits.issuesMax else { continue }
                let name = goQuoted(entry.key.utf8)
                repeated.append("line \(entry.value.line): key \(name) already set in map")
            }
            entries += added
        }
        return YAMLNode(
            content: .mapping(entries), count: entries.reduce(1) { $0 + 1 + $1.key.utf8.count / 64 + $1.value.count },
            height: 1 + (entries.map(\.value.height).max() ?? 0), line: line)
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
