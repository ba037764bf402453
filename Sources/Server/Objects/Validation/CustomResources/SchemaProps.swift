internal import Kubernetes
internal import Wire

/// Traversal of the schema in a definition.
extension ApiextensionsV1.JSONSchemaProps {
    /// The names of types, in Kubernetes' order.
    static let types = ["array", "boolean", "integer", "number", "object", "string"]

    private static let propertiesField = messageType.field("properties")?.number ?? 0

    private var propertyMap: ValueMap {
        tree[Self.propertiesField]?.asMap ?? ValueMap()
    }

    var hasProperties: Bool { !propertyMap.isEmpty }

    /// The properties, sorted by name.
    var namedProperties: [(name: String, schema: SchemaProps)] {
        propertyMap.entries.compactMap { entry in SchemaProps(entry.value).map { (entry.key, $0) } }
    }

    func property(_ name: String) -> SchemaProps? { propertyMap[name].flatMap { SchemaProps($0) } }

    /// The schema of a list's items, if all items have the same one.
    var itemSchema: SchemaProps? { items?.schema }

    /// The directly nested schemas.
    private var children: [SchemaProps] {
        var all = allOf + anyOf + oneOf + namedProperties.map(\.schema)
        if let items { all += [items.schema].compactMap { $0 } + items.jSONSchemas }
        all += [not, additionalProperties?.schema].compactMap { $0 }
        return all
    }

    /// Whether the predicate is true for the schema or a nested one. The depth of messages is limited.
    func contains(_ isSuch: (SchemaProps) -> Bool) -> Bool {
        isSuch(self) || children.contains { $0.contains(isSuch) }
    }

    /// Whether this is a list of type `set` whose items are merged by field, and so can't be compared as a whole.
    var isSetOfOthers: Bool {
        guard xKubernetesListType == "set", let items = itemSchema else { return false }
        return switch items.type {
        case "array": items.xKubernetesListType.map { $0 != "atomic" } ?? false
        case "object": items.xKubernetesMapType != "atomic"
        default: false
        }
    }
}

extension ErrorCollector {
    /// Runs `body` at the path of a property's schema.
    mutating func at(property name: String, _ body: (inout ErrorCollector) -> Void) {
        guard Budget.spend(steps: 20) else { return }
        at("properties") { errors in errors.at(key: name, body) }
    }
}
