import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about formats in the schemas of custom resources that are not checked.
enum FormatWarnings {
    static func definition(
        _ new: ApiextensionsV1.CustomResourceDefinition,
        old: ApiextensionsV1.CustomResourceDefinition?
    ) -> [Diagnostic] {
        guard new.spec != old?.spec else { return [] }
        let known = Set(old.map(unrecognized) ?? [])
        return unrecognized(in: new).filter { !known.contains($0) }
            .map { format in
                var warning = Diagnostic(
                    .ignored, field: "spec.versions", text: "unrecognized format \(format.goQuoted)")
                warning.hints.path = "spec.versions.format"
                warning.hints.value = format
                return warning
            }
    }

    private static func unrecognized(in definition: ApiextensionsV1.CustomResourceDefinition)
        -> [String]
    {
        definition.spec.versions.flatMap { version -> [String] in
            guard let schema = version.schema?.openAPIV3Schema else { return [] }
            return formats(in: .message(schema.tree))
        }
    }

    /// Returns the formats in a schema and its nested schemas. The depth of messages is limited.
    private static func formats(in value: Value) -> [String] {
        switch value {
        case .list(let list): return list.flatMap(formats)
        case .map(let map): return map.entries.flatMap { formats(in: $0.value) }
        case .message(let message):
            var found: [String] = []
            if let schema = ApiextensionsV1.JSONSchemaProps(message),
                !isRecognized(schema.format, schema.type)
            {
                found.append(schema.format)
            }
            for field in message.type.fields {
                if let value = message[field.number] { found += formats(in: value) }
            }
            return found
        default: return []
        }
    }

    private static func isRecognized(_ format: String, _ type: String) -> Bool {
        if format.isEmpty { return true }
        return switch type {
        case "", "string": ofTexts.contains(format.filter { $0 != "-" })
        case "integer": ["int32", "int64"].contains(format)
        case "number": ["float", "double"].contains(format)
        default: false
        }
    }

    /// The names without hyphens.
    private static let ofTexts: Set<String> = [
        "bsonobjectid", "uri", "email", "hostname", "ipv4", "ipv6", "cidr", "mac", "uuid", "uuid3",
        "uuid4", "uuid5", "isbn", "isbn10", "isbn13", "creditcard", "ssn", "hexcolor", "rgbcolor",
        "byte", "password", "date", "duration", "datetime", "k8sshortname", "k8slongname",
    ]
}
