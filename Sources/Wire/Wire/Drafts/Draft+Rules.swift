extension Draft: RuleSubject {
    public func meets(_ condition: ConditionPlan) -> Bool { condition.holds(for: Self.root, in: self) }

    public func values(at paths: FieldPaths) -> [Value] { paths.values(of: Self.root, in: self) }

    public mutating func apply<Input>(_ edits: EditPlan<Input>, _ input: Input) { edits.apply(to: &self, input) }
}

extension Draft {
    /// The object as a tree.
    public var message: Message { message(Self.root) }

    private func message(_ index: Index) -> Message {
        guard let type = type(of: index) else { preconditionFailure("a node is no message") }
        var slots: [Message.Slot] = []
        slots.reserveCapacity(self[index].present.nonzeroBitCount)
        var head: Index = self[index].first
        while head != 0 {
            let number: Int = Int(self[head].number)
            slots.append(Message.Slot(number: number, value: whole(head, as: field(number, in: index))))
            head = self[head].next
        }
        return Message(Schema.type(at: type), slots)
    }

    /// The value of the field that begins with a node.
    func whole(_ head: Index, as field: TranscodePlan.Field) -> Value {
        guard field.isList || field.isMap else { return value(of: head) }
        let count: Int = count(from: head)
        var node: Index = head
        func next() -> Index {
            defer { node = self[node].more }
            return node
        }
        if field.isList { return .list((0..<count).map { _ in value(of: next()) }) }
        return .map(
            ValueMap(
                sorted: (0..<count).map { _ in
                    let entry: Index = next()
                    return ValueMap.Entry(key: key(of: entry), value: value(of: entry))
                }))
    }

    /// Gives an empty message the fields of a tree.
    mutating func fill(_ index: Index, with message: Message) {
        for slot in message.slots { link(slot.value, as: field(slot.number, in: index), to: index, isChecked: false) }
    }

    private mutating func link(_ value: Value, as field: TranscodePlan.Field, to message: Index, isChecked: Bool) {
        let number: Int = Int(field.number)
        switch value {
        case .list(let list) where field.isList:
            for element in list { link(add(element, isChecked: isChecked), as: number, to: message) }
        case .map(let map) where field.isMap:
            for entry in map.entries {
                let node: Index = add(entry.value, isChecked: isChecked)
                let key: Content = hold(.string(entry.key))
                self[node].key = key
                link(node, as: number, to: message)
            }
        case .timestamp(let time):
            let kept: Timestamp = field.kind == .time ? time.wholeSeconds : time.wholeMicroseconds
            link(add(hold(.timestamp(kept))), as: number, to: message)
        default: link(add(value, isChecked: isChecked), asValueOf: field, to: message)
        }
    }

    private mutating func add(_ value: Value, isChecked: Bool) -> Index {
        switch value {
        case .int(let number): return add(.int(number))
        case .bool(let bool): return add(.bool(bool))
        case .message(let message) where !isChecked:
            let node: Index = add(.message(Int32(message.type.index)))
            fill(node, with: message)
            return node
        default: return add(hold(value))
        }
    }

    /// Whether a node is a message that is kept as a whole.
    @inline(__always)
    private func isChecked(_ node: Index) -> Bool {
        guard case .held(let index) = self[node].content, case .message = held[Int(index)] else { return false }
        return true
    }
}

extension Draft: RuleTree {
    typealias Node = Index

    @inline(__always)
    func numbers(of message: Index) -> UInt64 { self[message].present }

    @inline(__always)
    func contains(_ number: Int, of message: Index, where test: (Index) -> Bool) -> Bool {
        var node: Index = first(number, of: message)
        while node != 0 {
            if !isChecked(node), test(node) { return true }
            node = self[node].more
        }
        return false
    }

    func count(_ number: Int, of message: Index) -> Int { count(from: first(number, of: message)) }

    private func count(from head: Index) -> Int {
        var count: Int = 0
        var node: Index = head
        while node != 0 {
            count += 1
            node = self[node].more
        }
        return count
    }

    func field(_ number: Int, of message: Index) -> Value? {
        let head: Index = first(number, of: message)
        return head == 0 ? nil : whole(head, as: field(number, in: message))
    }

    func value(of node: Index) -> Value {
        switch self[node].content {
        case .message: .message(message(node))
        case .text: .string(text(self[node].content))
        case .int(let number): .int(number)
        case .bool(let bool): .bool(bool)
        case .held(let index): held[Int(index)]
        }
    }

    func key(of entry: Index) -> String { text(self[entry].key) }

    func equals(_ node: Index, _ value: Value) -> Bool {
        guard case .text(let text) = self[node].content, case .string(var other) = value else {
            return self.value(of: node) == value
        }
        return body.withCursor { bytes in other.withCursor { bytes.equals(text.range, $0, 0..<$0.end) } }
    }

    mutating func set(_ number: Int, to value: Value?, isChecked: Bool) {
        remove(number, from: current)
        if let value { link(value, as: field(number, in: current), to: current, isChecked: isChecked) }
    }

    mutating func append(_ number: Int, _ value: Value, isChecked: Bool) {
        link(add(value, isChecked: isChecked), as: number, to: current)
    }

    mutating func modify(_ number: Int, creates: Bool, _ body: (inout Draft) -> Void) {
        let outer: Index = current
        let field: TranscodePlan.Field = field(number, in: outer)
        var node: Index = first(number, of: outer)
        if node == 0, creates, !field.isList {
            node = add(.message(field.message))
            link(node, as: number, to: outer)
        }
        while node != 0 {
            current = node
            if !isChecked(node) { body(&self) }
            if !field.isList, !field.isOptional, isZero(node) { remove(number, from: outer) }
            node = self[node].more
        }
        current = outer
    }

    mutating func append(_ number: Int, _ body: (inout Draft) -> Void) {
        let outer: Index = current
        current = add(.message(field(number, in: outer).message))
        link(current, as: number, to: outer)
        body(&self)
        current = outer
    }

    mutating func change(_ body: (inout Message) -> Void) {
        var tree: Message = message(current)
        body(&tree)
        self[current].present = 0
        self[current].first = 0
        fill(current, with: tree)
    }
}
