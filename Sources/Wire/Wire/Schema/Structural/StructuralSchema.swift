internal import Synchronization

/// The compiled schema of one version in a CustomResourceDefinition.
///
/// A flat array of nodes, one for each nested schema. ``root`` is the whole object; ``SchemaNode`` returns the nodes
/// below it. Descriptions, titles and examples are only in ``source``.
public final class StructuralSchema: Sendable {
    /// The schema as JSON, as in the definition. OpenAPI documents are created from it.
    public let source: [UInt8]
    let tables: SchemaTables
    let paths: ObjectPaths
    /// A value that a higher module derives from the schema, such as compiled rules.
    private let derived = Mutex<(any Sendable)?>(nil)

    init(source: [UInt8], _ tables: SchemaTables, _ paths: ObjectPaths = ObjectPaths()) {
        self.source = source
        self.tables = tables
        self.paths = paths
    }

    /// Whether the schema contains rules in CEL.
    public var hasRules: Bool { tables.hasRules }

    /// The schema of the whole object, `metadata` included.
    public var root: SchemaNode { SchemaNode(schema: self, index: 0) }

    /// The value that `make` returned on first use. There is one for each schema. Two concurrent first uses may both
    /// call `make`.
    public func derived<T: Sendable>(_ make: (StructuralSchema) -> T) -> T {
        if let known = derived.withLock({ $0 }) as? T { return known }
        let made = make(self)
        derived.withLock { $0 = made }
        return made
    }
}

/// One schema within a ``StructuralSchema``, for one place in an object.
public struct SchemaNode: Sendable {
    public enum Kind: UInt8, Sendable {
        /// The schema has no type, so that any value is valid.
        case any
        case object, array, string, integer, number, boolean
        /// `x-kubernetes-int-or-string`.
        case intOrString
    }

    public let schema: StructuralSchema
    let index: Int32

    private var record: NodeRecord { schema.tables.nodes[Int(index)] }

    public var kind: Kind { record.kind }
    /// `null` is a valid value, and is not removed.
    public var isNullable: Bool { record.flags.contains(.nullable) }
    /// `x-kubernetes-preserve-unknown-fields`: fields that no schema describes are kept.
    public var preservesUnknownFields: Bool { record.flags.contains(.preservesUnknownFields) }
    /// Whether it or a node above it preserves unknown fields.
    var isWithinPreserved: Bool { record.flags.contains(.withinPreserved) }
    /// `x-kubernetes-embedded-resource`: an object with apiVersion, kind and metadata of its own.
    public var isEmbeddedResource: Bool { record.flags.contains(.embeddedResource) }
    /// `x-kubernetes-list-type`; `.unset` is the same as `.atomic`.
    public var listType: ListType { record.listType }
    /// `x-kubernetes-map-type: atomic`: server-side apply replaces the whole object.
    public var isAtomicMap: Bool { record.flags.contains(.atomicMap) }

    /// Whether this node or one below it has CEL rules.
    package var hasRulesWithin: Bool { record.flags.contains(.hasRulesWithin) }
    /// Whether one of those rules mentions `oldSelf`.
    package var hasTransitionRulesWithin: Bool { record.flags.contains(.hasTransitionRulesWithin) }
    /// Whether this node or one below it is a list of type `set` or `map`.
    package var hasUniqueListsWithin: Bool { record.flags.contains(.hasUniqueListsWithin) }
    /// Whether this node or one below it is an embedded resource.
    package var hasResourcesWithin: Bool { record.flags.contains(.hasResourcesWithin) }

    /// `x-kubernetes-list-map-keys`: the fields that identify an item of a list of type `.map`.
    public var listMapKeys: [String] {
        for case .listMapKeys(let keys) in keywords { return keys }
        return []
    }

    /// The default value of the field.
    public var defaultValue: Value? {
        guard record.flags.contains(.hasDefault) else { return nil }
        for case .defaultValue(let value) in keywords { return value }
        return nil
    }

    /// The constraints on values, in the order in which Kubernetes reports them.
    public var keywords: ArraySlice<SchemaKeyword> {
        schema.tables.keywords[record.keywordRange]
    }

    /// The named fields, in the order of their names' bytes.
    public var properties: some RandomAccessCollection<(name: String, node: SchemaNode)> {
        schema.tables.properties[record.propertyRange].lazy
            .map { (name: $0.name, node: SchemaNode(schema: schema, index: $0.node)) }
    }

    public var hasProperties: Bool { record.propertyCount > 0 }

    /// The schema of a field that is named in `properties`. O(log n).
    public func property(_ name: String) -> SchemaNode? {
        schema.tables.property(name, of: record).map { SchemaNode(schema: schema, index: $0) }
    }

    /// The schema of fields that are not named: those of a map.
    public var additionalProperties: SchemaNode? { node(record.additionalProperties) }

    /// `additionalProperties: true` or a schema: other fields are allowed.
    public var allowsAdditionalProperties: Bool { record.flags.contains(.allowsAdditionalProperties) }

    /// `additionalProperties: false`.
    public var forbidsAdditionalProperties: Bool { record.flags.contains(.forbidsAdditionalProperties) }

    /// The schema of a list's items.
    public var items: SchemaNode? { node(record.items) }

    /// The schema of a field, named or not; nil if there is none.
    public func field(_ name: String) -> SchemaNode? { property(name) ?? additionalProperties }

    private func node(_ index: Int32) -> SchemaNode? {
        index == 0 ? nil : SchemaNode(schema: schema, index: index)
    }
}

extension SchemaNode: Hashable {
    public static func == (one: SchemaNode, other: SchemaNode) -> Bool {
        one.schema === other.schema && one.index == other.index
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(ObjectIdentifier(schema))
        hasher.combine(index)
    }
}

/// The nodes of a schema. Each refers to ranges in the other arrays.
struct SchemaTables: Sendable {
    struct Property: Sendable {
        let name: String
        let node: Int32
    }

    var nodes: [NodeRecord] = []
    /// Those of one node are adjacent, ordered by name.
    var properties: [Property] = []
    /// Those of one node are adjacent.
    var keywords: [SchemaKeyword] = []
    var hasRules = false

    /// The node of a named property.
    func property(_ name: String, of record: NodeRecord) -> Int32? {
        name.withBytes { name in
            var (low, high) = (Int(record.firstProperty), record.propertyRange.upperBound)
            while low < high {
                let middle = (low + high) / 2
                let order = properties[middle].name.withBytes { $0.compare(name) }
                if order == 0 { return properties[middle].node }
                if order < 0 { low = middle + 1 } else { high = middle }
            }
            return nil
        }
    }
}

/// The stored form of a node: 32 bytes.
struct NodeRecord: Sendable {
    struct Flags: OptionSet, Sendable {
        let rawValue: UInt16
        static let nullable = Flags(rawValue: 1)
        static let preservesUnknownFields = Flags(rawValue: 2)
        static let embeddedResource = Flags(rawValue: 4)
        static let atomicMap = Flags(rawValue: 8)
        static let allowsAdditionalProperties = Flags(rawValue: 16)
        static let hasDefault = Flags(rawValue: 32)
        /// The node or one below it has a default, so that defaulting must visit it.
        static let hasDefaultsWithin = Flags(rawValue: 64)
        static let forbidsAdditionalProperties = Flags(rawValue: 128)
        static let withinPreserved = Flags(rawValue: 256)
        static let hasRulesWithin = Flags(rawValue: 512)
        static let hasTransitionRulesWithin = Flags(rawValue: 1024)
        static let hasUniqueListsWithin = Flags(rawValue: 2048)
        static let hasResourcesWithin = Flags(rawValue: 4096)
        /// The flags that a node gets from the nodes below it.
        static let propagated: Flags = [
            .hasDefaultsWithin, .hasRulesWithin, .hasTransitionRulesWithin, .hasUniqueListsWithin, .hasResourcesWithin,
        ]
    }

    var kind = SchemaNode.Kind.any
    var listType = ListType.unset
    var flags: Flags = []
    /// Index of a node. 0 means none, as no node contains the root.
    var items: Int32 = 0
    var additionalProperties: Int32 = 0
    var firstProperty: Int32 = 0
    var propertyCount: Int32 = 0
    var firstKeyword: Int32 = 0
    var keywordCount: Int32 = 0

    var propertyRange: Range<Int> { Int(firstProperty)..<Int(firstProperty) + Int(propertyCount) }
    var keywordRange: Range<Int> { Int(firstKeyword)..<Int(firstKeyword) + Int(keywordCount) }
}
