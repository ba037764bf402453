extension StructuralSchema {
    /// Makes a client's object conform to the schema: removes unknown fields and disallowed nulls, and decodes the
    /// metadata of embedded resources.
    ///
    /// - Parameters:
    ///   - content: The members of the object except apiVersion, kind and metadata.
    ///   - reportsUnknown: Whether to collect the paths of removed fields, which costs time.
    ///   - keepsNulls: Whether to leave disallowed nulls for validation to find.
    /// - Returns: Paths such as `spec.items[0].x`, in Kubernetes' order.
    /// - Throws: if an embedded resource has malformed metadata, in Kubernetes' words.
    public func coerce(
        _ content: inout ValueMap, reportsUnknown: Bool = false, keepsNulls: Bool = false
    ) throws(SchemaError) -> [String] {
        var pruner = SchemaPruner(tables: tables, reportsUnknown: reportsUnknown, dropsNulls: !keepsNulls)
        pruner.prune(&content, tables.nodes[0], isRoot: true)
        if let failure = pruner.failure { throw failure }
        return pruner.unknown.sorted { $0.precedes($1) } + pruner.unknownMetadata.sorted { $0.precedes($1) }
    }
}

extension SchemaNode {
    /// Returns a value of this schema without its unknown fields. The metadata of embedded resources keeps its own.
    ///
    /// - Throws: if an embedded resource has malformed metadata.
    public func withoutUnknownFields(_ value: Value) throws(SchemaError) -> Value {
        var pruner = SchemaPruner(tables: schema.tables, reportsUnknown: false, dropsNulls: false, keepsMetadata: true)
        var value = value
        pruner.prune(&value, index)
        if let failure = pruner.failure { throw failure }
        return value
    }
}

extension SchemaTables {
    /// Makes the defaults what an object stores: without unknown fields, and `1` in place of `1.0`.
    mutating func pruneDefaults() throws(SchemaError) {
        for index in nodes.indices where nodes[index].flags.contains(.hasDefault) {
            for place in nodes[index].keywordRange {
                guard case .defaultValue(var value) = keywords[place] else { continue }
                var pruner = SchemaPruner(tables: self, reportsUnknown: false, dropsNulls: false)
                pruner.prune(&value, Int32(index))
                do { keywords[place] = .defaultValue(try Value(json: value.json)) } catch {
                    throw SchemaError(description: "OpenAPIV3Schema has a default that is not JSON: \(error)")
                }
            }
        }
    }
}

/// Removes unknown fields. The depth of recursion is at most that of the value.
private struct SchemaPruner {
    private enum Step {
        case key(String), index(Int)
    }

    let tables: SchemaTables
    let reportsUnknown: Bool
    /// Removes nulls that are not allowed and that no default replaces.
    let dropsNulls: Bool
    /// Checks the metadata of embedded resources without removing its unknown fields.
    let keepsMetadata: Bool
    private var steps: [Step] = []
    private(set) var unknown: [String] = []
    private(set) var unknownMetadata: [String] = []
    private(set) var failure: SchemaError?

    init(tables: SchemaTables, reportsUnknown: Bool, dropsNulls: Bool = true, keepsMetadata: Bool = false) {
        self.tables = tables
        self.reportsUnknown = reportsUnknown
        self.dropsNulls = dropsNulls
        self.keepsMetadata = keepsMetadata
    }

    /// - Parameters:
    ///   - index: The schema of the value; nil if there is none, which makes all fields unknown.
    ///   - keepsAll: The value is an item of a list whose schema preserves unknown fields.
    mutating func prune(_ value: inout Value, _ index: Int32?, keepsAll: Bool = false) {
        switch value {
        case .map(var map):
            value = .null  // so that the map is changed in place
            if let index {
                var node = tables.nodes[Int(index)]
                if keepsAll { node.flags.insert(.preservesUnknownFields) }
                prune(&map, node)
            } else {
                removeAll(&map)
            }
            value = .map(map)
        case .list(var list):
            value = .null
            let node = index.map { tables.nodes[Int($0)] }
            let items = node.flatMap { $0.items == 0 ? nil : $0.items }
            let keepsItems = keepsAll || node?.flags.contains(.preservesUnknownFields) ?? false
            for item in list.indices where items != nil || !keepsItems {
                enter(.index(item))
                prune(&list[item], items, keepsAll: keepsItems)
                leave()
            }
            value = .list(list)
        default: break
        }
    }

    mutating func prune(_ map: inout ValueMap, _ node: NodeRecord, isRoot: Bool = false) {
        let preserves = node.flags.contains(.preservesUnknownFields)
        let isEmbedded = node.flags.contains(.embeddedResource) && !isRoot
        map.updateEach { key, value in
            if isEmbedded, ["apiVersion", "kind", "metadata"].contains(key) {
                return readMeta(key, &value)
            }
            if let property = tables.property(key, of: node) {
                return prune(key, &value, property)
            }
            if node.flags.contains(.allowsAdditionalProperties) {
                return prune(key, &value, node.additionalProperties == 0 ? nil : node.additionalProperties)
            }
            // `additionalProperties: false` keeps a field like `true` does, but removes its content.
            if node.flags.contains(.forbidsAdditionalProperties) { return prune(key, &value, nil) }
            if !preserves { record(key) }
            return preserves
        }
    }

    /// Returns false if the field must be removed: it is null, must not be, and has no default.
    private mutating func prune(_ key: String, _ value: inout Value, _ index: Int32?) -> Bool {
        switch value {
        case .null:
            guard dropsNulls, let index else { return true }
            return !tables.nodes[Int(index)].flags.isDisjoint(with: [.nullable, .hasDefault])
        case .map, .list: break
        default: return true
        }
        enter(.key(key))
        defer { leave() }
        prune(&value, index)
        return true
    }

    private mutating func removeAll(_ map: inout ValueMap) {
        for entry in map.entries { record(entry.key) }
        map = ValueMap()
    }

    // MARK: Embedded resources

    private mutating func readMeta(_ key: String, _ value: inout Value) -> Bool {
        guard key == "metadata" else {
            if case .string = value { return true }
            fail(key, value, "must be a string")
            return true
        }
        if value == .null { return false }
        do {
            let result = try value.json.withRawSpan { (span) throws(JSONError) in
                try JSONReader.read(span, as: Self.metadataType)
            }
            for case .unknownField(let field) in result.issues where reportsUnknown {
                unknownMetadata.append(path("metadata") + "." + field)
            }
            if !keepsMetadata { value = .map(result.message.jsonMembers) }
        } catch { fail(key, value, "\(error)") }
        return true
    }

    private static let metadataType = Schema.messageType("kubernetes.meta.v1.ObjectMeta")

    private mutating func fail(_ key: String, _ value: Value, _ detail: String) {
        let json = String(decoding: value.json, as: UTF8.self)
        failure = failure ?? SchemaError(SchemaError.Malformed(path: path(key), json: json, reason: detail))
    }

    // MARK: Paths

    private mutating func enter(_ step: Step) { steps.append(step) }
    private mutating func leave() { steps.removeLast() }

    private mutating func record(_ key: String) {
        if reportsUnknown, unknown.count < InputLimits.issuesMax { unknown.append(path(key)) }
    }

    private func path(_ last: String) -> String {
        var path = ""
        guard Budget.spend() else { return path }
        defer { _ = Budget.spend(bytes: 8 * path.utf8.count) }
        for step in steps + [.key(last)] {
            switch step {
            case .index(let index): path += "[\(index)]"
            case .key(let key): path += path.isEmpty ? key : ".\(key)"
            }
        }
        return path
    }
}
