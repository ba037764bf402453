import APIErrors
internal import Kubernetes
internal import Wire

/// Validates one schema of a definition.
struct DefinitionSchema {
    /// The restrictions of a schema that depend on its position.
    struct Surroundings {
        /// Why a default is forbidden; nil if it is allowed.
        var defaultsForbidden: String?
        var isInsideMetadata = false
        /// The list or map in which old and new values can't be correlated, so that rules have no oldSelf.
        var uncorrelatable: String?
        var isRoot = false
    }

    private static let allowedAtRoot = [
        "Description", "Type", "Format", "Title", "Maximum", "ExclusiveMaximum", "Minimum", "ExclusiveMinimum",
        "MaxLength", "MinLength", "Pattern", "MaxItems", "MinItems", "UniqueItems", "MultipleOf", "Required",
        "Items", "Properties", "ExternalDocs", "Example", "XPreserveUnknownFields", "XValidations",
    ]

    let options: DefinitionOptions

    init(_ options: DefinitionOptions) { self.options = options }

    /// - Parameters:
    ///   - hasStatus: Whether the status is a subresource.
    ///   - isUnchanged: Whether the stored definition has the same schema.
    func check(_ schema: SchemaProps, hasStatus: Bool, isUnchanged: Bool, _ errors: inout ErrorCollector) {
        if hasStatus { checkRoot(schema, &errors) }
        if schema.nullable { errors.forbidden("openAPIV3Schema.nullable", "nullable cannot be true at the root") }
        var notCompiled: String?
        var structure: StructuralSchema?
        do {
            let compiled = try StructuralSchema(schema.tree, prunesDefaults: false)
            let problems = StructuralRules.check(schema, at: errors.path("openAPIV3Schema"))
            for problem in problems { errors.add(problem) }
            if problems.isEmpty {
                let count = errors.all.count
                errors.at("openAPIV3Schema") { DefinitionDefaults.check(compiled, options, &$0) }
                if errors.all.count == count { structure = compiled }
            }
        } catch { notCompiled = error.description }
        let count = errors.all.count
        errors.at("openAPIV3Schema") { check(schema, Surroundings(isRoot: true), &$0) }
        if let notCompiled, errors.all.count == count { errors.invalid("openAPIV3Schema", "", notCompiled) }
        if let structure, structure.hasRules {
            let wrongFields = errors.all[count...].map(\.field)
            errors.at("openAPIV3Schema") {
                DefinitionExpressions.check(
                    schema, structure, isUnchanged: isUnchanged, wrongFields: wrongFields, &$0)
            }
        }
    }

    /// Refuses members beside `properties` that could affect the status.
    private func checkRoot(_ schema: SchemaProps, _ errors: inout ErrorCollector) {
        if !schema.type.isEmpty, schema.type != "object" {
            return errors.invalid(
                "openAPIV3Schema.type", schema.type,
                #"only "object" is allowed as the type at "#
                    + "the root of the schema if the status subresource is enabled")
        }
        let names = [
            "x-kubernetes-preserve-unknown-fields": "XPreserveUnknownFields",
            "x-kubernetes-validations": "XValidations",
        ]
        let isWrong = schema.tree.contents.contains { number, _ in
            guard let name = SchemaProps.messageType.field(number)?.name else { return false }
            return !Self.allowedAtRoot.contains(names[name] ?? name.prefix(1).uppercased() + name.dropFirst())
        }
        if isWrong {
            let allowed = Self.allowedAtRoot.joined(separator: " ")
            errors.invalid(
                "openAPIV3Schema", InternalValue(schema),
                "only [\(allowed)] "
                    + "fields are allowed at the root of the schema if the status subresource is enabled")
        }
    }

    // MARK: Each schema

    private func check(_ schema: SchemaProps, _ around: Surroundings, _ errors: inout ErrorCollector) {
        checkSupport(schema, around, &errors)
        if schema.uniqueItems {
            errors.forbidden(
                "uniqueItems",
                "uniqueItems cannot be set to true since the runtime complexity becomes quadratic")
        }
        checkFields(schema, around, &errors)
        var nested = around
        nested.isRoot = false
        if let not = schema.not { errors.at("not") { check(not, nested, &$0) } }
        for (name, schemas) in [("allOf", schema.allOf), ("oneOf", schema.oneOf), ("anyOf", schema.anyOf)] {
            errors.each(name, of: schemas) { check($1, nested, &$0) }
        }
        if let items = schema.itemSchema {
            if schema.xKubernetesListType != "map" {
                nested.uncorrelatable = nested.uncorrelatable ?? errors.path()
            }
            errors.at("items") { check(items, nested, &$0) }
        }
        if schema.xKubernetesPreserveUnknownFields == false {
            errors.invalid("x-kubernetes-preserve-unknown-fields", false, "must be true or undefined")
        }
        checkMapType(schema, &errors)
        checkListType(schema, &errors)
        if schema.xKubernetesListType == "map" { checkMapList(schema, &errors) }
        if options.requiresMapKeys { Self.checkKeys(schema, &errors) }
        errors.each("x-kubernetes-validations", of: schema.xKubernetesValidations) { errors, rule in
            DefinitionExpressions.checkForm(rule, schema, &errors)
        }
    }

    private func checkFields(_ schema: SchemaProps, _ around: Surroundings, _ errors: inout ErrorCollector) {
        var nested = around
        nested.isRoot = false
        if let others = schema.additionalProperties {
            if schema.hasProperties, !others.allows || others.schema != nil {
                errors.forbidden("additionalProperties", "additionalProperties and properties are mutual exclusive")
            }
            var inside = nested
            if around.isInsideMetadata {
                inside.defaultsForbidden = "inside additionalProperties applying to object metadata"
            }
            if let schema = others.schema { errors.at("additionalProperties") { check(schema, inside, &$0) } }
        }
        for (name, property) in schema.namedProperties {
            var inside = nested
            let isMetadata = ["metadata", "kind", "apiVersion"].contains(name)
            if isMetadata, around.isRoot || schema.xKubernetesEmbeddedResource {
                inside.isInsideMetadata = true
                if around.isRoot { inside.defaultsForbidden = "in top-level \(name)" }
            }
            errors.at(property: name) { check(property, inside, &$0) }
        }
    }

    /// Refuses features of JSON Schema that Kubernetes does not support.
    private func checkSupport(_ schema: SchemaProps, _ around: Surroundings, _ errors: inout ErrorCollector) {
        if options.requiresKnownTypes, !schema.type.isEmpty, !SchemaProps.types.contains(schema.type) {
            errors.notSupported("type", schema.type, SchemaProps.types)
        }
        if schema.default != nil, let reason = around.defaultsForbidden {
            errors.forbidden("default", "must not be set \(reason)")
        }
        if !schema.id.isEmpty { errors.forbidden("id", "id is not supported") }
        for name in ["additionalItems", "patternProperties", "definitions", "dependencies", "$ref"]
        where schema.tree[name] != nil {
            errors.forbidden(name, "\(name) is not supported")
        }
        if schema.type == "null" {
            errors.forbidden("type", "type cannot be set to null, use nullable as an alternative")
        }
        if schema.items?.jSONSchemas.isEmpty == false {
            errors.forbidden("items", "items must be a schema object and not an array")
        }
        if around.isInsideMetadata, schema.xKubernetesEmbeddedResource {
            errors.forbidden("x-kubernetes-embedded-resource", "must not be used inside of resource meta")
        }
    }

    // MARK: Lists and maps

    private func checkMapType(_ schema: SchemaProps, _ errors: inout ErrorCollector) {
        guard let type = schema.xKubernetesMapType else { return }
        if schema.type != "object" {
            wrongType(schema, "must be object if x-kubernetes-map-type is specified", &errors)
        }
        errors.oneOf(["atomic", "granular"], "x-kubernetes-map-type", type)
    }

    private func wrongType(_ schema: SchemaProps, _ words: String, _ errors: inout ErrorCollector) {
        if schema.type.isEmpty {
            errors.required("type", words)
        } else {
            errors.invalid("type", schema.type, words)
        }
    }

    private func checkListType(_ schema: SchemaProps, _ errors: inout ErrorCollector) {
        let type = schema.xKubernetesListType
        if type != nil, schema.type != "array" {
            wrongType(schema, "must be array if x-kubernetes-list-type is specified", &errors)
        } else if options.requiresAtomicSets, schema.isSetOfOthers, let items = schema.itemSchema {
            let field = items.type == "array" ? "list" : "map"
            errors.invalid(
                "items.x-kubernetes-\(field)-type", JSONValue(items.xKubernetesListType),
                "must be atomic as item of a list with x-kubernetes-list-type=set")
        }
        if let type { errors.oneOf(["atomic", "set", "map"], "x-kubernetes-list-type", type) }
        guard !schema.xKubernetesListMapKeys.isEmpty, type != "map" else { return }
        let words = "must be map if x-kubernetes-list-map-keys is non-empty"
        if let type {
            errors.invalid("x-kubernetes-list-type", type, words)
        } else {
            errors.required("x-kubernetes-list-type", words)
        }
    }

    private func checkMapList(_ schema: SchemaProps, _ errors: inout ErrorCollector) {
        let keys = schema.xKubernetesListMapKeys
        if keys.isEmpty {
            errors.required("x-kubernetes-list-map-keys", "must not be empty if x-kubernetes-list-type is map")
        }
        guard schema.items != nil else {
            return errors.required("items", "must have a schema if x-kubernetes-list-type is map")
        }
        guard let items = schema.itemSchema else {
            return errors.invalid(
                "items", JSONValue(schema.items),
                "must only have a single schema if x-kubernetes-list-type is map")
        }
        guard items.type == "object" else {
            return errors.invalid(
                "items.type", items.type,
                "must be object if parent array's x-kubernetes-list-type is map")
        }
        var seen: TextSet = []
        for key in keys {
            if let property = items.property(key) {
                if ["array", "object"].contains(property.type) {
                    errors.invalid(
                        "items.properties[\(key)].type", items.type,
                        "must be a scalar type if parent array's x-kubernetes-list-type is map")
                }
            } else {
                errors.invalid(
                    "x-kubernetes-list-map-keys", JSONValue(keys.value),
                    "entries must all be names of item properties")
            }
            if !seen.insert(key).inserted {
                errors.invalid(
                    "x-kubernetes-list-map-keys", JSONValue(keys.value),
                    "must not contain duplicate entries")
            }
        }
    }

    /// Checks that items of sets and maps are not nullable, and that keys of maps are neither nullable nor optional.
    static func checkKeys(_ schema: SchemaProps, _ errors: inout ErrorCollector) {
        guard let type = schema.xKubernetesListType, ["set", "map"].contains(type), let items = schema.itemSchema
        else { return }
        if items.nullable {
            errors.forbidden("items.nullable", "cannot be nullable when x-kubernetes-list-type is \(type)")
        }
        guard type == "map" else { return }
        let required = TextSet(items.required)
        for key in schema.xKubernetesListMapKeys where Budget.spend(steps: 10) {
            guard let property = items.property(key) else { continue }
            let field = "items.properties[\(key)]"
            if !required.contains(key), property.default == nil {
                errors.required(
                    "\(field).default",
                    "this property is in x-kubernetes-list-map-keys, "
                        + "so it must have a default or be a required property")
            }
            if property.nullable {
                errors.forbidden(
                    "\(field).nullable",
                    "this property is in x-kubernetes-list-map-keys, so it cannot be nullable")
            }
        }
    }
}
