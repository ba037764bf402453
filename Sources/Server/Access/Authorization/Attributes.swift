public import APIErrors
public import Authentication
public import Wire

/// The attributes of a request that authorization evaluates: user, verb, and resource or path.
public struct Attributes: Hashable, Sendable {
    public var user: UserInfo
    /// `get`, `list`, ...; for paths the HTTP method in lower case.
    public var verb: String
    /// Whether the request is for a resource; otherwise it is for ``path``.
    public var isResourceRequest: Bool
    public var apiGroup: String
    public var apiVersion: String
    public var resource: String
    public var subresource: String
    /// Empty for cluster-scoped resources and requests over all namespaces.
    public var namespace: String
    public var name: String
    /// The requirements of a list's or watch's field selector.
    public var fieldRequirements: [FieldSelector.Requirement] = []
    /// Those of a list or watch, not parsed yet. Webhooks get them.
    public var fieldSelector = ""
    public var labelSelector = ""
    public var path: String

    /// A request for a resource.
    public init(
        user: UserInfo, verb: String, apiGroup: String = "", apiVersion: String = "v1",
        resource: String, subresource: String = "", namespace: String = "",
        name: String = ""
    ) {
        self.user = user
        self.verb = verb
        isResourceRequest = true
        self.apiGroup = apiGroup
        self.apiVersion = apiVersion
        self.resource = resource
        self.subresource = subresource
        self.namespace = namespace
        self.name = name
        path = ""
    }

    /// A request for a non-resource path, such as `/version`.
    public init(user: UserInfo, verb: String, path: String) {
        self.init(user: user, verb: verb, apiVersion: "", resource: "")
        isResourceRequest = false
        self.path = path
    }

    /// A request to impersonate a user.
    public init(_ check: Impersonation.Check, by user: UserInfo) {
        self.init(
            user: user, verb: check.verb, apiGroup: check.apiGroup,
            resource: check.resource, subresource: check.subresource,
            namespace: check.namespace, name: check.name)
    }

    /// 403 with Kubernetes' message.
    public func forbidden(reason: String = "") -> APIError {
        let message = refusal.escapingHTML + (reason.isEmpty ? "" : ": \(reason)")
        return .forbidden(
            GroupResource(group: apiGroup, resource: resource), name, because: message)
    }

    private var refusal: String {
        guard isResourceRequest else {
            return "User \(user.name.quoted) cannot \(verb) path \(path.quoted)"
        }
        let full = subresource.isEmpty ? resource : "\(resource)/\(subresource)"
        let scope =
            namespace.isEmpty
            ? "at the cluster scope" : "in the namespace \(namespace.quoted)"
        return "User \(user.name.quoted) cannot \(verb) resource \(full.quoted) "
            + "in API group \(apiGroup.quoted) \(scope)"
    }
}

extension String {
    /// The text with HTML characters escaped.
    fileprivate var escapingHTML: String {
        guard utf8.contains(where: { "&<>".utf8.contains($0) }) else { return self }
        return reduce(into: "") { text, character in
            switch character {
            case "&": text += "&amp;"
            case "<": text += "&lt;"
            case ">": text += "&gt;"
            default: text.append(character)
            }
        }
    }
}
