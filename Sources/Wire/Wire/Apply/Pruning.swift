/// Removes the fields that a manager applied before but not now, unless another manager owns them.
enum Pruning {
    /// - Parameters:
    ///   - last: The fields that the manager applied before.
    ///   - owners: The fields of every manager now, including this one.
    static func prune(_ object: Message, _ last: FieldSet, keeping owners: [FieldSet]) -> Message {
        var pruned = object
        for node in last.nodes {
            guard let path = object.type.path(to: node.step.name), let value = pruned.value(path) else { continue }
            pruned.setValue(path, prune(value, node, owners, path.field.mergeSchema, isNamed: true))
        }
        if let structure = object.type.structure {
            pruned.content = prune(pruned.content, last, owners, .fields(structure.root))
        }
        return pruned
    }

    private static func prune(
        _ map: ValueMap, _ last: FieldSet, _ owners: [FieldSet], _ members: MergeSchema.Members
    ) -> ValueMap {
        ValueMap(
            map.entries.compactMap { entry in
                let name = entry.key
                guard let node = last[PathElement(field: name)] else { return (name, entry.value) }
                let (schema, isNamed) = (members.schema(of: name), members.names(name))
                guard !isNamed || hasFields(entry.value, schema) else { return (name, entry.value) }
                return prune(entry.value, node, owners, schema, isNamed: isNamed)
                    .flatMap { !isNamed || hasFields($0, schema) ? (name, $0) : nil }
            })
    }

    /// False for an empty set or keyed list, and for an object of only such lists. Kubernetes prunes by comparing the
    /// fields before and after, so it removes what is left without any, whoever owns it.
    private static func hasFields(_ value: Value, _ schema: MergeSchema) -> Bool {
        switch (schema, value) {
        case (.list, .list(let list)), (.set, .list(let list)): !list.isEmpty
        case (.map(let members), .map(let map)):
            map.isEmpty
                || map.entries.contains { !members.names($0.key) || hasFields($0.value, members.schema(of: $0.key)) }
        default: true
        }
    }

    /// Returns the pruned value, or nil if it is removed.
    ///
    /// - Parameter isNamed: Whether it is a field in the schema, which is kept while a manager owns something in it.
    ///   An item of a list or map is kept only while a manager owns the item itself.
    private static func prune(
        _ value: Value, _ last: FieldSet.Node, _ owners: [FieldSet], _ schema: MergeSchema, isNamed: Bool
    ) -> Value? {
        guard Budget.spend(steps: owners.count) else { return value }
        let kept = owners.compactMap { $0[last.step] }
        let isOwned = isNamed ? !kept.isEmpty : kept.contains(where: \.isMember)
        if isNamed || last.isMember, !isOwned { return nil }
        return prune(value, schema, last.children, kept.map(\.children))
    }

    private static func prune(
        _ value: Value, _ schema: MergeSchema, _ last: FieldSet, _ owners: [FieldSet]
    ) -> Value {
        guard !last.isEmpty else { return value }
        switch (schema.resolved(value, nil), value) {
        case (.message, .message(let message)): return .message(prune(message, last, keeping: owners))
        case (.map(let members), .map(let map)): return .map(prune(map, last, owners, members))
        case (.list(let keys, let element), .list(let list)): return prune(list, last, owners, keys, element)
        case (.set, .list(let list)): return prune(list, last, owners, [], .whole)
        default: return value
        }
    }

    private static func prune(
        _ list: [Value], _ last: FieldSet, _ owners: [FieldSet], _ keys: [String], _ element: MergeSchema.Element
    ) -> Value {
        .list(
            list.compactMap { item in
                guard let node = last[item.step(keys, element)] else { return item }
                return prune(item, node, owners, element.schema, isNamed: false)
            })
    }
}
