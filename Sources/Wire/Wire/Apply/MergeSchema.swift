/// How server-side apply merges a value: as a whole or in parts.
enum MergeSchema {
    /// Replaced as a whole: plain values, atomic lists, maps and objects.
    case whole
    /// An object that is a message.
    case message(MessageType)
    case map(Members)
    /// A list whose items are identified by some of their fields.
    case list(keys: [String], Element)
    /// A list of distinct plain values.
    case set
    /// JSON without a schema: maps are merged by key, all other values are replaced.
    case free

    /// The schema of a list's items or a map's values.
    enum Element {
        case whole, free
        case message(MessageType)
        /// A message that is replaced as a whole.
        case atomic(MessageType)
        /// A message in the form of JSON.
        case members(MessageType)
        case node(SchemaNode)

        var schema: MergeSchema {
            switch self {
            case .whole, .atomic: .whole
            case .free: .free
            case .message(let type): .message(type)
            case .members(let type): .map(.message(type))
            case .node(let node): MergeSchema(node)
            }
        }

        /// The default of a field that identifies items.
        func keyDefault(_ name: String) -> Value? {
            switch self {
            case .whole, .free: nil
            case .message(let type), .members(let type): type.path(to: name)?.field.keyDefault
            case .atomic(let type): type.path(to: name)?.field.empty
            case .node(let node): node.property(name)?.defaultValue
            }
        }
    }

    /// The schema of a map's members.
    enum Members {
        case all(Element)
        /// The fields of a custom kind's object.
        case fields(SchemaNode)
        /// The fields of a message in the form of JSON: the metadata of an embedded resource.
        case message(MessageType)

        private static let metadata = Schema.messageType("kubernetes.meta.v1.ObjectMeta")

        func schema(of name: String) -> MergeSchema {
            switch self {
            case .all(let element): element.schema
            case .fields(let node) where node.isEmbeddedResource && name == "metadata": .map(.message(Self.metadata))
            case .fields(let node): node.field(name).map(MergeSchema.init) ?? .free
            case .message(let type): type.field(name)?.mergeSchema.ofJSON ?? .free
            }
        }

        /// Whether a member is a field in the schema, not a key of a map.
        func names(_ name: String) -> Bool {
            switch self {
            case .all: false
            case .fields(let node):
                node.property(name) != nil
                    || node.isEmbeddedResource && ["apiVersion", "kind", "metadata"].contains(name)
            case .message(let type): type.field(name) != nil
            }
        }

        /// Whether a member of this name is allowed.
        func allows(_ name: String) -> Bool {
            switch self {
            case .all: true
            case .fields(let node):
                node.isWithinPreserved || node.allowsAdditionalProperties || !node.hasProperties || names(name)
            case .message: names(name)
            }
        }
    }

    /// The same schema for a value whose messages are maps.
    private var ofJSON: MergeSchema {
        switch self {
        case .message(let type): .map(.message(type))
        case .list(let keys, .message(let type)): .list(keys: keys, .members(type))
        default: self
        }
    }

    init(_ node: SchemaNode) {
        switch node.kind {
        case .object: self = node.isAtomicMap ? .whole : .map(.fields(node))
        case .any, .intOrString: self = .free
        case .array:
            let items = node.items.map(Element.node) ?? .free
            self =
                switch node.listType {
                case .map: .list(keys: node.listMapKeys, items)
                case .set: .set
                case .unset, .atomic: .whole
                }
        case .string, .integer, .number, .boolean: self = .whole
        }
    }

    /// Resolves ``free`` for two states of a value, of which one may be missing.
    @inline(__always)
    func resolved(_ old: Value?, _ new: Value?) -> MergeSchema {
        if case .free = self { Self.resolving(old, new) } else { self }
    }

    private static func resolving(_ old: Value?, _ new: Value?) -> MergeSchema {
        let areMaps = old?.asMap != nil || new?.asMap != nil
        let isOther = (old?.isNull == false && old?.asMap == nil) || (new?.isNull == false && new?.asMap == nil)
        return areMaps && !isOther ? .map(.all(.free)) : .whole
    }
}

extension Field {
    /// Whether it holds one value without parts.
    var isScalar: Bool { !isList && !isMap && kind != .message }

    /// How its value is merged.
    var mergeSchema: MergeSchema {
        if isAtomic { return .whole }
        if isMap { return .map(.all(element)) }
        guard isList else { return element.schema }
        return switch listType {
        case .map: .list(keys: listMapKeys, element)
        case .set: .set
        case .unset, .atomic: .whole
        }
    }

    private var element: MergeSchema.Element {
        guard kind == .message, let type, type.form == .fields else { return .whole }
        return isGranular || !type.isAtomic ? .message(type) : .atomic(type)
    }

    /// The default of this field, if it identifies the items of a list.
    var keyDefault: Value? {
        defaultValue ?? (isAlwaysWritten ? empty : nil)
    }
}

extension MessageType {
    /// The field with a JSON name, and the inlined messages that contain it, outermost first.
    package func path(to name: String) -> (via: [Field], field: Field)? {
        let names = jsonNames
        guard let index = name.withBytes({ names.find($0.cursor, 0..<$0.endIndex) }) else { return nil }
        let entry = names.entries[index]
        guard let outer = field(entry.via) else { return field(entry.number).map { ([], $0) } }
        return outer.type?.path(to: name).map { ($0.via.isEmpty ? [outer] : [outer] + $0.via, $0.field) }
    }
}

extension Message {
    /// The value of a field by its JSON name, also if it is in an inlined message.
    func value(_ path: (via: [Field], field: Field)) -> Value? {
        if path.via.isEmpty { return self[path.field.number] }
        var message = self
        for field in path.via {
            guard case .message(let inner)? = message[field.number] else { return nil }
            message = inner
        }
        return message[path.field.number]
    }

    /// Sets a field, also if it is in an inlined message.
    mutating func setValue(_ path: (via: [Field], field: Field), _ value: Value?) {
        setValue(path.via[...], path.field, value)
    }

    mutating func setValue(_ via: ArraySlice<Field>, _ field: Field, _ value: Value?) {
        guard let outer = via.first, let type = outer.type else {
            set(field, value)
            return
        }
        modify(outer.number) { slot in
            var inner = Message(type)
            if case .message(let there)? = slot { inner = there }
            slot = nil
            inner.setValue(via.dropFirst(), field, value)
            if !inner.isEmpty || outer.presence == .optional { slot = .message(inner) }
        }
    }
}

extension Value {
    /// The identity of an item in a list or set.
    func step(_ keys: [String], _ element: MergeSchema.Element) -> PathElement {
        guard !keys.isEmpty else { return PathElement(value: self) }
        // Most items have one key, a name.
        if keys.count == 1, case .string(let text)? = member(keys[0]), text.standsInJSON {
            return PathElement(key: keys[0], plain: text)
        }
        return PathElement(
            keys: keys.compactMap { name in
                (member(name) ?? element.keyDefault(name)).map { (name: name, value: $0) }
            })
    }

    /// Whether two items certainly have the same identity. Cheaper than comparing their steps.
    func hasSameKeys(as other: Value, _ keys: [String], _ element: MergeSchema.Element) -> Bool {
        guard !keys.isEmpty else { return isIdentical(to: other) }
        return keys.allSatisfy { name in
            guard let mine = member(name) ?? element.keyDefault(name),
                let others = other.member(name) ?? element.keyDefault(name)
            else { return false }
            return mine.isIdentical(to: others)
        }
    }

    func member(_ name: String) -> Value? {
        switch self {
        case .message(let message): message.type.path(to: name).flatMap(message.value)
        case .map(let map): map[name]
        default: nil
        }
    }
}
