/// Writes `fieldsV1` for all fields of a new object without creating a ``FieldSet``, as most objects are created once
/// and by one manager.
///
/// The result equals that of ``FieldChanges`` for no old object. For built-in kinds it has Kubernetes' order.
struct NewFields: ~Copyable {
    /// Offsets in a member that is being written.
    private struct Marks {
        let start: Int
        /// After its brace.
        let content: Int
        let children: Int
    }

    /// A member of a JSON object. It may belong to an inlined message.
    private struct Member {
        /// `"name":`
        let key: FixedBytes
        let field: FixedReference<Field>
        /// Nil if the member has none below it.
        let value: Value?
    }

    private var writer = ByteWriter(capacity: 1024)
    /// The members of the messages that are being written, outermost first.
    private var members: [Member] = []

    init() { members.reserveCapacity(16) }

    /// - Parameter excluded: Fields without an owner, with everything below them.
    static func json(of object: Message, excluding excluded: FieldSet) -> [UInt8] {
        var fields = NewFields()
        fields.writer.append(UInt8(ascii: "{"))
        fields.write(object, isNew: false, excluded)
        if let structure = object.type.structure { fields.write(object.content, .fields(structure.root), excluded) }
        fields.writer.append(UInt8(ascii: "}"))
        return fields.writer.array()
    }

    /// - Parameter isNew: Whether the message was absent before, not empty.
    private mutating func write(_ message: Message, isNew: Bool, _ excluded: FieldSet = FieldSet()) {
        let first = members.count
        collect(message, isNew: isNew, after: first)
        for index in first..<members.count {
            let field = members[index].field.object
            let part = isNew || excluded.isEmpty ? nil : excluded[field.step]
            if part?.isMember == true { continue }
            let start = separate()
            writer.append("\"f:" as StaticString)
            writer.append(field.keyBytes.dropFirst())
            if let value = members[index].value {
                write(
                    value, field.mergeSchema, from: start, isNew: isNew || !field.isAlwaysWritten,
                    part?.children ?? FieldSet())
            } else {
                writer.append("{}" as StaticString)
            }
        }
        members.removeLast(members.count - first)
    }

    /// Adds a message's members to those from `first` on, in the order of their names.
    private mutating func collect(_ message: Message, isNew: Bool, after first: Int) {
        let type = message.type
        var numbers = message.fieldNumbers
        if isNew { numbers.bits |= TranscodePlan.shared.messages[type.index].writtenNumbers }
        for number in numbers {
            guard let field = type.field(number), field.kind != .content else { continue }
            if field.isInline, let inner = field.type {
                collect(message[number]?.asMessage ?? Message(inner), isNew: isNew, after: first)
                continue
            }
            // A quantity or a duration of zero is present, and equals an absent one.
            if !isNew, field.kind == .quantity || field.kind == .duration, message[number] == field.valueIfAbsent {
                continue
            }
            let key = field.keyBytes
            let value = field.isScalar ? nil : message[number] ?? field.valueIfAbsent
            var index = members.count
            members.append(Member(key: key, field: FixedReference(immortal: field), value: value))
            while index > first, key.precedes(members[index - 1].key) {
                members.swapAt(index - 1, index)
                index -= 1
            }
        }
    }

    /// The value of the member that begins at `start`, and whose name has been written.
    ///
    /// - Parameter isNew: Whether JSON did not have the value before.
    private mutating func write(
        _ value: Value, _ schema: MergeSchema, from start: Int, isNew: Bool, _ excluded: FieldSet
    ) {
        let marks: Marks = open(start, isNew: isNew)
        switch (schema.resolved(nil, value), value) {
        case (.message, .message(let message)): write(message, isNew: isNew, excluded)
        case (.map(let members), .map(let map)): write(map, members)
        case (.list(let keys, let element), .list(let list)): write(list, keys, element)
        case (.set, .list(let list)): write(list, [], .whole)
        case (.whole, _), (.free, _):
            writer.truncate(to: marks.content)
            writer.append(UInt8(ascii: "}"))
            return
        default: break
        }
        end(marks, isNew: isNew)
    }

    /// Begins a member, and returns its offset.
    private mutating func separate() -> Int {
        let start: Int = writer.count
        if writer.last != UInt8(ascii: "{") { writer.append(UInt8(ascii: ",")) }
        return start
    }

    /// Begins the members below the one whose name has been written.
    private mutating func open(_ start: Int, isNew: Bool) -> Marks {
        writer.append(UInt8(ascii: "{"))
        let content: Int = writer.count
        if isNew { writer.append("\".\":{}" as StaticString) }
        return Marks(start: start, content: content, children: writer.count)
    }

    private mutating func end(_ marks: Marks, isNew: Bool) {
        if writer.count == marks.children {
            // The value is empty: it is a member itself, or omitted.
            writer.truncate(to: isNew ? marks.content : marks.start)
            if !isNew { return }
        }
        writer.append(UInt8(ascii: "}"))
    }

    private mutating func write(_ map: ValueMap, _ members: MergeSchema.Members, _ excluded: FieldSet = FieldSet()) {
        for entry in map.entries {
            guard excluded.isEmpty || excluded[PathElement(field: entry.key)]?.isMember != true else { continue }
            let start = separate()
            writer.append("\"f:" as StaticString)
            entry.key.withBytes { writer.appendUnquotedJSON($0.cursor, 0..<$0.endIndex) }
            writer.append("\":" as StaticString)
            switch entry.value {
            case .list, .map, .message:
                write(entry.value, members.schema(of: entry.key), from: start, isNew: true, FieldSet())
            default: writer.append("{}" as StaticString)
            }
        }
    }

    private mutating func write(_ list: [Value], _ keys: [String], _ element: MergeSchema.Element) {
        guard list.count == 1 || Budget.spend(steps: 30 * list.count) else { return }
        let steps = list.map { $0.step(keys, element) }
        let order = steps.indices.sorted { steps[$0].isWritten(before: steps[$1]) }
        for (place, index) in order.enumerated() where place == 0 || steps[order[place - 1]] != steps[index] {
            // Items without a unique identity are one member.
            let isRepeated = place + 1 < order.count && steps[order[place + 1]] == steps[index]
            let start = separate()
            writer.appendJSON(steps[index].text)
            writer.append(UInt8(ascii: ":"))
            write(list[index], isRepeated ? .whole : element.schema, from: start, isNew: true, FieldSet())
        }
    }
}

extension MessageType {
    /// The paths of the lists that the JSON of an empty object has as null.
    var nullLists: [[String]] {
        fields.filter(\.isAlwaysWritten).flatMap { field -> [[String]] in
            if field.isList { return [[field.name]] }
            guard case .message(let inner) = field.empty, case .message = field.mergeSchema else { return [] }
            return inner.type.nullLists.map { [field.name] + $0 }
        }
    }
}
