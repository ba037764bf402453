import Wire

/// The OpenAPI schemas of custom kinds.
extension Definitions {
    /// Members that are valid in both versions of OpenAPI.
    private static let plainMembers: Set<String> = [
        "description", "type", "format", "title", "required", "properties", "items", "additionalProperties",
        "default", "enum", "pattern", "maxLength", "minLength", "maxItems", "minItems", "uniqueItems",
        "maxProperties", "minProperties", "maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum", "multipleOf",
    ]

    /// Returns the schema of a custom kind: the one in its definition, with apiVersion, kind and metadata.
    func customDefinition(of type: MessageType, _ structure: StructuralSchema) -> Value {
        var members = ValueMap()
        // If any field is described, clients of version 2 reject fields that are not.
        if !structure.root.preservesUnknownFields || dialect == .version3 {
            // The schema was read from JSON, so it can be written as JSON.
            if case .map(let source)? = try? Value(json: structure.source) { members = schema(source) }
            members["properties"] = .map(addingMetadata(to: members["properties"]))
        }
        members["type"] = .string("object")
        members["x-kubernetes-group-version-kind"] = .list([Self.kind(type.group, type.version, type.kind)])
        let fields = structure.selectableFields
        if !fields.isEmpty, dialect == .version3 {
            members["x-kubernetes-selectable-fields"] = .list(fields.map { .object(["fieldPath": .string($0)]) })
        }
        return .map(members)
    }

    func customList(of type: MessageType, _ kind: String) -> Value {
        let items = Value.object([
            "type": .string("array"), "items": dialect.reference(to: type),
            "description": .string("The objects of the list."),
        ])
        return .object([
            "type": .string("object"), "description": .string("A list of \(type.kind) objects."),
            "required": .strings(["items"]),
            "properties": .object([
                "apiVersion": Self.apiVersion, "kind": Self.kindName, "items": items,
                "metadata": metadata(.meta("ListMeta"), "Where the list stands in history, and whether it goes on."),
            ]),
            "x-kubernetes-group-version-kind": .list([Self.kind(type.group, type.version, kind)]),
        ])
    }

    static let apiVersion = Value.object([
        "type": .string("string"),
        "description": .string("APIVersion defines the API group and the version that the object is written in."),
    ])
    static let kindName = Value.object([
        "type": .string("string"), "description": .string("Kind is the kind of the object."),
    ])

    private func metadata(_ type: MessageType, _ description: String) -> Value {
        let reference = dialect.reference(to: type)
        guard dialect == .version3, case .map(let members) = reference else { return reference }
        return .object(["allOf": .list([.map(members)]), "description": .string(description)])
    }

    private func addingMetadata(to properties: Value?) -> ValueMap {
        var all = ValueMap()
        if case .map(let map)? = properties { all = map }
        all["apiVersion"] = Self.apiVersion
        all["kind"] = Self.kindName
        all["metadata"] = metadata(
            .meta("ObjectMeta"), "Standard object's metadata: its name, its labels and what else every object has.")
        return all
    }

    /// Converts a schema and its nested schemas. The depth is limited by that of the definition.
    private func schema(_ source: ValueMap) -> ValueMap {
        var members = source
        let preserves = source["x-kubernetes-preserve-unknown-fields"] == .bool(true)
        if dialect == .version2 {
            // Version 2 has no alternatives such as `oneOf`, and kubectl before 1.27 refuses a document that has any.
            members.updateEach { name, _ in name.hasPrefix("x-kubernetes-") || Self.plainMembers.contains(name) }
            members["x-kubernetes-validations"] = nil
            if source["nullable"] == .bool(true) || preserves {
                for name in ["type", "items", "properties"] { members[name] = nil }
            }
            if members["type"] == .string("array"), members["items"] == nil { members["type"] = nil }
        } else if source["x-kubernetes-int-or-string"] == .bool(true), source["anyOf"] == nil {
            members["anyOf"] = .list(["integer", "string"].map { .object(["type": .string($0)]) })
        }
        if case .map(var properties)? = members["properties"] {
            properties.updateEach { _, value in
                value = nested(value)
                return true
            }
            members["properties"] = .map(properties)
        }
        for name in ["items", "additionalProperties"] {
            if let value = members[name] { members[name] = nested(value) }
        }
        if dialect == .version2, case .bool? = members["additionalProperties"] { members["additionalProperties"] = nil }
        if source["x-kubernetes-embedded-resource"] == .bool(true), !preserves || dialect == .version3 {
            members["properties"] = .map(addingMetadata(to: members["properties"]))
        }
        return members
    }

    private func nested(_ value: Value) -> Value {
        if case .map(let members) = value { .map(schema(members)) } else { value }
    }
}

extension MessageType {
    /// `com.example.v1.Widget` for a kind of the group `example.com`.
    var customDefinitionName: String { customDefinitionName(kind) }

    /// The name of another kind of the same version, such as the kind of its lists.
    func customDefinitionName(_ kind: String) -> String {
        (group.split(separator: ".").reversed().map(String.init) + [version, kind]).joined(separator: ".")
    }
}
