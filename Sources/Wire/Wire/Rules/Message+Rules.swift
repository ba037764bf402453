extension Message {
    public func meets(_ condition: ConditionPlan) -> Bool { condition.holds(for: self) }

    public func values(at paths: FieldPaths) -> [Value] { paths.values(of: self) }

    /// The text at the first of the paths; empty if there is none.
    public func text(at paths: FieldPaths) -> String {
        guard case .string(let text)? = values(at: paths).first else { return "" }
        return text
    }

    public mutating func apply<Input>(_ edits: EditPlan<Input>, _ input: Input) { edits.apply(to: &self, input) }

    public mutating func apply(_ edits: EditPlan<Void>) { apply(edits, ()) }

    mutating func append(_ number: Int, _ value: Value) {
        modify(number) { field in
            var list: [Value] = field?.asList ?? []
            field = nil
            list.append(value)
            field = .list(list)
        }
    }

    mutating func modify(_ number: Int, creates: Bool, _ body: (inout Message) -> Void) {
        guard let field = type.field(number) else { return }
        if field.isList { return modifyElements(number, body) }
        modifyMessage(number, orEmpty: creates ? field.type : nil, body)
    }

    mutating func append(_ number: Int, _ body: (inout Message) -> Void) {
        guard var element = type.field(number)?.type.map(Message.init) else { return }
        body(&element)
        append(number, .message(element))
    }

    /// Changes a nested message in place if it is set, or an empty one of a type.
    public mutating func modifyMessage(
        _ number: Int, orEmpty type: MessageType? = nil, _ body: (inout Message) -> Void
    ) {
        modify(number) { value in
            switch value {
            case .message(var child)?:
                value = .null
                body(&child)
                value = .message(child)
            case nil:
                guard let type else { return }
                var child = Message(type)
                body(&child)
                value = .message(child)
            default: break
            }
        }
    }

    /// Changes each message of a list in place.
    public mutating func modifyElements(_ number: Int, _ body: (inout Message) -> Void) {
        modify(number) { value in
            guard case .list(var children)? = value else { return }
            value = .null
            for index in children.indices {
                guard case .message(var child) = children[index] else { continue }
                children[index] = .null
                body(&child)
                children[index] = .message(child)
            }
            value = .list(children)
        }
    }
}
