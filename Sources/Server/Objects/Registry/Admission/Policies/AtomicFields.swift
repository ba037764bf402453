import Wire

/// Finds the lists, maps and objects in an applied configuration that would replace existing ones as a whole. A policy
/// must not change these, since it would remove what it does not mention.
struct AtomicFields {
    /// `.spec.selector`
    private(set) var paths: [String] = []

    /// - Parameter written: The JSON of an object of `type`.
    init(in written: ValueMap, of type: MessageType) {
        if let structure = type.structure {
            for entry in written.entries where !["apiVersion", "kind", "metadata"].contains(entry.key) {
                add(entry.value, structure.root.field(entry.key), ".\(entry.key)")
            }
            if case .map(let metadata)? = written["metadata"], let type = type.field("metadata")?.type {
                add(metadata, type, ".metadata")
            }
        } else {
            add(written, type, "")
        }
    }

    // MARK: Built-in kinds

    private mutating func add(_ map: ValueMap, _ type: MessageType, _ path: String) {
        for entry in map.entries {
            if let field = type.jsonField(entry.key) { add(entry.value, field, "\(path).\(entry.key)") }
        }
    }

    private mutating func add(_ value: Value, _ field: Field, _ path: String) {
        let hasParts = field.kind == .message && (field.isGranular || field.type?.isAtomic == false)
        let type = hasParts ? field.type : nil
        switch value {
        case .list(let items):
            guard field.isList, !field.isAtomic, field.listType == .map || field.listType == .set else {
                return paths.append(path)
            }
            for (index, item) in items.enumerated() {
                if case .map(let map) = item, let type { add(map, type, "\(path)[\(index)]") }
            }
        case .map(let map):
            if field.isAtomic || !field.isMap && type == nil { return paths.append(path) }
            if !field.isMap, let type { add(map, type, path) }
        default: break
        }
    }

    // MARK: Custom kinds

    private mutating func add(_ value: Value, _ node: SchemaNode?, _ path: String) {
        switch value {
        case .list(let items):
            guard let node, node.listType == .map || node.listType == .set else { return paths.append(path) }
            for (index, item) in items.enumerated() { add(item, node.items, "\(path)[\(index)]") }
        case .map(let map):
            if node?.isAtomicMap == true { return paths.append(path) }
            for entry in map.entries { add(entry.value, node?.field(entry.key), "\(path).\(entry.key)") }
        default: break
        }
    }
}

extension MessageType {
    /// The field with a name in JSON, also if it is in an inlined message.
    fileprivate func jsonField(_ name: String) -> Field? {
        if let field = field(name), !field.isInline { return field }
        return fields.lazy.filter(\.isInline).compactMap { $0.type?.jsonField(name) }.first
    }
}
