/// The fields of a JSONSchemaProps of apiextensions.k8s.io/v1, by their numbers in protobuf.
enum SchemaField: Int, CaseIterable {
    case id = 1, schema, ref, description, type, format, title, defaultValue
    case maximum, exclusiveMaximum, minimum, exclusiveMinimum, maxLength, minLength, pattern
    case maxItems, minItems, uniqueItems, multipleOf, enumeration, maxProperties, minProperties, required
    case items, allOf, oneOf, anyOf, not, properties, additionalProperties
    case patternProperties, dependencies, additionalItems, definitions, externalDocs, example, nullable
    case preserveUnknownFields, embeddedResource, intOrString, listMapKeys, listType, mapType, validations

    static let messageType = Schema.messageType("kubernetes.apiextensions.v1.JSONSchemaProps")

    /// The name in a definition: `x-kubernetes-list-type`.
    var jsonName: String { Self.messageType.field(rawValue)?.name ?? "" }
}

extension SchemaKeyword {
    /// Its position in the errors of kube-openapi's validation.
    var rank: Int {
        switch self {
        case .anyOf: 0
        case .oneOf: 1
        case .allOf: 2
        case .not: 3
        case .maxLength: 4
        case .minLength: 5
        case .pattern: 6
        case .format: 7
        case .multipleOf: 8
        case .minimum: 9
        case .maximum: 10
        case .minItems: 11
        case .maxItems: 12
        case .uniqueItems: 13
        case .enumeration: 14
        case .minProperties: 15
        case .maxProperties: 16
        case .required: 17
        case .rules: 18
        case .listMapKeys: 19
        case .defaultValue: 20
        }
    }
}
