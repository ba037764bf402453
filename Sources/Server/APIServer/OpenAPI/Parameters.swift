import Wire

/// A parameter of an operation, in its path or query.
struct Parameter: Hashable {
    enum Place: String {
        case path, query
    }

    let name: String
    let type: String
    let place: Place

    private init(_ name: String, _ type: String = "string", _ place: Place = .query) {
        self.name = name
        self.type = type
        self.place = place
    }

    static func placeholder(_ name: String) -> Parameter { Parameter(name, "string", .path) }

    static let pretty = Parameter("pretty")

    /// The common parameters of all writes.
    private static let writing = [
        Parameter("dryRun"), Parameter("fieldManager"), Parameter("fieldValidation"),
    ]
    private static let patching = writing + [Parameter("force", "boolean")]
    private static let deleting = [
        Parameter("dryRun"), Parameter("gracePeriodSeconds", "integer"),
        Parameter("ignoreStoreReadErrorWithClusterBreakingPotential", "boolean"),
        Parameter("orphanDependents", "boolean"), Parameter("propagationPolicy"),
    ]
    private static let selecting = [
        Parameter("continue"), Parameter("fieldSelector"), Parameter("labelSelector"),
        Parameter("limit", "integer"), Parameter("resourceVersion"),
        Parameter("resourceVersionMatch"), Parameter("sendInitialEvents", "boolean"),
        Parameter("shardSelector"), Parameter("timeoutSeconds", "integer"),
    ]
    private static let listing =
        [Parameter("allowWatchBookmarks", "boolean"), Parameter("watch", "boolean")] + selecting
    private static let deletingCollection = deleting + selecting

    /// Returns the query parameters of an operation.
    static func of(_ verb: APIVerb, _ path: ResourcePath) -> [Parameter] {
        if let options = path.optionsType { return fields(of: options) }
        return switch verb {
        case .get, .head, .options: []
        case .list, .watch, .watchList: listing
        case .create, .update: writing
        case .patch: patching
        case .delete: deleting
        case .deleteCollection: deletingCollection
        }
    }

    /// The fields of a message such as PodExecOptions, which are sent in the query.
    private static func fields(of type: MessageType) -> [Parameter] {
        type.fields.compactMap { field in
            switch field.kind {
            case .string: Parameter(field.name)
            case .bool: Parameter(field.name, "boolean")
            case .int32, .int64: Parameter(field.name, "integer")
            default: nil
            }
        }
    }

    func value(_ dialect: Dialect) -> Value {
        let isRequired: Value? = place == .path ? .bool(true) : nil
        let common: KeyValuePairs<String, Value?> =
            switch dialect {
            case .version2: ["type": .string(type), "uniqueItems": .bool(true)]
            case .version3:
                ["schema": .object(["type": .string(type), "uniqueItems": .bool(true)])]
            }
        guard case .map(var members) = Value.object(common) else { return .null }
        members["name"] = .string(name)
        members["in"] = .string(place.rawValue)
        members["required"] = isRequired
        return .map(members)
    }
}

extension [Parameter] {
    /// As Kubernetes orders them.
    func values(_ dialect: Dialect) -> [Value] {
        sorted { ($0.name, $0.place.rawValue) < ($1.name, $1.place.rawValue) }.map { $0.value(dialect) }
    }
}
