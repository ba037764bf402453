import Wire

/// A field that the schema of an object lacks, so that the server would drop it.
package struct UnknownField {
    package let path: String
    /// Nil if the object has no lines, or the field is not found in them.
    package let line: Int?
    package let suggestion: String?

    private static let prefix = "unknown field \""

    /// Reads a warning of a remote server, which sends only text. Returns nil for other warnings.
    package init?(warning: String, in manifest: Manifest, type: MessageType?) {
        guard warning.hasPrefix(Self.prefix), warning.hasSuffix("\"") else { return nil }
        self.init(path: String(warning.dropFirst(Self.prefix.count).dropLast()), in: manifest, type: type)
    }

    /// - Parameter type: The type of the object; nil if it is not known.
    package init(path: String, in manifest: Manifest, type: MessageType?) {
        self.path = path
        let location: FieldLocation? = manifest.outline.map { FieldLocation(path, in: $0) }
        line = location?.node.line
        guard let type, let location, location.rest.isEmpty else {
            suggestion = nil
            return
        }
        suggestion = Self.suggestion(for: location.keys, in: type)
    }

    private static func suggestion(for keys: [String?], in type: MessageType) -> String? {
        guard let name = keys.last ?? nil else { return nil }
        // The schema of each ancestor, the outermost first.
        var ancestors: [(name: String, shape: Shape)] = [(type.kind, .object(type))]
        for key in keys.dropLast() {
            guard let parent = ancestors.last else { return nil }
            guard let key else { continue }
            guard let shape = parent.shape.child(key) else { return nil }
            ancestors.append((key, shape))
        }
        guard let parent = ancestors.popLast() else { return nil }
        if let meant = Spelling.closest(to: name, in: parent.shape.names) { return "did you mean \"\(meant)\"?" }
        if let owner = ancestors.last(where: { $0.shape.names.contains(name) }) {
            return "it is a field of \"\(owner.name)\": check the indentation"
        }
        let owners: [String] = parent.shape.names.filter { parent.shape.child($0)?.names.contains(name) == true }
        guard let owner = owners.first(where: { $0 == "containers" }) ?? (owners.count == 1 ? owners.first : nil)
        else { return nil }
        return "it is a field of \"\(owner)\": check the indentation"
    }
}

/// The schema of a map, or of the elements of a list.
private enum Shape {
    case object(MessageType)
    /// A map with any keys.
    case map(MessageType)
    case custom(SchemaNode)

    var names: [String] {
        switch self {
        case .object(let type):
            let own: [String] = type.fields.flatMap { field in
                field.isInline ? field.type.map { Shape.object($0).names } ?? [] : [field.name]
            }
            return own + (type.structure.map { Shape.custom($0.root).names } ?? [])
        case .map: return []
        case .custom(let node): return node.properties.map(\.name)
        }
    }

    func child(_ name: String) -> Shape? {
        switch self {
        case .object(let type):
            if let structure = type.structure, name != "metadata" { return Shape.custom(structure.root).child(name) }
            for field in type.fields {
                guard let inner = field.type else { continue }
                if field.isInline, let found = Shape.object(inner).child(name) { return found }
                if !field.isInline, field.name == name { return field.isMap ? .map(inner) : .object(inner) }
            }
            return nil
        case .map(let type): return .object(type)
        case .custom(let node):
            guard var inner = node.field(name) else { return nil }
            while let items = inner.items { inner = items }
            return .custom(inner)
        }
    }
}
