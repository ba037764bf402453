/// Finds the fields of an applied configuration whose values are written otherwise than they are stored.
///
/// `1000m` differs from a stored `1`, and an empty list from none, though both are equal once they are decoded.
/// Kubernetes compares the written values, so that they conflict with another manager's.
enum WrittenValues {
    /// - Parameter written: The JSON of a built-in message.
    static func fields(of written: ValueMap, changing stored: Message) -> FieldSet {
        var changed = FieldSet()
        for entry in written.entries {
            guard let path = stored.type.path(to: entry.key) else { continue }  // apiVersion or kind
            let field = path.field
            compare(
                stored.value(path) ?? field.valueIfAbsent, entry.value, field.mergeSchema, field, field.step,
                isItem: false, &changed)
        }
        changed.sort()
        return changed
    }

    /// - Parameters:
    ///   - old: The stored value; nil if JSON does not have it.
    ///   - field: The schema of a built-in kind's value.
    ///   - isItem: Whether it is in the field's list or map.
    static func compare(
        _ old: Value?, _ written: Value, _ schema: MergeSchema, _ field: Field?, _ step: PathElement, isItem: Bool,
        _ changed: inout FieldSet
    ) {
        var children = FieldSet()
        switch (schema.resolved(old, written), written) {
        case (.whole, _), (.free, _):
            changed.append(step, isMember: old.map { !tree(of: $0, field, isItem).equals(json: written) } ?? true)
            return
        case (.message(let type), .map(let map)): children = fields(of: map, changing: old?.asMessage ?? Message(type))
        case (.map(let members), .map(let map)):
            let there = old?.asMap
            for entry in map.entries {
                compare(
                    there?[entry.key], entry.value, members.schema(of: entry.key), field, PathElement(field: entry.key),
                    isItem: true, &children)
            }
        case (.list(let keys, let element), .list(let list)):
            children = items(old?.asList ?? [], list, keys, element, field)
        case (.set, .list(let list)): children = items(old?.asList ?? [], list, [], .whole, field)
        default: break
        }
        children.sort()
        changed.append(step, isMember: old == nil, children)
    }

    private static func items(
        _ old: [Value], _ written: [Value], _ keys: [String], _ element: MergeSchema.Element, _ field: Field?
    ) -> FieldSet {
        var there: [PathElement: Value] = [:]
        for item in old { there[item.step(keys, element)] = item }
        var changed = FieldSet()
        for item in written {
            let step = item.step(keys, element)
            compare(there[step], item, element.schema, field, step, isItem: true, &changed)
        }
        return changed
    }

    /// The free form of a stored value.
    private static func tree(of value: Value, _ field: Field?, _ isItem: Bool) -> Value {
        guard let field else { return value }
        switch value {
        case .null, .bool, .int, .double, .string: return value
        case .bytes, .timestamp, .message, .list, .map: break
        }
        return Value(writing: { writer in
            if isItem {
                JSONWriter.writeElement(value, field, into: &writer)
            } else {
                JSONWriter.write(value, field, into: &writer)
            }
        })
    }
}

extension Value {
    /// Whether two free forms are equal: 1 is 1.0, but null is not an empty list.
    func equals(json other: Value) -> Bool {
        switch (self, other) {
        case (.int(let one), .double(let two)), (.double(let two), .int(let one)): Double(one) == two
        case (.list(let one), .list(let two)):
            one.count == two.count && zip(one, two).allSatisfy { $0.equals(json: $1) }
        case (.map(let one), .map(let two)):
            one.entries.count == two.entries.count
                && zip(one.entries, two.entries).allSatisfy { $0.key == $1.key && $0.value.equals(json: $1.value) }
        default: self == other
        }
    }
}
