internal import Kubernetes
internal import Wire

/// Validates the paths in a definition: of subresources, columns and selectable fields.
enum DefinitionPaths {
    private static let columnTypes = ["boolean", "date", "integer", "number", "string"]
    private static let columnFormats = [
        "byte", "date", "date-time", "double", "float", "int32", "int64", "password",
    ]
    private static let selectableFieldsMax = 8

    // MARK: Subresources

    static func check(_ subresources: ApiextensionsV1.CustomResourceSubresources?, _ errors: inout ErrorCollector) {
        guard let scale = subresources?.scale else { return }
        check("scale.specReplicasPath", scale.specReplicasPath, under: [".spec"], &errors)
        check("scale.statusReplicasPath", scale.statusReplicasPath, under: [".status"], &errors)
        if let path = scale.labelSelectorPath, !path.isEmpty {
            check("scale.labelSelectorPath", path, under: [".spec", ".status"], &errors)
        }
    }

    private static func check(_ field: String, _ path: String, under roots: [String], _ errors: inout ErrorCollector) {
        if path.isEmpty { return errors.required(field) }
        if checkSimple(field, path, &errors), !roots.contains(where: { path.hasPrefix($0 + ".") }) {
            let places = (roots.count > 1 ? "either " : "") + roots.joined(separator: " or ")
            errors.invalid(field, path, "should be a json path under \(places)")
        }
    }

    private static func checkSimple(_ field: String, _ path: String, _ errors: inout ErrorCollector) -> Bool {
        if path.hasPrefix(".") { return true }
        errors.invalid(field, path, "must be a simple json path starting with .")
        return false
    }

    // MARK: Columns

    static func check(_ columns: [ApiextensionsV1.CustomResourceColumnDefinition], _ errors: inout ErrorCollector) {
        errors.each("additionalPrinterColumns", of: columns) { errors, column in
            if column.name.isEmpty { errors.required("name") }
            let types = "must be one of \(columnTypes.joined(separator: ","))"
            if column.type.isEmpty {
                errors.required("type", types)
            } else if !columnTypes.contains(column.type) {
                errors.invalid("type", column.type, types)
            }
            if !column.format.isEmpty, !columnFormats.contains(column.format) {
                errors.invalid("format", column.format, "must be one of \(columnFormats.joined(separator: ","))")
            }
            if column.jsonPath.isEmpty {
                errors.required("JSONPath")
            } else {
                _ = checkSimple("JSONPath", column.jsonPath, &errors)
            }
        }
    }

    // MARK: Selectable fields

    static func checkSelectable(
        _ fields: [ApiextensionsV1.SelectableField], _ schema: SchemaProps, isTooManyAllowed: Bool,
        _ errors: inout ErrorCollector
    ) {
        var seen: Set<String> = []
        for (index, field) in fields.enumerated() {
            errors.at(index) { check(selectable: field.jsonPath, schema, &seen, &$0) }
        }
        if seen.count > selectableFieldsMax, !isTooManyAllowed {
            errors.tooMany(count: seen.count, countMax: selectableFieldsMax)
        }
    }

    private static func check(
        selectable path: String, _ schema: SchemaProps, _ seen: inout Set<String>, _ errors: inout ErrorCollector
    ) {
        if path.isEmpty { return errors.required("jsonPath") }
        let found: FieldPathInSchema
        do { found = try FieldPathInSchema(path, schema, allowsBrackets: false) } catch {
            return errors.invalid("jsonPath", path, "is an invalid path: \(error.description)")
        }
        if found.root == "metadata" {
            errors.invalid("jsonPath", path, "must not point to fields in metadata")
        }
        if !["string", "boolean", "integer"].contains(found.schema.type) {
            errors.invalid(
                "jsonPath", path,
                "must point to a field of type string, boolean or integer. "
                    + "Enum string fields and strings with formats are allowed.")
        }
        if !seen.insert(found.text).inserted { errors.duplicate("jsonPath", path) }
    }
}

/// Resolves a path such as `.spec.ports['http']` in a schema.
struct FieldPathInSchema {
    struct Failure: Error {
        let description: String
    }

    /// The path in Kubernetes' format: `spec.ports[http]`.
    private(set) var text = ""
    /// The first name.
    private(set) var root = ""
    /// The schema at the path.
    private(set) var schema: SchemaProps

    init(_ path: String, _ schema: SchemaProps, allowsBrackets: Bool = true) throws(Failure) {
        self.schema = schema
        var tokens = Self.tokens(path)[...]
        while let token = tokens.popFirst() {
            switch token {
            case ".":
                guard let name = tokens.popFirst() else { throw Failure(description: "unexpected end of JSON path") }
                try enter(name)
            case "[":
                if !allowsBrackets { throw Failure(description: "array notation is not allowed") }
                guard let literal = tokens.popFirst() else {
                    throw Failure(description: "unexpected end of JSON path")
                }
                guard literal.utf8.count >= 2, literal.hasPrefix("'"), literal.hasSuffix("'") else {
                    throw Failure(description: "expected single quoted string but got \(literal)")
                }
                try enter(try Self.unescaped(literal.dropFirst().dropLast()))
                guard let close = tokens.popFirst() else {
                    throw Failure(description: "unexpected end of JSON path")
                }
                if close != "]" { throw Failure(description: "expected ] but got \(close)") }
            default: throw Failure(description: "expected [ or . but got: \(token)")
            }
        }
    }

    private mutating func enter(_ name: String) throws(Failure) {
        if schema.hasProperties {
            guard let next = schema.property(name) else {
                throw Failure(description: "does not refer to a valid field")
            }
            schema = next
            text += text.isEmpty ? name : "." + name
        } else if let next = schema.additionalProperties?.schema {
            schema = next
            text += "[\(name)]"
        } else {
            throw Failure(description: "does not refer to a valid field")
        }
        if root.isEmpty { root = name }
    }

    /// Returns the delimiters and the texts between them. A text in single quotes is one token.
    private static func tokens(_ path: String) -> [String] {
        var tokens: [String] = []
        var current = ""
        var isQuoted = false
        for character in path.runes {
            if isQuoted {
                current.append(character)
                if character == "'", !current.hasSuffix("\\'") {
                    tokens.append(current)
                    (current, isQuoted) = ("", false)
                }
            } else if ".[]".contains(character) {
                if !current.isEmpty { tokens.append(current) }
                tokens.append(String(character))
                current = ""
            } else {
                isQuoted = current.isEmpty && character == "'"
                current.append(character)
            }
        }
        if !current.isEmpty { tokens.append(current) }
        return tokens
    }

    private static func unescaped(_ text: Substring) throws(Failure) -> String {
        var result = ""
        var rest = text
        while let character = rest.popFirst() {
            guard character == "\\", let escape = rest.popFirst() else {
                result.append(character)
                continue
            }
            guard
                let meant = [
                    "a": "\u{07}", "b": "\u{08}", "f": "\u{0C}", "n": "\n", "r": "\r", "t": "\t",
                    "v": "\u{0B}", "'": "'", "\\": "\\",
                ][String(escape)]
            else { throw Failure(description: "invalid string literal: invalid escape char \\\(escape)") }
            result += meant
        }
        return result
    }
}
