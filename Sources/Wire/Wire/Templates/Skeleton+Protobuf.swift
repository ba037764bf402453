extension Skeleton {
    /// Cuts the variables out of a message. The lengths around them become steps of their own.
    mutating func message(_ message: ByteCursor, _ nodes: [VariablePaths.Node], _ index: Int) throws {
        let node: VariablePaths.Node = nodes[index]
        var cursor: ByteCursor = message
        while !cursor.isAtEnd {
            let tag: Tag = try cursor.tag()
            guard let child = node.child(tag.number) else {
                try cursor.skip(tag)
                continue
            }
            let length: Int = cursor.position
            let content: ByteCursor = cursor.subrange(try cursor.delimited(tag))
            if content.isAtEnd { continue }
            open(content, lengthAt: length)
            switch nodes[child].content {
            case .message: try self.message(content, nodes, child)
            case .value(let kind): try value(content, kind)
            case .values(let kind): try entry(content, kind, isAnnotation: false)
            case .annotations: try entry(content, .text, isAnnotation: true)
            }
            close(content)
        }
    }

    private mutating func open(_ content: ByteCursor, lengthAt length: Int) {
        copy(content, upTo: length)
        steps.append(.open)
        copied = content.position
    }

    private mutating func close(_ content: ByteCursor) {
        copy(content, upTo: content.end)
        steps.append(.close)
    }

    private mutating func value(_ value: ByteCursor, _ kind: VariableKind) throws(Unusual) {
        try cut(value.position..<value.end, of: value, text: value, kind)
    }

    private mutating func entry(_ entry: ByteCursor, _ kind: VariableKind, isAnnotation: Bool) throws {
        var cursor: ByteCursor = entry
        guard try cursor.tag() == Tag(number: 1, wireType: WireType.lengthDelimited) else { throw Unusual() }
        let key: ByteCursor = cursor.subrange(try cursor.delimited())
        let isFixed: Bool = isAnnotation && Self.hasRules(annotation: key)
        guard !cursor.isAtEnd else { return }
        try only(2, in: cursor) { skeleton, text in if !isFixed { try skeleton.value(text, kind) } }
    }

    /// Reads the one field that is left of a message.
    private mutating func only(
        _ number: Int, in rest: ByteCursor, _ read: (inout Skeleton, ByteCursor) throws -> Void
    ) throws {
        var cursor: ByteCursor = rest
        guard try cursor.tag() == Tag(number: number, wireType: WireType.lengthDelimited) else { throw Unusual() }
        let length: Int = cursor.position
        let content: ByteCursor = cursor.subrange(try cursor.delimited())
        guard cursor.isAtEnd else { throw Unusual() }
        open(content, lengthAt: length)
        try read(&self, content)
        close(content)
    }
}
