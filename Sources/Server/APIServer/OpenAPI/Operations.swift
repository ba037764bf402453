import Wire

/// Describes paths and their operations.
struct Operations {
    let dialect: Dialect
    /// The kinds of the lists of custom objects.
    let listKinds: [MessageType: String]
    /// The kinds of which a deletion returns the object.
    let returnedKinds: Set<MessageType>

    private static let readable = [
        "application/json", "application/yaml", "application/vnd.kubernetes.protobuf",
    ]
    private static let watchable = [
        "application/json;stream=watch", "application/vnd.kubernetes.protobuf;stream=watch",
    ]
    private static let patches = [
        "application/apply-patch+yaml", "application/json-patch+json",
        "application/merge-patch+json", "application/strategic-merge-patch+json",
    ]

    /// Returns the path item of a resource's path.
    func item(_ path: ResourcePath) -> Value {
        var members = ValueMap()
        let parameters = path.verbs.map { Parameter.of($0, path) }
        let shared = (parameters.first ?? []).filter { one in parameters.allSatisfy { $0.contains(one) } }
        let own = path.placeholders.map { Parameter.placeholder($0) } + (path.isConnection ? [] : [.pretty])
        members["parameters"] = .list((own + shared).values(dialect))
        for (verb, parameters) in zip(path.verbs, parameters) {
            members[verb.method] = operation(verb, path, parameters.filter { !shared.contains($0) })
        }
        return .map(members)
    }

    /// Returns the path item of a document about the API, such as a list of resources.
    func item(reading part: APIPart) -> Value {
        var members = ValueMap()
        let (name, tag) = part.operation
        members["operationId"] = .string("get" + name)
        members["tags"] = .strings([tag])
        let formats: [String]
        switch part.content {
        case .resources, .discovery: formats = Self.readable
        case .version: formats = ["application/json"]
        case .text(let format): formats = [format]
        }
        addResponses([("200", "OK")], of: part.definition, formats: formats, to: &members)
        if dialect == .version2, part.definition != nil { members["consumes"] = .strings(formats) }
        return .object(["get": .map(members)])
    }

    /// - Parameter parameters: Those that not all operations on the path have.
    private func operation(_ verb: APIVerb, _ path: ResourcePath, _ parameters: [Parameter]) -> Value {
        let kind = path.kind
        var members = ValueMap()
        members["operationId"] = .string(Self.name(verb, path))
        members["tags"] = .strings([Self.tag(path.type.group, path.type.version)])
        members["x-kubernetes-action"] = .string(path.isConnection ? "connect" : verb.action)
        members["x-kubernetes-group-version-kind"] =
            Definitions.kind(kind.group, kind.version, kind.kind)
        var parameters = parameters.values(dialect)
        if let (type, formats) = Self.body(verb, path) {
            addBody(type, formats, isRequired: !verb.isDeletion, to: &members, &parameters)
        } else if dialect == .version2 {
            members["consumes"] = .strings(["*/*"])
        }
        if !parameters.isEmpty { members["parameters"] = .list(parameters) }
        let formats = Self.formats(verb, path)
        addResponses(
            path.isConnection ? [("200", "OK")] : Self.codes(verb), of: response(verb, path),
            formats: path.type.isCustom ? formats.filter { !$0.contains("protobuf") } : formats, to: &members)
        return .map(members)
    }

    private static func formats(_ verb: APIVerb, _ path: ResourcePath) -> [String] {
        if path.isConnection { return ["*/*"] }
        if path.subresource?.name == "log" { return ["text/plain"] + readable }
        return [.list, .watch, .watchList].contains(verb) ? readable + watchable : readable
    }

    /// The type of the request body, and its media types.
    private static func body(_ verb: APIVerb, _ path: ResourcePath) -> (MessageType, [String])? {
        guard !path.isConnection else { return nil }
        switch verb {
        case .get, .list, .watch, .watchList, .head, .options: return nil
        case .create, .update: return path.objectType.map { ($0, ["*/*"]) }
        case .patch:
            return (.meta("Patch"), path.type.isCustom ? patches.filter { !$0.contains("strategic") } : patches)
        case .delete, .deleteCollection: return (.meta("DeleteOptions"), ["*/*"])
        }
    }

    /// The definition name of the response.
    private func response(_ verb: APIVerb, _ path: ResourcePath) -> String? {
        switch verb {
        case .list:
            listKinds[path.type].map(path.type.customDefinitionName) ?? path.type.listType?.definitionName
        case .delete where returnedKinds.contains(path.type) && path.subresource == nil: path.type.definitionName
        case .delete, .deleteCollection: path.isConnection ? nil : MessageType.meta("Status").definitionName
        case .watch, .watchList: MessageType.meta("WatchEvent").definitionName
        case .get, .create, .update, .patch, .head, .options: path.objectType?.definitionName
        }
    }

    private static func codes(_ verb: APIVerb) -> [(String, String)] {
        let ok = ("200", "OK"), created = ("201", "Created"), accepted = ("202", "Accepted")
        switch verb {
        case .get, .list, .deleteCollection, .watch, .watchList, .head, .options: return [ok]
        case .create: return [ok, created, accepted]
        case .update, .patch: return [ok, created]
        case .delete: return [ok, accepted]
        }
    }

    private func addBody(
        _ type: MessageType, _ formats: [String], isRequired: Bool, to members: inout ValueMap,
        _ parameters: inout [Value]
    ) {
        let schema = dialect.reference(to: type)
        switch dialect {
        case .version2:
            members["consumes"] = .strings(formats)
            parameters.insert(
                .object([
                    "name": .string("body"), "in": .string("body"), "schema": schema,
                    "required": isRequired ? .bool(true) : nil,
                ]), at: 0)
        case .version3:
            members["requestBody"] = .object([
                "content": content(schema, formats), "required": isRequired ? .bool(true) : nil,
            ])
        }
    }

    private func addResponses(
        _ codes: [(String, String)], of definition: String?, formats: [String],
        to members: inout ValueMap
    ) {
        let schema = definition.map { dialect.reference(named: $0) } ?? Definitions.string
        var answers = ValueMap()
        for (code, text) in codes {
            answers[code] =
                switch dialect {
                case .version2: .object(["description": .string(text), "schema": schema])
                case .version3:
                    .object(["description": .string(text), "content": content(schema, formats)])
                }
        }
        answers["401"] = .object(["description": .string("Unauthorized")])
        members["responses"] = .map(answers)
        guard dialect == .version2 else { return }
        members["produces"] = .strings(formats)
        members["schemes"] = .strings(["https"])
    }

    private func content(_ schema: Value, _ formats: [String]) -> Value {
        .map(ValueMap(formats.map { (key: $0, value: Value.object(["schema": schema])) }))
    }
}

// Names of operations.
extension Operations {
    /// `listCoreV1NamespacedPod`
    static func name(_ verb: APIVerb, _ path: ResourcePath) -> String {
        let type = path.type
        let group = groupTitle(type.group) + camelCase(type.version)
        let scope = path.isInNamespace ? "Namespaced" : ""
        let everywhere = path.reach == .allNamespaces ? "ForAllNamespaces" : ""
        let object =
            scope + type.kind + (verb == .watchList ? "List" : "") + camelCase(path.subresource?.name ?? "")
            + everywhere + (path.hasRest ? "WithPath" : "")
        if path.isConnection { return "connect\(group)\(camelCase(verb.method))\(object)" }
        return verb.word + group + (verb == .deleteCollection ? "Collection" : "") + object
    }

    /// `core_v1`, or `apps` for a group.
    static func tag(_ group: String, _ version: String? = nil) -> String {
        let title = groupTitle(group)
        return title.prefix(1).lowercased() + title.dropFirst() + (version.map { "_" + $0 } ?? "")
    }

    /// `RbacAuthorization` for `rbac.authorization.k8s.io`.
    static func groupTitle(_ group: String) -> String {
        let suffix = ".k8s.io"
        return camelCase(
            group.isEmpty ? "core" : group.hasSuffix(suffix) ? String(group.dropLast(suffix.count)) : group)
    }
}

extension APIVerb {
    var isDeletion: Bool { self == .delete || self == .deleteCollection }
}

/// Converts the words of `text` to camel case: `rbac.authorization` becomes `RbacAuthorization`.
func camelCase(_ text: String) -> String {
    text.split { !$0.isLetter && !$0.isNumber }
        .map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined()
}
