public import Wire

/// The maximum size of values, from their schema or from the limit on requests.
public struct Shape: Sendable {
    /// Maximum size of a request in bytes.
    public static let requestBytesMax: UInt64 = 3 * 1024 * 1024

    private enum Source {
        /// - Parameter isResource: Whether this is a whole or an embedded object, which always has apiVersion, kind and
        ///   metadata.
        case schema(SchemaNode, isResource: Bool)
        /// The metadata of an object, of which expressions can read the names.
        case metadata
        /// A text without limits of its own.
        case text
        /// A value without a schema.
        ///
        /// - Parameter hasFields: Whether all fields have the shape of the items.
        indirect case known(countMax: UInt64, fields: [String: Shape], keys: Shape?, items: Shape?, hasFields: Bool)
    }

    private let source: Source

    private init(_ source: Source) { self.source = source }

    /// A value of limited size without a schema.
    init(
        countMax: UInt64 = 0, fields: [String: Shape] = [:], keys: Shape? = nil, items: Shape? = nil,
        hasFields: Bool = false
    ) {
        source = .known(countMax: countMax, fields: fields, keys: keys, items: items, hasFields: hasFields)
    }

    public init(_ node: SchemaNode, isResource: Bool = false) {
        source = .schema(node, isResource: isResource || node.isEmbeddedResource)
    }

    /// Maximum number of characters, items or entries.
    public var countMax: UInt64 {
        if case .known(let countMax, _, _, _, _) = source { return countMax }
        let textMax = Self.requestBytesMax - 2  // without quotation marks
        guard case .schema(let node, let isResource) = source else {
            return if case .text = source { textMax } else { 0 }
        }
        switch node.kind {
        case .intOrString: return node.maxLength.map { $0 * 4 } ?? textMax
        case .string:
            switch node.textFormat {
            case "byte": return node.maxLength ?? textMax
            case "duration", "date-time": return 32
            case "date": return 12
            default: break
            }
            if let maxLength = node.maxLength { return maxLength * 4 }  // bytes of a character
            for case .enumeration(let values) in node.keywords where !values.isEmpty {
                guard Budget.spend(steps: values.count / 4) else { break }
                return values.reduce(0) { most, value in
                    if case .string(let text) = value { return Swift.max(most, UInt64(text.utf8.count)) }
                    return most
                }
            }
            return textMax
        case .array:
            for case .maxItems(let count) in node.keywords { return UInt64(Swift.max(0, count)) }
            return textMax / ((items?.bytesMin ?? 1) + 1)
        case .object where !isResource && node.additionalProperties != nil:
            for case .maxProperties(let count) in node.keywords { return UInt64(Swift.max(0, count)) }
            return textMax / ((items?.bytesMin ?? 1) + 6)
        default: return 0
        }
    }

    /// Size in bytes of the shortest JSON form.
    public var bytesMin: UInt64 {
        guard case .schema(let node, _) = source else { return 2 }
        switch node.kind {
        case .any, .intOrString, .integer, .number: return 1
        case .boolean: return 4
        case .array: return 2
        case .string:
            switch node.textFormat {
            case "duration": return 3
            case "date": return 12
            case "date-time": return 21
            default: return 2
            }
        case .object:
            var sum: UInt64 = 2
            for case .required(let names) in node.keywords {
                guard Budget.spend(steps: 4 * names.count) else { break }
                for name in Set(names) where node.property(name)?.defaultValue == nil {
                    guard let property = property(name) else { continue }
                    sum += UInt64(name.utf8.count) + property.bytesMin + 4
                }
            }
            return sum
        }
    }

    /// The shape of a list's items or a map's values.
    var items: Shape? {
        if case .known(_, _, _, let items, _) = source { return items }
        guard case .schema(let node, _) = source else { return nil }
        return (node.kind == .array ? node.items : node.additionalProperties).map { Shape($0) }
    }

    /// The shape of a map's keys; nil if they count as empty.
    var keys: Shape? { if case .known(_, _, let keys, _, _) = source { keys } else { nil } }

    /// Whether Kubernetes looks for the parts of computed values in this shape, which describes a variable.
    var describesComputedValues: Bool { if case .known = source { false } else { true } }

    /// The shape of a field by its name in expressions.
    ///
    /// Kubernetes does not find the limits of a field that is named like a reserved word, unless the name is escaped.
    func field(_ name: String) -> Shape? {
        if case .known(_, let fields, _, let items, let hasFields) = source {
            return fields[name] ?? (hasFields ? items : nil)
        }
        let plain = FieldName.unescaped(name)
        return FieldName.escaped(plain) == name ? property(plain) : nil
    }

    private func property(_ name: String) -> Shape? {
        guard case .schema(let node, let isResource) = source else {
            if case .metadata = source, name == "name" || name == "generateName" { return Shape(.text) }
            return nil
        }
        if isResource, !node.describesNames {
            switch name {
            case "apiVersion", "kind": return Shape(.text)
            case "metadata": return Shape(.metadata)
            default: break
            }
        } else if node.additionalProperties != nil {
            return nil
        }
        guard let property = node.property(name), CELType(of: property) != nil else { return nil }
        return Shape(property)
    }
}

extension SchemaNode {
    fileprivate var maxLength: UInt64? {
        for case .maxLength(let count) in keywords { return UInt64(Swift.max(0, Swift.min(count, Int(Int32.max)))) }
        return nil
    }

    /// Whether the schema of a whole object has the type, and the names in the metadata. Otherwise Kubernetes replaces
    /// these parts of it for expressions.
    var describesNames: Bool {
        let metadata = property("metadata")
        return [
            property("apiVersion"), property("kind"), metadata?.property("name"), metadata?.property("generateName"),
        ]
        .allSatisfy { $0?.kind == .string }
    }
}
