/// Why a schema can't be compiled. Definitions that passed their validation have no such schema.
public struct SchemaError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Malformed type or metadata of an embedded resource.
    public struct Malformed: Hashable, Sendable {
        /// The path of the field in the value: `items[0].metadata`.
        public let path: String
        /// The field in JSON.
        public let json: String
        public let reason: String
    }

    public let description: String
    /// Nil if the schema itself is wrong.
    public let malformed: Malformed?

    init(description: String) { (self.description, malformed) = (description, nil) }

    init(_ malformed: Malformed) {
        description = "\(malformed.path): Invalid value: \(malformed.json): \(malformed.reason)"
        self.malformed = malformed
    }
}

/// Creates the nodes of a ``StructuralSchema``.
struct SchemaCompiler {
    /// The deepest nesting of schemas. Messages are not read any deeper than ``InputLimits/depthMax``.
    private static let depthMax = InputLimits.depthMax

    private var tables = SchemaTables()
    private var depth = 0

    private init() {}

    static func compile(_ schema: Message) throws(SchemaError) -> SchemaTables {
        var compiler = SchemaCompiler()
        _ = try compiler.node(schema)
        compiler.tables.nodes.shrink()
        compiler.tables.properties.shrink()
        compiler.tables.keywords.shrink()
        return compiler.tables
    }

    /// Adds a node, then all nodes below it.
    private mutating func node(_ schema: Message) throws(SchemaError) -> Int32 {
        guard depth < Self.depthMax else {
            throw SchemaError(description: "OpenAPIV3Schema is nested too deeply")
        }
        depth += 1
        defer { depth -= 1 }
        let index = tables.nodes.count
        tables.nodes.append(NodeRecord())
        var record = NodeRecord()
        var own = NodeKeywords()
        for (number, value) in schema.contents {
            guard let field = SchemaField(rawValue: number) else { continue }
            try read(field, value, &record, &own)
        }
        record.kind = record.kind(typeName: own.typeName, isIntOrString: own.isIntOrString)
        let list = own.inOrder
        record.firstKeyword = Int32(tables.keywords.count)
        record.keywordCount = Int32(list.count)
        tables.keywords += list
        let children =
            record.propertyRange.map { tables.properties[$0].node }
            + [record.items, record.additionalProperties]
        for child in children where child != 0 {
            record.flags.formUnion(tables.nodes[Int(child)].flags.intersection(.propagated))
        }
        record.setPropagatedFlags(rules: own.rules)
        tables.nodes[index] = record
        if record.flags.contains(.preservesUnknownFields) {
            for inner in index..<tables.nodes.count { tables.nodes[inner].flags.insert(.withinPreserved) }
        }
        return Int32(index)
    }

    private mutating func read(
        _ field: SchemaField, _ value: Value, _ record: inout NodeRecord, _ own: inout NodeKeywords
    ) throws(SchemaError) {
        switch field {
        case .id, .schema, .ref, .patternProperties, .dependencies, .additionalItems, .definitions:
            if !value.isZero {
                let name: String = if case .schema = field { "schema" } else { field.jsonName }
                throw SchemaError(description: "OpenAPIV3Schema '\(name)' is not supported")
            }
        case .properties: try addProperties(value, &record)
        case .items:
            guard case .message(let holder) = value, case .message(let schema)? = holder[1] else {
                throw SchemaError(description: "OpenAPIV3Schema 'items' must be a schema, but is an array")
            }
            record.items = try node(schema)
        case .additionalProperties: try addAdditionalProperties(value, &record)
        case .allOf: own.allOf = try nodes(of: value)
        case .anyOf: own.anyOf = try nodes(of: value)
        case .oneOf: own.oneOf = try nodes(of: value)
        case .not:
            if case .message(let schema) = value { own.not = SchemaNode.Index(value: try node(schema)) }
        case .validations:
            own.rules = SchemaRule.all(value)
            tables.hasRules = tables.hasRules || !own.rules.isEmpty
        case .nullable: record.set(.nullable, value)
        case .preserveUnknownFields: record.set(.preservesUnknownFields, value)
        case .embeddedResource: record.set(.embeddedResource, value)
        case .mapType: if value == .string("atomic") { record.flags.insert(.atomicMap) }
        case .listType: record.listType = ListType(name: value)
        case .defaultValue:
            let parsed = try Value(raw: value)
            if parsed == .null { return }  // same as no default
            own.defaultValue = parsed
            record.flags.insert(.hasDefault)
        default: try own.read(field, value)
        }
    }

    private mutating func addProperties(_ value: Value, _ record: inout NodeRecord) throws(SchemaError) {
        guard case .map(let map) = value else { return }
        var own: [SchemaTables.Property] = []
        own.reserveCapacity(map.count)
        for entry in map.entries {
            guard case .message(let schema) = entry.value else { continue }
            own.append(SchemaTables.Property(name: entry.key, node: try node(schema)))
        }
        record.firstProperty = Int32(tables.properties.count)
        record.propertyCount = Int32(own.count)
        tables.properties += own
    }

    private mutating func addAdditionalProperties(_ value: Value, _ record: inout NodeRecord)
        throws(SchemaError)
    {
        guard case .message(let holder) = value else { return }
        if case .message(let schema)? = holder[2] {
            record.additionalProperties = try node(schema)
            record.flags.insert(.allowsAdditionalProperties)
        } else {
            record.flags.insert(holder.get(1) ? .allowsAdditionalProperties : .forbidsAdditionalProperties)
        }
    }

    private mutating func nodes(of value: Value) throws(SchemaError) -> [SchemaNode.Index] {
        guard case .list(let list) = value else { return [] }
        var indices: [SchemaNode.Index] = []
        for case .message(let schema) in list { indices.append(SchemaNode.Index(value: try node(schema))) }
        return indices
    }
}

extension StructuralSchema {
    /// Compiles a JSONSchemaProps of apiextensions.k8s.io/v1.
    ///
    /// - Parameter prunesDefaults: Whether fields that the schema does not have are removed from defaults, as for
    ///   served objects.
    /// - Throws: if it contains what definitions must not have, such as `$ref`.
    /// - Complexity: O(*n*) in the size of the schema.
    public convenience init(_ schema: Message, prunesDefaults: Bool = true) throws(SchemaError) {
        guard schema.type === SchemaField.messageType else {
            throw SchemaError(description: "\(schema.type.name) is no schema")
        }
        var tables = try SchemaCompiler.compile(schema)
        if prunesDefaults { try tables.pruneDefaults() }
        self.init(source: Value.message(schema).json, tables)
    }

    /// Compiles a schema that is written in JSON.
    public convenience init(json: [UInt8]) throws(SchemaError) {
        let schema: Message
        do {
            schema = try json.withRawSpan { (span) throws(JSONError) in
                try JSONReader.read(span, as: SchemaField.messageType).message
            }
        } catch { throw SchemaError(description: "\(error)") }
        try self.init(schema)
    }
}

extension NodeRecord {
    fileprivate mutating func setPropagatedFlags(rules: [SchemaRule]) {
        if flags.contains(.hasDefault) { flags.insert(.hasDefaultsWithin) }
        if flags.contains(.embeddedResource) { flags.insert(.hasResourcesWithin) }
        if listType == .set || listType == .map { flags.insert(.hasUniqueListsWithin) }
        if !rules.isEmpty { flags.insert(.hasRulesWithin) }
        if rules.contains(where: { $0.rule.contains("oldSelf") }) { flags.insert(.hasTransitionRulesWithin) }
    }

    fileprivate mutating func set(_ flag: Flags, _ value: Value) {
        if value == .bool(true) { flags.insert(flag) }
    }

    fileprivate func kind(typeName: String, isIntOrString: Bool) -> SchemaNode.Kind {
        if isIntOrString { return .intOrString }
        return switch typeName {
        case "object": .object
        case "array": .array
        case "string": .string
        case "integer": .integer
        case "number": .number
        case "boolean": .boolean
        default: .any
        }
    }
}

extension ListType {
    fileprivate init(name: Value) {
        self =
            switch name {
            case .string("atomic"): .atomic
            case .string("set"): .set
            case .string("map"): .map
            default: .unset
            }
    }
}

extension SchemaRule {
    /// The messages `ValidationRule` of a list.
    fileprivate static func all(_ value: Value) -> [SchemaRule] {
        guard case .list(let list) = value else { return [] }
        return list.compactMap { element in
            guard case .message(let rule) = element else { return nil }
            return SchemaRule(
                rule: rule.get(1), message: rule.get(2), messageExpression: rule.get(3),
                reason: rule.optional(4), fieldPath: rule.get(5), optionalOldSelf: rule.optional(6))
        }
    }
}

extension Value {
    /// The JSON that a field of raw JSON holds, as a tree. Null has no bytes.
    fileprivate init(raw value: Value) throws(SchemaError) {
        guard case .bytes(let bytes) = value, !bytes.isEmpty else {
            self = .null
            return
        }
        do { self = try Value(json: bytes) } catch {
            throw SchemaError(description: "OpenAPIV3Schema has a value that is not JSON: \(error)")
        }
    }

    fileprivate static func all(raw value: Value) throws(SchemaError) -> [Value] {
        guard case .list(let list) = value else { return [] }
        var values: [Value] = []
        for element in list { values.append(try Value(raw: element)) }
        return values
    }
}

extension Array {
    /// Releases unused capacity.
    fileprivate mutating func shrink() { if capacity > count { self = Array(ContiguousArray(self[...])) } }
}

/// The keywords of one node, while it is read.
private struct NodeKeywords {
    var typeName = ""
    var isIntOrString = false
    var allOf: [SchemaNode.Index] = []
    var anyOf: [SchemaNode.Index] = []
    var oneOf: [SchemaNode.Index] = []
    var not: SchemaNode.Index?
    var rules: [SchemaRule] = []
    var defaultValue: Value?
    private var simple: [SchemaKeyword] = []
    private var maximum: Double?
    private var minimum: Double?
    private var excludesMaximum = false
    private var excludesMinimum = false

    /// Reads a keyword that contains no schema.
    mutating func read(_ field: SchemaField, _ value: Value) throws(SchemaError) {
        switch (field, value) {
        case (.type, .string(let name)): typeName = name
        case (.intOrString, _): isIntOrString = value == .bool(true)
        case (.format, .string(let name)): simple.append(.format(name))
        case (.pattern, .string(let text)): simple.append(.pattern(text))
        case (.maximum, _): maximum = Double(value)
        case (.minimum, _): minimum = Double(value)
        case (.exclusiveMaximum, _): excludesMaximum = value == .bool(true)
        case (.exclusiveMinimum, _): excludesMinimum = value == .bool(true)
        case (.multipleOf, _): if let number = Double(value) { simple.append(.multipleOf(number)) }
        case (.maxLength, .int(let count)): simple.append(.maxLength(Int(count)))
        case (.minLength, .int(let count)): simple.append(.minLength(Int(count)))
        case (.maxItems, .int(let count)): simple.append(.maxItems(Int(count)))
        case (.minItems, .int(let count)): simple.append(.minItems(Int(count)))
        case (.maxProperties, .int(let count)): simple.append(.maxProperties(Int(count)))
        case (.minProperties, .int(let count)): simple.append(.minProperties(Int(count)))
        case (.uniqueItems, .bool(true)): simple.append(.uniqueItems)
        case (.enumeration, _): simple.append(.enumeration(try Value.all(raw: value)))
        case (.required, _): simple.append(.required([String](value) ?? []))
        case (.listMapKeys, _): simple.append(.listMapKeys([String](value) ?? []))
        default: break  // descriptions and the like, which are only in the source
        }
    }

    /// All keywords, in the order in which Kubernetes reports their errors.
    var inOrder: [SchemaKeyword] {
        var all = simple
        if let maximum { all.append(.maximum(maximum, isExclusive: excludesMaximum)) }
        if let minimum { all.append(.minimum(minimum, isExclusive: excludesMinimum)) }
        if !anyOf.isEmpty { all.append(.anyOf(anyOf)) }
        if !oneOf.isEmpty { all.append(.oneOf(oneOf)) }
        if !allOf.isEmpty { all.append(.allOf(allOf)) }
        if let not { all.append(.not(not)) }
        if !rules.isEmpty { all.append(.rules(rules)) }
        if let defaultValue { all.append(.defaultValue(defaultValue)) }
        return all.count > 1 ? all.sorted { $0.rank < $1.rank } : all
    }
}
