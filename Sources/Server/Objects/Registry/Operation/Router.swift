import APIErrors
import Authorization
import Kubernetes
import Wire

/// Looks up the target of a request in a catalog.
package struct Router: Sendable {
    /// The resource and verb of a request.
    package struct Route: Sendable {
        package let definition: ResourceDefinition
        package let subresource: Resource.Subresource?
        package var verb: Operation.Verb

        package var type: MessageType { definition.type }
        package var resource: Resource { definition.resource }
        package var handler: OperationHandler {
            subresource == nil ? definition.handler : OperationHandler(definition.type, subresource)
        }

        /// The supported representations. Resources that can only be created, such as access reviews, have no table.
        package var shapes: [ResponseFormat.Shape] {
            switch subresource?.name {
            case nil where resource.verbs == ["create"]: [.object, .metadata]
            case nil, "status": [.object, .metadata, .table]
            case "scale": [.object, .table]
            default: [.object]
            }
        }
    }

    private let catalog: ResourceCatalog

    package init(_ catalog: ResourceCatalog = ResourceCatalog()) { self.catalog = catalog }

    /// Whether any resource of a group is served.
    package func serves(group: String) -> Bool { catalog.serves(group: group) }

    /// - Throws: 404 for a target that is not served, 405 for a verb that it does not support.
    package func route(_ target: RequestTarget) throws(APIError) -> Route {
        let found = catalog.definition(
            group: target.group, version: target.version, resource: target.resource)
        guard let found, !catalog.optionalAPIs.disabled.contains(found.type) else { throw .unknownPath }
        let resource = found.resource
        // Authorization goes by the target's namespace, so it must be the object's. A Namespace is in itself.
        let ownNamespace = found.type === Registry.namespaceType ? target.name : nil
        guard resource.isNamespaced || target.namespace == ownNamespace else { throw .unknownPath }
        let isWrite = target.verb == "create" || target.verb == "deletecollection"
        if resource.isNamespaced, target.namespace == nil {
            // Only lists and watches can cover all namespaces.
            if target.name != nil || found.custom != nil && isWrite { throw .unknownPath }
            if isWrite { throw .methodNotAllowed }
        }
        guard let name = target.subresource else {
            return try main(found, target)
        }
        guard target.rest.isEmpty || name == "proxy",
            let subresource = resource.subresources.first(where: { $0.name == name })
        else {
            guard found.custom != nil else { throw .unknownPath }
            throw .notFound(
                GroupResource(group: target.group, resource: target.resource), target.name ?? "")
        }
        if name == "proxy", target.verb == "options" {
            return Route(definition: found, subresource: subresource, verb: .get)
        }
        guard let verb = Operation.Verb(rawValue: target.verb),
            subresource.verbs.contains(target.verb)
        else { throw .methodNotAllowed }
        return Route(definition: found, subresource: subresource, verb: verb)
    }

    private func main(
        _ found: ResourceDefinition, _ target: RequestTarget
    ) throws(APIError) -> Route {
        let verb = Operation.Verb(rawValue: target.verb)
        guard let verb, found.resource.verbs.contains(target.verb), verb.fits(target.name)
        else { throw .methodNotAllowed }
        return Route(definition: found, subresource: nil, verb: verb)
    }
}

extension Operation.Verb {
    /// Whether a request for an object, or for a collection if `name` is nil, can have the verb.
    fileprivate func fits(_ name: String?) -> Bool {
        switch self {
        case .get, .update, .patch, .delete: name != nil
        case .list, .create, .deletecollection: name == nil
        case .watch: true
        }
    }
}
