import Wire

/// Converts message types to JSON schemas.
struct Definitions {
    let dialect: Dialect

    /// Returns the schema of a message.
    func definition(of type: MessageType) -> Value {
        if let structure = type.structure { return customDefinition(of: type, structure) }
        switch type.form {
        case .fields: return fields(of: type)
        case .quantity where dialect == .version3:
            return .object(["oneOf": .list([Self.string, .object(["type": .string("number")])])])
        case .quantity, .duration: return Self.string
        case .time, .microTime: return Self.scalar("string", "date-time")
        case .intOrString where dialect == .version3:
            let either = [Value.object(["type": .string("integer")]), Self.string]
            return .object(["format": .string("int-or-string"), "oneOf": .list(either)])
        case .intOrString: return Self.scalar("string", "int-or-string")
        case .items: return Self.array(of: Self.string)
        // A message named JSON accepts any JSON; other raw messages are objects.
        case .raw where type.kind != "JSON": return .object(["type": .string("object")])
        case .raw, .oneOrMany, .oneOrBool, .oneOrStrings: return .map(ValueMap())
        }
    }

    static let versionInfoName = "io.k8s.apimachinery.pkg.version.Info"

    /// The schema of the response of `/version`.
    var versionInfo: Value {
        let always = [
            "major", "minor", "gitVersion", "gitCommit", "gitTreeState", "buildDate", "goVersion", "compiler",
            "platform",
        ]
        let others = ["emulationMajor", "emulationMinor", "minCompatibilityMajor", "minCompatibilityMinor"]
        let properties = always.map { name in
            (
                key: name,
                value: Value.object(["type": .string("string"), "default": dialect == .version3 ? .string("") : nil])
            )
        }
        return .object([
            "type": .string("object"), "description": .string("The version of the server."),
            "properties": .map(ValueMap(properties + others.map { (key: $0, value: Self.string) })),
            "required": .strings(always),
        ])
    }

    private func fields(of type: MessageType) -> Value {
        var properties = ValueMap()
        var required: [String] = []
        if type.isKind {
            properties["apiVersion"] = Self.apiVersion
            properties["kind"] = Self.kindName
        }
        collect(type, &properties, &required)
        return .object([
            "description": type.summary.map { .string($0) },
            "type": .string("object"),
            "properties": properties.isEmpty ? nil : .map(properties),
            "required": required.isEmpty ? nil : .strings(required),
            "x-kubernetes-map-type": type.isAtomic ? .string("atomic") : nil,
            "x-kubernetes-group-version-kind": kinds(of: type),
            "x-kubernetes-unions": type.unions.isEmpty ? nil : .list(type.unions.map(Self.union)),
        ])
    }

    /// Fields of inlined messages are added to those of the enclosing message.
    private func collect(
        _ type: MessageType, _ properties: inout ValueMap, _ required: inout [String]
    ) {
        for field in type.fields {
            if field.isInline, let inner = field.type {
                collect(inner, &properties, &required)
            } else {
                properties[field.name] = property(field, type.summary(of: field))
                if field.isRequired { required.append(field.name) }
            }
        }
    }

    /// Options and events of meta.k8s.io are in every group and version.
    private func kinds(of type: MessageType) -> Value? {
        guard type == .meta("DeleteOptions") || type == .meta("WatchEvent") else {
            return type.isKind ? .list([Self.kind(type.clientGroup, type.version, type.kind)]) : nil
        }
        return .list(APIPart.groupVersions.map { Self.kind($0.group, $0.version, type.kind) })
    }

    static func kind(_ group: String, _ version: String, _ kind: String) -> Value {
        .object(["group": .string(group), "version": .string(version), "kind": .string(kind)])
    }

    private static func union(_ union: MessageType.Union) -> Value {
        .object([
            "discriminator": union.discriminator.map { .string($0) },
            "fields-to-discriminateBy": .map(ValueMap(union.members.map { (key: $0.field, value: .string($0.value)) })),
        ])
    }

    private func property(_ field: Field, _ summary: String?) -> Value {
        var schema = element(of: field)
        if field.isList {
            schema = Self.array(of: schema)
        } else if field.isMap {
            schema = .object(["type": .string("object"), "additionalProperties": schema])
        } else if dialect == .version3, case .map(let members) = schema, members["$ref"] != nil {
            // OpenAPI 3.0 ignores members beside a reference.
            schema = .object(["allOf": .list([schema])])
        }
        guard case .map(var members) = schema else { return schema }
        if let summary { members["description"] = .string(summary) }
        if dialect == .version3 { members["default"] = field.documentedDefault }
        addMergeRules(of: field, to: &members)
        return .map(members)
    }

    /// The schema of a field's value, or of the values in its list or map.
    private func element(of field: Field) -> Value {
        switch field.kind {
        case .string where !field.values.isEmpty:
            return .object(["type": .string("string"), "enum": .strings(field.values)])
        case .string: return Self.string
        case .bool: return .object(["type": .string("boolean")])
        case .int32: return Self.scalar("integer", "int32")
        case .int64: return Self.scalar("integer", "int64")
        case .double: return Self.scalar("number", "double")
        case .bytes: return Self.scalar("string", "byte")
        case .items: return Self.array(of: Self.string)
        case .content: return .object(["type": .string("object")])
        case .message, .quantity, .time, .microTime, .duration, .intOrString, .raw:
            guard let type = field.type else { return .object(["type": .string("object")]) }
            return dialect.reference(to: type)
        }
    }

    /// Adds how patches and server-side apply merge the field.
    private func addMergeRules(of field: Field, to members: inout ValueMap) {
        switch field.listType {
        case .unset: break
        case .atomic: members["x-kubernetes-list-type"] = .string("atomic")
        case .set: members["x-kubernetes-list-type"] = .string("set")
        case .map:
            members["x-kubernetes-list-type"] = .string("map")
            members["x-kubernetes-list-map-keys"] = .strings(field.listMapKeys)
        }
        if field.isAtomic { members["x-kubernetes-map-type"] = .string("atomic") }
        if field.isGranular { members["x-kubernetes-map-type"] = .string("granular") }
        if let key = field.mergeKey { members["x-kubernetes-patch-merge-key"] = .string(key) }
        let strategies = [
            field.patchMerges ? "merge" : nil, field.patchReplaces ? "replace" : nil,
            field.patchRetainsKeys ? "retainKeys" : nil,
        ].compactMap { $0 }
        guard !strategies.isEmpty else { return }
        members["x-kubernetes-patch-strategy"] = .string(strategies.joined(separator: ","))
    }

    static let string = Value.object(["type": .string("string")])

    private static func scalar(_ type: String, _ format: String) -> Value {
        .object(["type": .string(type), "format": .string(format)])
    }

    private static func array(of element: Value) -> Value {
        .object(["type": .string("array"), "items": element])
    }
}

extension Field {
    /// Its default in OpenAPI 3.0: the zero value of fields that Go always writes, unless it is null.
    fileprivate var documentedDefault: Value? {
        if let defaultValue { return defaultValue }
        guard presence == .always, !isList, !isMap else { return nil }
        return switch kind {
        case .string: .string("")
        case .bool: .bool(false)
        case .int32, .int64, .double: .int(0)
        case .message: .map(ValueMap())
        case .bytes, .quantity, .time, .microTime, .duration, .intOrString, .raw, .items, .content: nil
        }
    }
}
