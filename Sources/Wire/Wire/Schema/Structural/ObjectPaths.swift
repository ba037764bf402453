/// The properties of a version in a definition, except its schema.
extension StructuralSchema {
    /// The paths of the values in the subresource `scale`.
    public struct ScalePaths: Hashable, Sendable {
        /// `.spec.replicas`.
        public var specReplicas: String
        public var statusReplicas: String
        public var labelSelector: String?
    }

    /// A column of `kubectl get`.
    public struct Column: Hashable, Sendable {
        public var name: String
        /// `string`, `integer`, `number`, `boolean` or `date`.
        public var type: String
        public var format: String
        public var description: String
        /// 0 is always shown, the others with `-o wide`.
        public var priority: Int
        public var path: JSONPath
    }

    /// Reads all properties of one version in a definition.
    ///
    /// A version without a schema keeps every field.
    ///
    /// - Parameter version: A CustomResourceDefinitionVersion of apiextensions.k8s.io/v1.
    public convenience init(version: Message) throws(SchemaError) {
        var schema = Message(SchemaField.messageType)
        if case .message(let holder)? = version["schema"], case .message(let given)? = holder["openAPIV3Schema"] {
            schema = given
        } else {
            schema[SchemaField.type.rawValue] = .string("object")
            schema[SchemaField.preserveUnknownFields.rawValue] = .bool(true)
        }
        var tables = try SchemaCompiler.compile(schema)
        try tables.pruneDefaults()
        var paths = ObjectPaths()
        if case .message(let subresources)? = version["subresources"],
            case .message(let scale)? = subresources["scale"]
        {
            paths.scale = ScalePaths(
                specReplicas: scale.text("specReplicasPath"), statusReplicas: scale.text("statusReplicasPath"),
                labelSelector: String(scale["labelSelectorPath"] ?? .null))
        }
        paths.columns = Self.columns(of: version)
        paths.selectableFields = Self.selectableFields(of: version)
        self.init(source: Value.message(schema).json, tables, paths)
    }

    /// Omits columns whose path is invalid. Kubernetes shows name and age if there are none.
    private static func columns(of version: Message) -> [Column] {
        guard case .list(let list)? = version["additionalPrinterColumns"] else { return [] }
        return list.compactMap { element in
            guard case .message(let column) = element, let path = try? JSONPath(column.text("jsonPath"))
            else { return nil }
            return Column(
                name: column.text("name"), type: column.text("type"), format: column.text("format"),
                description: column.text("description"), priority: Int(column["priority"] ?? .null) ?? 0, path: path)
        }
    }

    private static func selectableFields(of version: Message) -> [JSONPath] {
        guard case .list(let list)? = version["selectableFields"] else { return [] }
        return list.compactMap { element in
            guard case .message(let field) = element else { return nil }
            return try? JSONPath(field.text("jsonPath"))
        }
    }

    public var scale: ScalePaths? { paths.scale }
    public var columns: [Column] { paths.columns }

    /// The paths that a field selector supports in addition to metadata, as `spec.size`.
    public var selectableFields: [String] { paths.selectableFields.map { String($0.text.drop { $0 == "." }) } }

    /// The text that a field selector compares. Empty if a selectable field is absent; nil for any other field.
    public func selectableText(of field: String, in content: ValueMap) -> String? {
        guard let path = paths.selectableFields.first(where: { $0.text.drop { $0 == "." } == field })
        else { return nil }
        guard let value = (try? path.values(in: .map(content)))?.first else { return "" }
        return switch value {
        case .string(let text): text
        case .null: ""
        default: String(decoding: value.json, as: UTF8.self)
        }
    }
}

/// See ``StructuralSchema/init(version:)``.
struct ObjectPaths: Sendable {
    var scale: StructuralSchema.ScalePaths?
    var columns: [StructuralSchema.Column] = []
    var selectableFields: [JSONPath] = []
}

extension JSONPath {
    /// The value at the path in a custom object, whose metadata is a separate message.
    public func values(in content: ValueMap, metadata: Message?, apiVersion: String = "", kind: String = "")
        throws(Failure) -> [Value]
    {
        let names = names
        switch names.first {
        case "apiVersion"?: return [.string(apiVersion)]
        case "kind"?: return [.string(kind)]
        case "metadata"?:
            guard names.count > 1, let metadata else { break }
            guard let value = metadata.type.field(names[1]).flatMap({ metadata[$0.number] }) else { return [] }
            return try values(in: value.fullyOpened, after: 2)
        default: break
        }
        return try values(in: .map(content))
    }
}

extension Message {
    fileprivate func text(_ name: String) -> String { String(self[name] ?? .null) ?? "" }
}
