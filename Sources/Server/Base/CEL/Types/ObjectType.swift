public import Wire

/// The type of objects whose fields are known.
public struct ObjectType: Hashable, Sendable {
    enum Source: Hashable, Sendable {
        /// - Parameter isResource: Whether this is a whole or an embedded object, which always has apiVersion, kind and
        ///   metadata.
        case schema(SchemaNode, isResource: Bool)
        /// An object's metadata. Expressions can only read the names.
        case metadata
        /// Fields without a schema, by their names in expressions.
        case fields([String: CELType], name: String)
        /// A part of an object that an expression creates, such as `Object.spec`. It can have any field.
        case part(name: String)
        /// A whole object with all its metadata, or a message in one.
        case message(MessageType)
    }

    let source: Source

    /// Kubernetes generates names for the types of schemas, which change each time.
    var name: String {
        switch source {
        case .fields(_, let name), .part(let name): name
        case .schema, .metadata, .message: "object"
        }
    }

    /// The type of a field by its name in expressions; nil if it does not exist, or if expressions cannot read it.
    func field(_ name: String) -> CELType? {
        let (node, isResource): (SchemaNode, Bool)
        switch source {
        case .schema(let schema, let isWhole): (node, isResource) = (schema, isWhole)
        case .metadata: return name == "name" || name == "generateName" ? .string : nil
        case .fields(let fields, _): return fields[name]
        case .part: return .dyn
        case .message(let type): return type.fieldType(FieldName.unescaped(name))
        }
        if isResource, !node.describesNames {
            switch name {
            case "apiVersion", "kind": return .string
            case "metadata": return .object(ObjectType(source: .metadata))
            default: break
            }
        }
        let plain = FieldName.unescaped(name)
        guard FieldName.escaped(plain) == name || FieldName.isReserved(name), let property = node.property(plain) else {
            return nil
        }
        return CELType(of: property)
    }
}

extension CELType {
    /// The type of the values of a schema; nil if expressions cannot read them. This applies to schemas that preserve
    /// unknown fields, because the types of such fields are unknown.
    ///
    /// - Parameter isResource: Whether the schema is that of a whole object.
    public init?(of node: SchemaNode, isResource: Bool = false) {
        let isResource = isResource || node.isEmbeddedResource
        switch node.kind {
        case .intOrString: self = .dyn
        case .any:
            guard isResource else { return nil }
            self = .object(ObjectType(source: .schema(node, isResource: true)))
        case .object:
            if !isResource, let values = node.additionalProperties {
                guard let type = CELType(of: values) else { return nil }
                self = .map(.string, type)
            } else {
                self = .object(ObjectType(source: .schema(node, isResource: isResource)))
            }
        case .array:
            guard let items = node.items, let type = CELType(of: items) else { return nil }
            self = .list(type)
        case .string:
            switch node.textFormat {
            case "byte": self = .bytes
            case "duration": self = .duration
            case "date", "date-time": self = .timestamp
            default: self = .string
            }
        case .boolean: self = .bool
        case .number: self = .double
        case .integer: self = .int
        }
    }
}

extension SchemaNode {
    /// The keyword `format`.
    var textFormat: String? {
        for case .format(let format) in keywords { return format }
        return nil
    }
}

/// Field names in expressions. Names that are not valid identifiers are escaped.
public enum FieldName {
    /// Words of the language. A field with such a name can be read with and without escapes.
    private static let reserved: Set<String> = [
        "true", "false", "null", "in", "as", "break", "const", "continue", "else", "for", "function", "if", "import",
        "let", "loop", "package", "namespace", "return", "var", "void", "while",
    ]
    private static let escapes = [("__", "__underscores__"), (".", "__dot__"), ("-", "__dash__"), ("/", "__slash__")]

    static func isReserved(_ name: String) -> Bool { reserved.contains(name) }

    /// `a-b` becomes `a__dash__b`; nil for a name that cannot be escaped.
    public static func escaped(_ name: String) -> String? {
        if reserved.contains(name) { return "__\(name)__" }
        var escaped = ""
        var rest = name[...]
        while let character = rest.first {
            if let (text, escape) = escapes.first(where: { rest.hasPrefix($0.0) }) {
                escaped += escape
                rest = rest.dropFirst(text.count)
                continue
            }
            guard character.isASCII, character.isLetter || character.isNumber || character == "_" else { return nil }
            escaped.append(character)
            rest.removeFirst()
        }
        guard let first = escaped.first, !first.isNumber else { return nil }
        return escaped
    }

    static func unescaped(_ name: String) -> String {
        guard name.utf8.contains(UInt8(ascii: "_")) else { return name }
        if name.hasPrefix("__"), name.hasSuffix("__"), name.count > 4 {
            let inside = String(name.dropFirst(2).dropLast(2))
            if reserved.contains(inside) { return inside }
        }
        var plain = ""
        var rest = name[...]
        while let character = rest.first {
            if let (text, escape) = escapes.first(where: { rest.hasPrefix($0.1) }) {
                plain += text
                rest = rest.dropFirst(escape.count)
            } else {
                plain.append(character)
                rest.removeFirst()
            }
        }
        return plain
    }
}
