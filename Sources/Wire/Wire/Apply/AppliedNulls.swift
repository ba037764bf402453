/// Sets what a configuration has as null to null, once pruning has emptied it.
///
/// A merge keeps a stored map or list that is applied as null, because other managers may own its entries.
///
/// - Source: typed/remove.go of sigs.k8s.io/structured-merge-diff v6.3.3.
enum AppliedNulls {
    static func set(in object: Message, _ written: ValueMap) -> Message {
        var changed: Message = object
        for entry in written.entries where entry.value.hasNull {
            guard let path = object.type.path(to: entry.key), let value = object.value(path) else { continue }
            let new: Value = set(in: value, entry.value, path.field.mergeSchema)
            changed.setValue(path, new == .null ? nil : new)
        }
        if let structure = object.type.structure {
            changed.content = set(in: object.content, written, .fields(structure.root))
        }
        return changed
    }

    private static func set(in map: ValueMap, _ written: ValueMap, _ members: MergeSchema.Members) -> ValueMap {
        var changed: ValueMap = map
        changed.update(
            written.entries.filter(\.value.hasNull).compactMap { entry in
                let schema: MergeSchema = members.schema(of: entry.key)
                let new: Value? =
                    map[entry.key].map { set(in: $0, entry.value, schema) } ?? restored(entry.value, schema)
                return new.map { (entry.key, $0) }
            })
        return changed
    }

    /// Pruning removes an emptied list, and an object that has nothing else. Returns nil if nothing is null there.
    private static func restored(_ written: Value, _ schema: MergeSchema) -> Value? {
        switch (schema, written) {
        case (.list, .null), (.set, .null): return .null
        case (.map(let members), .map(let written)):
            let map: ValueMap = set(in: ValueMap(), written, members)
            return map.isEmpty ? nil : .map(map)
        default: return nil
        }
    }

    private static func set(in value: Value, _ written: Value, _ schema: MergeSchema) -> Value {
        switch (schema.resolved(value, nil), value, written) {
        case (.message, .message(let message), .null): return message.isEmpty ? .null : value
        case (.map, .map(let map), .null): return map.isEmpty ? .null : value
        case (.list, .list(let list), .null), (.set, .list(let list), .null): return list.isEmpty ? .null : value
        case (.message, .message(let message), .map(let written)): return .message(set(in: message, written))
        case (.map(let members), .map(let map), .map(let written)): return .map(set(in: map, written, members))
        case (.list(let keys, let element), .list(let list), .list(let written)):
            let items = Dictionary(written.filter(\.hasNull).map { ($0.step(keys, element), $0) }) { $1 }
            return .list(
                list.map { item in items[item.step(keys, element)].map { set(in: item, $0, element.schema) } ?? item })
        default: return value
        }
    }
}

extension Value {
    fileprivate var hasNull: Bool {
        switch self {
        case .null: true
        case .map(let map): map.entries.contains(where: \.value.hasNull)
        case .list(let list): list.contains(where: \.hasNull)
        default: false
        }
    }
}
