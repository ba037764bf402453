extension Skeleton {
    /// Cuts the variables out of a field's value.
    mutating func value(_ syntax: inout JSONSyntax, _ nodes: [VariablePaths.Node], _ index: Int) throws {
        switch (try syntax.kind(), nodes[index].content) {
        case (.array, .message), (.array, .value):
            guard try syntax.enterArray() else { return }
            repeat { try value(&syntax, nodes, index) } while try syntax.nextElement()
        case (.object, .message): try object(&syntax, nodes, index)
        case (.string, .value(let kind)): try string(&syntax, kind)
        case (.object, .values(let kind)): try map(&syntax, kind, hasAnnotations: false)
        case (.object, .annotations): try map(&syntax, .text, hasAnnotations: true)
        default: try syntax.skipValue()
        }
    }

    private mutating func object(_ syntax: inout JSONSyntax, _ nodes: [VariablePaths.Node], _ index: Int) throws {
        guard try syntax.enterObject() else { return }
        repeat {
            let key: ByteCursor = try Self.key(&syntax)
            if let child = nodes[index].children.first(where: { key.equals(key.position..<key.end, nodes[$0].name) }) {
                try value(&syntax, nodes, child)
            } else {
                try syntax.skipValue()
            }
        } while try syntax.nextMember()
    }

    private mutating func map(_ syntax: inout JSONSyntax, _ kind: VariableKind, hasAnnotations: Bool) throws {
        guard try syntax.enterObject() else { return }
        repeat {
            let key: ByteCursor = try Self.key(&syntax)
            let isFixed: Bool = hasAnnotations && Self.hasRules(annotation: key)
            if try syntax.kind() == .string, !isFixed { try string(&syntax, kind) } else { try syntax.skipValue() }
        } while try syntax.nextMember()
    }

    /// Returns the next key without its quotes. One with an escape could hide a field with variables.
    private static func key(_ syntax: inout JSONSyntax) throws -> ByteCursor {
        let quoted: Range<Int> = try syntax.key()
        let key: ByteCursor = syntax.cursor.subrange(quoted.lowerBound + 1..<quoted.upperBound - 1)
        guard key.offset(of: UInt8(ascii: "\\"), from: key.position) == key.end else { throw Unusual() }
        return key
    }

    private mutating func string(_ syntax: inout JSONSyntax, _ kind: VariableKind) throws {
        let quoted: Range<Int> = try syntax.string()
        let range: Range<Int> = quoted.lowerBound + 1..<quoted.upperBound - 1
        let text: ByteCursor = syntax.cursor.subrange(range)
        if text.offset(of: UInt8(ascii: "\\"), from: text.position) == text.end {
            try cut(range, of: text, text: text, kind)
        } else {
            try Array(syntax.text(quoted).utf8).withCursor { try cut(range, of: text, text: $0, kind) }
        }
    }
}
