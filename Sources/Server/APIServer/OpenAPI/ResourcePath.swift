import Wire

/// A path of a resource and its operations.
struct ResourcePath {
    enum Reach {
        case collection, allNamespaces, object
    }

    let type: MessageType
    let resource: Resource
    let reach: Reach
    let subresource: Resource.Subresource?
    /// Below `/watch`, where older clients watch.
    var isWatch = false
    /// The rest of the path, which a proxy passes on.
    var hasRest = false

    /// Returns all paths of a resource, its collection first.
    static func all(of type: MessageType) -> [ResourcePath] {
        guard let resource = type.resource else { return [] }
        var paths = [Reach.collection, .object].map { ResourcePath(type, resource, $0) }
        if resource.isNamespaced { paths.append(ResourcePath(type, resource, .allNamespaces)) }
        if resource.verbs.contains("watch"), !type.isCustom { paths += paths.map(\.watched) }
        for subresource in resource.subresources {
            let path = ResourcePath(type, resource, .object, subresource)
            paths.append(path)
            if path.isProxy { paths.append(path.withRest) }
        }
        return paths.filter { !$0.verbs.isEmpty }
    }

    private var watched: ResourcePath {
        var path = self
        path.isWatch = true
        return path
    }

    private var withRest: ResourcePath {
        var path = self
        path.hasRest = true
        return path
    }

    private init(
        _ type: MessageType, _ resource: Resource, _ reach: Reach,
        _ subresource: Resource.Subresource? = nil
    ) {
        self.type = type
        self.resource = resource
        self.reach = reach
        self.subresource = subresource
    }

    var template: String {
        let base =
            (type.group.isEmpty ? "/api/\(type.version)" : "/apis/\(type.apiVersion)") + (isWatch ? "/watch" : "")
        switch reach {
        case .allNamespaces: return "\(base)/\(resource.name)"
        case .collection: return "\(base)\(scope)/\(resource.name)"
        case .object:
            let rest = (subresource.map { "/\($0.name)" } ?? "") + (hasRest ? "/{path}" : "")
            return "\(base)\(scope)/\(resource.name)/{name}\(rest)"
        }
    }

    private var scope: String { resource.isNamespaced ? "/namespaces/{namespace}" : "" }

    /// The names in braces in the template.
    var placeholders: [String] {
        let name = reach == .object ? ["name"] : []
        return name + (isInNamespace ? ["namespace"] : []) + (hasRest ? ["path"] : [])
    }

    var isInNamespace: Bool { resource.isNamespaced && reach != .allNamespaces }

    var verbs: [APIVerb] {
        if isWatch { return [reach == .object ? .watch : .watchList] }
        let possible: [APIVerb] =
            switch reach {
            case .allNamespaces: [.list]
            case .collection: [.list, .create, .deleteCollection]
            case .object where subresource != nil: [.get, .create, .update, .patch, .delete]
            case .object: [.get, .update, .patch, .delete]
            }
        let served = subresource?.verbs ?? resource.verbs
        return possible.filter { served.contains($0.rawValue) } + (isProxy ? [.head, .options] : [])
    }

    /// Whether the subresource is a connection, such as a proxy, and not an object.
    var isConnection: Bool { subresource.map { $0.kind.hasSuffix("Options") } ?? false }

    private var isProxy: Bool { subresource?.kind.hasSuffix("ProxyOptions") ?? false }

    /// The message whose fields are the parameters of a connection or log.
    var optionsType: MessageType? {
        if subresource?.name == "log" { return Schema.kind(type.apiVersion, "PodLogOptions") }
        return isConnection ? Schema.kind(type.apiVersion, kind.kind) : nil
    }

    /// Group, version and kind of the objects in requests and responses.
    var kind: (group: String, version: String, kind: String) {
        guard let subresource else { return (type.group, type.version, type.kind) }
        let group = subresource.group ?? type.group
        return (group, subresource.version ?? type.version, subresource.kind)
    }

    /// The type of the objects in requests and responses; nil if there is no object.
    var objectType: MessageType? {
        guard let subresource else { return type }
        guard !isConnection, subresource.name != "log" else { return nil }
        let (group, version, name) = kind
        if type.isCustom, subresource.group == nil { return type }
        return Schema.kind(group.isEmpty ? version : "\(group)/\(version)", name)
    }

    /// All messages that its operations reference.
    var references: [MessageType] {
        [
            objectType, type.listType, type.isCustom ? .meta("ListMeta") : nil, .meta("DeleteOptions"), .meta("Status"),
            .meta("Patch"),
        ].compactMap { $0 }
    }
}

/// An operation on a resource, by Kubernetes' name.
enum APIVerb: String {
    case get, list, create, update, patch, delete
    case deleteCollection = "deletecollection"
    case watch
    case watchList = "watchlist"
    /// To a proxy only.
    case head, options

    /// The HTTP method, which is also the member name in the path item.
    var method: String {
        switch self {
        case .get, .list, .watch, .watchList: "get"
        case .head, .options: rawValue
        case .create: "post"
        case .update: "put"
        case .patch: "patch"
        case .delete, .deleteCollection: "delete"
        }
    }

    /// `x-kubernetes-action`
    var action: String {
        switch self {
        case .list, .deleteCollection, .watch, .watchList: rawValue
        default: method
        }
    }

    /// The first word of operation names.
    var word: String {
        switch self {
        case .get: "read"
        case .update: "replace"
        case .deleteCollection: "delete"
        case .watchList: "watch"
        default: rawValue
        }
    }
}
