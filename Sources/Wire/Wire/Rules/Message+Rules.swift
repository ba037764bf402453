extension Message: RuleSubject {
    public func meets(_ condition: ConditionPlan) -> Bool { condition.holds(for: current, in: self) }

    public func values(at paths: FieldPaths) -> [Value] { paths.values(of: current, in: self) }

    public mutating func apply<Input>(_ edits: EditPlan<Input>, _ input: Input) { edits.apply(to: &self, input) }
}

extension Message: RuleTree {
    /// The key is empty unless it is an entry of a map.
    typealias Node = ValueMap.Entry

    var current: Node { Node(key: "", value: .message(self)) }

    func numbers(of message: Node) -> UInt64 { message.value.asMessage?.fieldNumbers.bits ?? 0 }

    func contains(_ number: Int, of message: Node, where test: (Node) -> Bool) -> Bool {
        switch field(number, of: message) {
        case nil: false
        case .list(let list)?: list.contains { test(Node(key: "", value: $0)) }
        case .map(let map)?: map.entries.contains(where: test)
        case let value?: test(Node(key: "", value: value))
        }
    }

    func count(_ number: Int, of message: Node) -> Int {
        switch field(number, of: message) {
        case nil: 0
        case .list(let list)?: list.count
        case .map(let map)?: map.count
        case .some: 1
        }
    }

    func field(_ number: Int, of message: Node) -> Value? { message.value.asMessage?[number] }
    func value(of node: Node) -> Value { node.value }
    func key(of entry: Node) -> String { entry.key }
    func equals(_ node: Node, _ value: Value) -> Bool { node.value == value }

    mutating func set(_ number: Int, to value: Value?, isChecked: Bool) { self[number] = value }

    mutating func append(_ number: Int, _ value: Value, isChecked: Bool) {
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
        append(number, .message(element), isChecked: false)
    }

    mutating func change(_ body: (inout Message) -> Void) { body(&self) }
}

extension Message {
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
