import Encodings
import Wire

/// The resource or path in a request's path and method, whether or not it exists.
///
/// Authorization uses only this, so that a refused client does not learn what exists.
public struct RequestTarget: Sendable, Equatable {
    public var verb: String
    /// The decoded path, without the query.
    public var path: String
    /// False for documents such as /version and /api.
    public var isResource = false
    public var group = ""
    public var version = ""
    public var resource = ""
    public var namespace: String?
    public var name: String?
    public var subresource: String?
    /// The path segments after the subresource, for proxies.
    public var rest: [String] = []

    /// The target of an operation by a component of this process.
    public init(
        verb: String, group: String, version: String, resource: String, namespace: String?,
        name: String?, subresource: String?
    ) {
        path = ""
        self.verb = verb
        isResource = true
        self.group = group
        self.version = version
        self.resource = resource
        self.namespace = namespace
        self.name = name
        self.subresource = subresource
    }

    /// The target of a client's request that has no path.
    ///
    /// - Parameter query: As for the same request over HTTP. Its field selector is part of a list's target.
    public init(
        verb: String, apiVersion: String, resource: String, namespace: String?, name: String?, subresource: String?,
        query: QueryParameters
    ) {
        let slash = apiVersion.lastIndex(of: "/")
        let group = slash.map { String(apiVersion[..<$0]) } ?? ""
        self.init(
            verb: verb, group: group,
            version: slash.map { String(apiVersion[apiVersion.index(after: $0)...]) } ?? apiVersion,
            resource: resource, namespace: group.isEmpty && resource == "namespaces" ? name : namespace, name: name,
            subresource: subresource)
        nameFromSelector(query)
    }

    /// Parses a path such as `/apis/apps/v1/namespaces/a/deployments/web/status`.
    ///
    /// - Source: Kubernetes' API conventions, "Verbs on Resources".
    public init(method: String, path: String, query: QueryParameters) {
        self.path = path
        verb = method
        defer { if !isResource { verb = method.lowercased() } }
        var parts = PercentEncoding.segments(of: path)[...]
        guard let prefix = parts.popFirst(), prefix == "api" || prefix == "apis" else { return }
        if prefix == "apis" {
            guard parts.count >= 3 else { return }
            group = parts.removeFirst()
        } else {
            guard parts.count >= 2 else { return }
        }
        version = parts.removeFirst()
        isResource = true
        let isOldWatch = parts.first == "watch" && parts.count > 1
        if isOldWatch { parts.removeFirst() }
        readResource(parts)
        verb = Self.verb(
            method: method, isCollection: name == nil, isOldWatch: isOldWatch, query: query)
        nameFromSelector(query)
    }

    private mutating func readResource(_ parts: ArraySlice<String>) {
        var parts = parts
        if parts.first == "namespaces", parts.count > 2,
            !["status", "finalize"].contains(parts[parts.startIndex + 2])
        {
            namespace = parts[parts.startIndex + 1]
            parts = parts.dropFirst(2)
        } else if parts.first == "namespaces", parts.count > 1 {
            namespace = parts[parts.startIndex + 1]
        }
        resource = parts.popFirst() ?? ""
        name = parts.popFirst()
        subresource = parts.popFirst()
        rest = Array(parts)
    }

    private static func verb(
        method: String, isCollection: Bool, isOldWatch: Bool, query: QueryParameters
    ) -> String {
        switch method {
        case "GET", "HEAD":
            if isOldWatch || (query.flag("watch") && isCollection) { return "watch" }
            return isCollection ? "list" : "get"
        case "POST": return "create"
        case "PUT": return "update"
        case "PATCH": return "patch"
        case "DELETE": return isCollection ? "deletecollection" : "delete"
        default: return method.lowercased()
        }
    }

    /// A list or watch of `metadata.name=x` is authorized as a request with that name.
    private mutating func nameFromSelector(_ query: QueryParameters) {
        guard name == nil, ["list", "watch", "deletecollection"].contains(verb) else { return }
        if let selector = query["labelSelector"] { labelSelector = selector }
        guard let selector = query["fieldSelector"] else { return }
        fieldSelector = selector
        // An invalid selector selects no name here, and is rejected after authorization.
        selectedName = (try? FieldSelector(parsing: selector))?.exactValue(of: "metadata.name")
    }

    /// The name, if a list or watch selects exactly one.
    public var selectedName: String?
    /// The field selector of a list or watch, not yet parsed.
    public var fieldSelector = ""
    /// The label selector of a list or watch, not yet parsed.
    public var labelSelector = ""
}
