/// The JSON form in objects: `{"f:spec":{"f:containers":{"k:{\"name\":\"main\"}":{".":{},"f:image":{}}}}}`.
extension FieldSet {
    /// Reads `fieldsV1`.
    ///
    /// - Parameter isCanonical: Whether this program wrote it. Clients may write the members of a key in another
    ///   order.
    public init(json: [UInt8], isCanonical: Bool = false) throws(JSONError) {
        try self.init(json: ByteSlice(json), isCanonical: isCanonical)
    }

    init(json: ByteSlice, isCanonical: Bool) throws(JSONError) {
        self = try json.bytes.withCursor { (cursor) throws(JSONError) in
            var reader = FieldSetReader(syntax: JSONSyntax(cursor.subrange(json.range)), isCanonical: isCanonical)
            let set = try reader.set().children
            try reader.syntax.end()
            return set
        }
    }

    /// The members that are also in a `fieldsV1` that this program wrote. Skips the other parts of the JSON.
    func intersection(json: ByteSlice) throws(JSONError) -> FieldSet {
        try json.bytes.withCursor { (cursor) throws(JSONError) in
            var reader = FieldSetReader(syntax: JSONSyntax(cursor.subrange(json.range)), isCanonical: true)
            return try reader.set(within: self).children
        }
    }

    /// The bytes of `fieldsV1`.
    public var json: [UInt8] {
        var writer = ByteWriter(capacity: 512)
        write(isMember: false, into: &writer)
        return writer.array()
    }

    private func write(isMember: Bool, into writer: inout ByteWriter) {
        writer.append(UInt8(ascii: "{"))
        var isFirst = true
        if isMember, !isEmpty {
            writer.append("\".\":{}" as StaticString)
            isFirst = false
        }
        for node in inKubernetesOrder {
            if !isFirst { writer.append(UInt8(ascii: ",")) }
            isFirst = false
            writer.appendJSON(node.step.text)
            guard !node.children.isEmpty else {
                writer.append(":{}" as StaticString)
                continue
            }
            writer.append(UInt8(ascii: ":"))
            node.children.write(isMember: node.isMember, into: &writer)
        }
        writer.append(UInt8(ascii: "}"))
    }
}

extension FieldSet {
    /// The nodes as Kubernetes writes them: port 80 comes before port 443.
    private var inKubernetesOrder: [Node] {
        guard nodes.count > 1, nodes[nodes.count - 1].step.text.utf8.first != UInt8(ascii: "f"),
            nodes.contains(where: { $0.step.kind == .key })
        else { return nodes }
        return nodes.sorted { $0.step.isWritten(before: $1.step) }
    }
}

private struct FieldSetReader {
    var syntax: JSONSyntax
    let isCanonical: Bool

    /// The members below a step, and whether the step is a member.
    ///
    /// - Parameter wanted: The only members to return; nil for all.
    mutating func set(within wanted: FieldSet? = nil) throws(JSONError) -> (children: FieldSet, isMember: Bool) {
        guard try syntax.kind() == .object else {
            throw .mismatch("expect { or n, but found other value", offset: syntax.cursor.position)
        }
        var (set, isMember) = (FieldSet(), false)
        guard try syntax.enterObject() else { return (set, true) }
        repeat {
            let key = try syntax.key()
            let text = syntax.text(key)
            if text == "." {
                isMember = true
                try syntax.skipValue()
            } else if let wanted {
                if let node = wanted[PathElement(canonical: text)] {
                    let inner = try self.set(within: node.children)
                    set.append(node.step, isMember: inner.isMember && node.isMember, inner.children)
                } else {
                    try syntax.skipValue()
                }
            } else if let step = try isCanonical ? PathElement(canonical: text) : read(text, at: key.lowerBound) {
                let inner = try self.set()
                set.append(step, isMember: inner.isMember, inner.children)
            } else {
                try syntax.skipValue()
            }
        } while try syntax.nextMember()
        set.sort()
        return (set, isMember || set.isEmpty && wanted == nil)
    }

    /// Reads a step that a client wrote. Nil if its type is unknown, which Kubernetes ignores.
    private func read(_ text: String, at offset: Int) throws(JSONError) -> PathElement? {
        guard text.utf8.count >= 2, text.utf8.dropFirst().first == UInt8(ascii: ":") else {
            throw .mismatch("parsing key as path element: missing colon: \(text)", offset: offset)
        }
        let rest = String(text.dropFirst(2))
        switch text.utf8.first {
        case UInt8(ascii: "f"): return PathElement(canonical: text)
        case UInt8(ascii: "v"): return PathElement(value: try Value(json: Array(rest.utf8)))
        case UInt8(ascii: "i"):
            guard let index = Int(rest) else {
                throw .mismatch("parsing key as path element: \(text)", offset: offset)
            }
            return PathElement(canonical: "i:\(index)")
        case UInt8(ascii: "k"):
            guard case .map(let map) = try Value(json: Array(rest.utf8)) else {
                throw .mismatch("parsing key as path element: \(text)", offset: offset)
            }
            return PathElement(keys: map.entries.map { ($0.key, $0.value) })
        default: return nil
        }
    }
}
