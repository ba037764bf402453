import Wire

/// What the schema of a built-in or a custom kind says about comparing a value.
enum FieldShape {
    case unknown
    case quantity
    case message(MessageType)
    case list(Field)
    case map(Field)
    case custom(SchemaNode, isObject: Bool)

    private static let metadata: MessageType = Schema.messageType("kubernetes.meta.v1.ObjectMeta")

    init(ofObject type: MessageType?) {
        self = type?.structure.map { .custom($0.root, isObject: true) } ?? type.map { .message($0) } ?? .unknown
    }

    private init(ofElement field: Field) {
        self = field.kind == .quantity ? .quantity : field.type.map { .message($0) } ?? .unknown
    }

    private init(_ node: SchemaNode?) {
        self = node.map { .custom($0, isObject: $0.isEmbeddedResource) } ?? .unknown
    }

    func member(_ key: String) -> FieldShape {
        switch self {
        case .message(let type):
            guard let field = type.path(to: key)?.field else { return .unknown }
            return field.isList ? .list(field) : field.isMap ? .map(field) : FieldShape(ofElement: field)
        case .map(let field): return FieldShape(ofElement: field)
        case .custom(_, isObject: true) where key == "metadata": return .message(Self.metadata)
        case .custom(let node, _): return FieldShape(node.field(key))
        case .unknown, .quantity, .list: return .unknown
        }
    }

    var item: FieldShape {
        switch self {
        case .list(let field): FieldShape(ofElement: field)
        case .custom(let node, _): FieldShape(node.items)
        default: .unknown
        }
    }

    /// The fields that identify the items of a list.
    var mergeKeys: [String] {
        switch self {
        case .list(let field): field.listMapKeys.isEmpty ? field.mergeKey.map { [$0] } ?? [] : field.listMapKeys
        case .custom(let node, _): node.listMapKeys
        default: []
        }
    }

    /// Whether the schema of a custom kind has the field, and does not let it be null.
    var dropsNull: Bool { if case .custom(let node, _) = self { !node.isNullable } else { false } }

    var isSet: Bool {
        switch self {
        case .list(let field): field.listType == .set
        case .custom(let node, _): node.listType == .set
        default: false
        }
    }

    /// Whether two values are the same amount. A custom kind has its quantities as integers or strings.
    func areEqualQuantities(_ one: Value, _ other: Value) -> Bool {
        switch (self, one, other) {
        case (.quantity, _, _): break
        case (.custom(let node, _), .string, .string) where node.kind == .intOrString: break
        default: return false
        }
        guard let first = Self.quantity(one), let second = Self.quantity(other) else { return false }
        return first.compare(second) == 0
    }

    private static func quantity(_ value: Value) -> Quantity? {
        if case .string(let text) = value { try? Quantity(parsing: text) } else { try? Quantity(utf8: value.json) }
    }
}
