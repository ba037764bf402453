import Kubernetes
public import Wire

/// The target of a request: a resource, and optionally a namespace, an object and a subresource.
public struct ResourceAddress: Hashable, Sendable {
    /// The kind that the resource serves. Its ``Wire/MessageType/resource`` is not nil.
    public let type: MessageType
    /// Nil for cluster-scoped resources, and for lists and watches over all namespaces.
    public let namespace: String?
    /// Nil for lists, watches, creates and collections.
    public let name: String?
    /// `status`, `scale`, `binding`, `eviction`, `finalize`, ...
    public let subresource: String?

    /// Empty strings are converted to nil, so that `metadata.namespace` can be passed unchanged.
    public init(
        _ type: MessageType, namespace: String? = nil, name: String? = nil,
        subresource: String? = nil
    ) {
        precondition(type.resource != nil, "\(type.name) is served by no resource")
        self.type = type
        self.namespace = namespace?.isEmpty == true ? nil : namespace
        self.name = name?.isEmpty == true ? nil : name
        self.subresource = subresource
    }

    /// The resource that serves ``type``.
    public var resource: Resource {
        guard let resource = type.resource else { preconditionFailure("checked by init") }
        return resource
    }

    /// Returns the address of a subresource of the same object.
    public func part(_ subresource: String) -> ResourceAddress {
        ResourceAddress(type, namespace: namespace, name: name, subresource: subresource)
    }
}

extension ResourceAddress {
    /// The address of `object`, whose kind must have a resource.
    public init(of object: Message, subresource: String? = nil) {
        let metadata = object.objectMeta
        self.init(
            object.type, namespace: metadata.namespace, name: metadata.name,
            subresource: subresource)
    }
}

extension ResourceAddress: CustomStringConvertible {
    /// `deployments.apps default/web/status`.
    public var description: String {
        let group = type.group.isEmpty ? "" : "." + type.group
        let path = [namespace, name, subresource].compactMap { $0 }.joined(separator: "/")
        return "\(resource.name)\(group) \(path)"
    }
}
