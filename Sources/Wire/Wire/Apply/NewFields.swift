/// Writes `fieldsV1` for all fields of a new object without creating a ``FieldSet``, as most objects are created once
/// and by one manager.
///
/// The result equals that of ``FieldChanges`` for no old object. For built-in kinds it has Kubernetes' order.
struct NewFields: ~Copyable {
    /// Offsets in a member that is being written.
    struct Marks {
        let start: Int
        /// After its brace.
        let content: Int
        let children: Int
    }

    var writer = ByteWriter(capacity: 1024)

    /// - Parameter excluded: Fields without an owner, with everything below them.
    static func json(of object: Message, excluding excluded: FieldSet) -> [UInt8] {
        var fields = NewFields()
        fields.writer.append(UInt8(ascii: "{"))
        fields.write(object, isNew: false, excluded)
        fields.writer.append(UInt8(ascii: "}"))
        return fields.writer.array()
    }

    /// - Parameter isNew: Whether the message was absent before, not empty.
    private mutating func write(_ message: Message, isNew: Bool, _ excluded: FieldSet = FieldSet()) {
        let message = message.listed
        let numbers = isNew ? message.fieldNumbers.union(message.type.alwaysWritten) : message.fieldNumbers
        for member in message.type.membersByName where numbers.contains((member.via.first ?? member.field).number) {
            let field = member.field
            let value = message.value(member)
            if isNew {
                if let value = value ?? field.valueIfAbsent { write(value, field.mergeSchema, field.step, isNew: true) }
            } else if field.kind == .content, case .map(let map)? = value, let structure = message.type.structure {
                write(map, .fields(structure.root), excluded)
            } else if let value {
                let part = excluded.isEmpty ? nil : excluded[field.step]
                // Only a quantity of zero is present and equals an absent one.
                guard part?.isMember != true, value != field.valueIfAbsent else { continue }
                write(
                    value, field.mergeSchema, field.step, isNew: !field.isAlwaysWritten,
                    part?.children ?? FieldSet())
            }
        }
    }

    /// One value.
    ///
    /// - Parameter isNew: Whether JSON did not have the value before.
    mutating func write(
        _ value: Value, _ schema: MergeSchema, _ step: PathElement, isNew: Bool, _ excluded: FieldSet = FieldSet()
    ) {
        let start: Int = separate()
        writer.appendJSON(step.text)
        writer.append(UInt8(ascii: ":"))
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
    @discardableResult
    mutating func separate() -> Int {
        let start: Int = writer.count
        if writer.last != UInt8(ascii: "{") { writer.append(UInt8(ascii: ",")) }
        return start
    }

    /// Begins the members below the one whose name has been written.
    mutating func open(_ start: Int, isNew: Bool) -> Marks {
        writer.append(UInt8(ascii: "{"))
        let content: Int = writer.count
        if isNew { writer.append("\".\":{}" as StaticString) }
        return Marks(start: start, content: content, children: writer.count)
    }

    mutating func end(_ marks: Marks, isNew: Bool) {
        if writer.count == marks.children {
            // The value is empty: it is a member itself, or omitted.
            writer.truncate(to: isNew ? marks.content : marks.start)
            if !isNew { return }
        }
        writer.append(UInt8(ascii: "}"))
    }

    private mutating func write(_ map: ValueMap, _ members: MergeSchema.Members, _ excluded: FieldSet = FieldSet()) {
        for entry in map.entries {
            let step = PathElement(field: entry.key)
            guard excluded.isEmpty || excluded[step]?.isMember != true else { continue }
            write(entry.value, members.schema(of: entry.key), step, isNew: true)
        }
    }

    private mutating func write(_ list: [Value], _ keys: [String], _ element: MergeSchema.Element) {
        guard list.count == 1 || Budget.spend(steps: 30 * list.count) else { return }
        let steps = list.map { $0.step(keys, element) }
        let order = steps.indices.sorted { steps[$0].isWritten(before: steps[$1]) }
        for (place, index) in order.enumerated() where place == 0 || steps[order[place - 1]] != steps[index] {
            // Items without a unique identity are one member.
            let isRepeated = place + 1 < order.count && steps[order[place + 1]] == steps[index]
            write(list[index], isRepeated ? .whole : element.schema, steps[index], isNew: true)
        }
    }
}
