import APIErrors
internal import Kubernetes
internal import RegularExpressions
internal import Wire

/// Checks that a schema is structural: every field has its own type, and `allOf` and similar members only add
/// conditions.
enum StructuralRules {
    private enum Level {
        case root, item, field
    }

    /// Returns the errors, sorted by text.
    static func check(_ schema: SchemaProps, at path: String) -> [FieldError] {
        var errors = ErrorCollector(ValidationContext(now: Timestamp(seconds: 0)))
        errors.at(path) { errors in
            check(schema, .root, &errors)
            checkConditionsAreCovered(schema, schema, errors.path(), errors.path(), &errors)
        }
        return errors.all.sorted { $0.description.precedes($1.description) }
    }

    // MARK: The structure

    private static func check(_ schema: SchemaProps, _ level: Level, _ errors: inout ErrorCollector) {
        if let items = schema.itemSchema {
            errors.at("items") { check(items, .item, &$0) }
        } else if schema.type == "array" {
            errors.required("items", "must be specified")
        }
        for (name, property) in schema.namedProperties { errors.at(property: name) { check(property, .field, &$0) } }
        if let others = schema.additionalProperties {
            if level == .root { errors.forbidden("additionalProperties", "must not be used at the root") }
            if let schema = others.schema { errors.at("additionalProperties") { check(schema, .field, &$0) } }
        }
        checkExtensions(schema, &errors)
        let skipsAnyOf = isIntOrString(schema.anyOf)
        let skipsFirstAllOf = schema.allOf.first.map { isIntOrString($0.anyOf) } ?? false
        checkConditions(schema, skipsAnyOf: skipsAnyOf, skipsFirstAllOf: skipsFirstAllOf, &errors)
        checkType(schema, level, &errors)
        checkMetadata(schema, level, &errors)
    }

    /// Whether this is `anyOf: [{type: integer}, {type: string}]`, which `x-kubernetes-int-or-string` allows.
    private static func isIntOrString(_ schemas: [SchemaProps]) -> Bool {
        schemas == [SchemaProps { $0.type = "integer" }, SchemaProps { $0.type = "string" }]
    }

    private static func checkExtensions(_ schema: SchemaProps, _ errors: inout ErrorCollector) {
        guard schema.xKubernetesIntOrString else { return }
        let words = "must be false if x-kubernetes-int-or-string is true"
        if schema.xKubernetesPreserveUnknownFields == true {
            errors.invalid("x-kubernetes-preserve-unknown-fields", true, words)
        }
        if schema.xKubernetesEmbeddedResource { errors.invalid("x-kubernetes-embedded-resource", true, words) }
    }

    private static func checkType(_ schema: SchemaProps, _ level: Level, _ errors: inout ErrorCollector) {
        let isEmbedded = schema.xKubernetesEmbeddedResource
        let preserves = schema.xKubernetesPreserveUnknownFields == true
        if isEmbedded, schema.type != "object" {
            let words = "must be object if x-kubernetes-embedded-resource is true"
            if schema.type.isEmpty {
                errors.required("type", words)
            } else {
                errors.invalid("type", schema.type, words)
            }
        } else if schema.type.isEmpty, !schema.xKubernetesIntOrString, !preserves {
            switch level {
            case .root: errors.required("type", "must not be empty at the root")
            case .item: errors.required("type", "must not be empty for specified array items")
            case .field: errors.required("type", "must not be empty for specified object fields")
            }
        }
        if isEmbedded, schema.additionalProperties != nil {
            errors.forbidden("additionalProperties", "must not be used if x-kubernetes-embedded-resource is set")
        }
        if level == .root, !schema.type.isEmpty, schema.type != "object" {
            errors.invalid("type", schema.type, "must be object at the root")
        }
        if isEmbedded, !preserves, !schema.hasProperties {
            errors.required(
                "properties",
                "must not be empty if x-kubernetes-embedded-resource is true without "
                    + "x-kubernetes-preserve-unknown-fields")
        }
    }

    private static func checkMetadata(_ schema: SchemaProps, _ level: Level, _ errors: inout ErrorCollector) {
        guard level == .root || schema.xKubernetesEmbeddedResource else { return }
        for name in ["kind", "apiVersion"] {
            guard let property = schema.property(name), property.type != "string" else { continue }
            errors.invalid("properties[\(name)].type", property.type, "must be string")
        }
        guard let metadata = schema.property("metadata") else { return }
        if metadata.type != "object" {
            errors.invalid("properties[metadata].type", metadata.type, "must be object")
        }
        guard level == .root else { return }
        let names = metadata.namedProperties.map(\.name)
        let fields = metadata.tree.contents.compactMap { SchemaProps.messageType.field($0.number)?.name }
        if !names.allSatisfy(["name", "generateName"].contains)
            || !fields.allSatisfy(["type", "default", "properties"].contains)
        {
            errors.forbidden(
                "properties[metadata]",
                "must not specify anything other than name and generateName, "
                    + "but metadata is implicitly specified")
        }
    }

    // MARK: Conditions

    private static func checkConditions(
        _ schema: SchemaProps, skipsAnyOf: Bool, skipsFirstAllOf: Bool, _ errors: inout ErrorCollector
    ) {
        if !skipsAnyOf {
            for (index, nested) in schema.anyOf.enumerated() {
                errors.at("anyOf[\(index)]") { checkNested(nested, &$0) }
            }
        }
        for (index, nested) in schema.allOf.enumerated() {
            errors.at("allOf[\(index)]") { checkNested(nested, skipsAnyOf: skipsFirstAllOf && index == 0, &$0) }
        }
        for (index, nested) in schema.oneOf.enumerated() { errors.at("oneOf[\(index)]") { checkNested(nested, &$0) } }
        if let nested = schema.not { errors.at("not") { checkNested(nested, &$0) } }
        guard !schema.pattern.isEmpty else { return }
        do { _ = try RegularExpression(schema.pattern) } catch {
            errors.invalid(
                "pattern", schema.pattern,
                "must be a valid regular expression, but isn't: \(error.description)")
        }
    }

    private static func checkNested(_ schema: SchemaProps, skipsAnyOf: Bool = false, _ errors: inout ErrorCollector) {
        checkConditions(schema, skipsAnyOf: skipsAnyOf, skipsFirstAllOf: false, &errors)
        if let items = schema.itemSchema { errors.at("items") { checkNested(items, &$0) } }
        for (name, property) in schema.namedProperties { errors.at(property: name) { checkNested(property, &$0) } }
        for (field, word) in forbiddenInConditions where schema.tree[field] != nil {
            errors.forbidden(field, "must be \(word) to be structural")
        }
        if let others = schema.additionalProperties, others.allows || others.schema != nil {
            errors.forbidden("additionalProperties", "must be undefined to be structural")
        }
        if schema.property("metadata") != nil {
            errors.forbidden("properties[metadata]", "must not be specified in a nested context")
        }
    }

    private static let forbiddenInConditions = [
        ("type", "empty"), ("default", "undefined"), ("title", "empty"), ("description", "empty"),
        ("nullable", "false"), ("x-kubernetes-preserve-unknown-fields", "false"),
        ("x-kubernetes-embedded-resource", "false"), ("x-kubernetes-int-or-string", "false"),
        ("x-kubernetes-list-map-keys", "empty"), ("x-kubernetes-list-type", "undefined"),
        ("x-kubernetes-map-type", "undefined"), ("x-kubernetes-validations", "empty"),
    ]

    // MARK: Completeness

    /// Checks that every field in a condition is also in the structure. Kubernetes does so only for conditions at the
    /// root.
    private static func checkConditionsAreCovered(
        _ conditions: SchemaProps, _ structure: SchemaProps, _ path: String, _ conditionPath: String,
        _ errors: inout ErrorCollector
    ) {
        if let not = conditions.not { checkIsCovered(not, structure, path, "\(conditionPath).not", &errors) }
        for (name, list) in [("allOf", conditions.allOf), ("anyOf", conditions.anyOf), ("oneOf", conditions.oneOf)] {
            for (index, nested) in list.enumerated() {
                guard Budget.spend(steps: 10 + conditionPath.utf8.count / 256) else { return }
                checkIsCovered(nested, structure, path, "\(conditionPath).\(name)[\(index)]", &errors)
            }
        }
    }

    private static func checkIsCovered(
        _ condition: SchemaProps, _ structure: SchemaProps?, _ path: String, _ conditionPath: String,
        _ errors: inout ErrorCollector
    ) {
        guard let structure else {
            return errors.add(FieldError(.required, field: path, detail: "because it is defined in \(conditionPath)"))
        }
        checkConditionsAreCovered(condition, structure, path, conditionPath, &errors)
        if let items = condition.itemSchema {
            checkIsCovered(items, structure.itemSchema, "\(path).items", "\(conditionPath).items", &errors)
        }
        for (name, property) in condition.namedProperties {
            let step = "properties[\(name)]"
            guard Budget.spend(steps: 10 + conditionPath.utf8.count / 128) else { return }
            checkIsCovered(property, structure.property(name), "\(path).\(step)", "\(conditionPath).\(step)", &errors)
        }
    }
}
