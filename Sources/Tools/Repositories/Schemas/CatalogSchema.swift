import Manifests
import OfflineValidation
import Wire

/// Converts a JSON schema of a catalog to the structural schema of a definition.
///
/// Most of these schemas were generated from definitions. A part that a definition cannot express accepts any value.
package struct CatalogSchema {
    private let root: ValueMap
    private var nodesLeft = 200_000

    static let anyObject = Value.object(["type": .string("object"), preserves: .bool(true)])
    private static let preserves = "x-kubernetes-preserve-unknown-fields"
    private static let intOrString = "x-kubernetes-int-or-string"
    private static let depthMax = 40
    private static let constraints: Set = [
        "required", "enum", "pattern", "format", "minimum", "maximum", "multipleOf", "minLength", "maxLength",
        "minItems", "maxItems", "minProperties", "maxProperties",
    ]
    private static let junctors = ["allOf", "anyOf", "oneOf"]

    package static func structural(_ schema: ValueMap) -> Value {
        var conversion = CatalogSchema(root: schema)
        var result: ValueMap = conversion.convert(schema, references: [], depth: 0)
        result["type"] = .string("object")
        // The server has its own rules for metadata.
        if result[at: "properties", "metadata"] != nil {
            result[at: "properties", "metadata"] = .object(["type": .string("object")])
        }
        return .map(result)
    }

    private mutating func convert(_ schema: ValueMap, references: [String], depth: Int) -> ValueMap {
        nodesLeft -= 1
        let anything = ValueMap([(key: Self.preserves, value: Value.bool(true))])
        guard nodesLeft > 0, depth < Self.depthMax else { return anything }
        if let reference = schema["$ref"]?.asString {
            guard reference.hasPrefix("#/"), !references.contains(reference) else { return anything }
            let target: ValueMap = reference.split(separator: "/").dropFirst().reduce(root) { $0.map(String($1)) }
            return convert(target, references: references + [reference], depth: depth + 1)
        }
        var result: ValueMap = Self.scalarPart(of: schema)
        func converted(_ value: Value?) -> Value {
            .map(convert(value?.asMap ?? ValueMap(), references: references, depth: depth + 1))
        }
        if result.text("type") == "array" { result["items"] = converted(schema["items"]) }
        guard result.text("type") == "object" else { return result }
        // The generator mistakes a field with the name `properties` for the keyword, and adds `false` beside it.
        let properties: [ValueMap.Entry] = schema.map("properties").entries.filter { $0.value != .bool(false) }
        let others: Value? = schema["additionalProperties"]
        if !properties.isEmpty {
            result["properties"] = .map(ValueMap(properties.map { (key: $0.key, value: converted($0.value)) }))
        } else if others?.asMap != nil, depth > 0 {
            result["additionalProperties"] = converted(others)
            return result
        }
        // The generator closes every object that has properties, except the root.
        let isClosed: Bool = others == .bool(false) || others == nil && depth == 0 && !properties.isEmpty
        if !isClosed || schema["patternProperties"] != nil { result[Self.preserves] = .bool(true) }
        return result
    }

    /// Returns the type and the constraints, without the schemas of fields and elements.
    private static func scalarPart(of schema: ValueMap) -> ValueMap {
        var result: ValueMap = schema
        result.updateEach { key, _ in
            constraints.contains(key) || key == "default" || key == "nullable" || key.hasPrefix("x-kubernetes-")
        }
        for (flag, bound) in [("exclusiveMinimum", "minimum"), ("exclusiveMaximum", "maximum")] {
            guard let value = schema[flag], value != .bool(false) else { continue }
            result[flag] = .bool(true)
            if value != .bool(true) { result[bound] = value }
        }
        if let value = schema["const"] { result["enum"] = .list([value]) }
        var types = Set(schema["type"]?.asString.map { [$0] } ?? schema.texts("type"))
        if types.isEmpty, schema["properties"] != nil { types = ["object"] }
        if types.isEmpty { types = Set((schema.maps("oneOf") + schema.maps("anyOf")).map { $0.text("type") }) }
        if types.remove("null") != nil { result["nullable"] = .bool(true) }
        if types == ["integer", "string"] || schema[intOrString] == .bool(true) {
            result[intOrString] = .bool(true)
        } else if types.count == 1, let type = types.first, !type.isEmpty {
            result["type"] = .string(type)
        } else {
            result[preserves] = .bool(true)
        }
        for key in junctors + ["not"] { result[key] = schema[key].flatMap { condition($0, depth: 0) } }
        return result
    }

    /// Returns the operands of `oneOf` and the like; nil if they do more than constrain values.
    private static func condition(_ value: Value, depth: Int) -> Value? {
        guard depth < depthMax else { return nil }
        if let list = value.asList {
            let all: [Value] = list.compactMap { condition($0, depth: depth + 1) }
            return all.count == list.count ? .list(all) : nil
        }
        guard var result = value.asMap else { return nil }
        for entry in result.entries where !constraints.contains(entry.key) {
            switch entry.key {
            case "additionalProperties", "description": result[entry.key] = nil
            case "properties":
                for field in entry.value.asMap?.entries ?? [] {
                    guard let inner = condition(field.value, depth: depth + 1) else { return nil }
                    result[at: "properties", field.key] = inner
                }
            case "allOf", "anyOf", "oneOf", "not", "items":
                guard let inner = condition(entry.value, depth: depth + 1) else { return nil }
                result[entry.key] = inner
            default: return nil
            }
        }
        return .map(result)
    }
}
