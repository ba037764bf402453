public import Authentication
import Authorization
import Wire

extension UserInfo {
    /// The user for operations that the server executes for itself.
    public static let system = UserInfo(
        name: "system:apiserver", groups: [Group.masters, Group.authenticated])
}

extension Attributes {
    /// The attributes of a request for a resource or a path.
    package init(of target: borrowing RequestTarget, by user: UserInfo) {
        self =
            target.isResource
            ? Attributes(user: user, target)
            : Attributes(user: user, verb: target.verb, path: target.path)
    }

    init(user: UserInfo, _ target: borrowing RequestTarget) {
        self.init(
            user: user, verb: target.verb, apiGroup: target.group, apiVersion: target.version,
            resource: target.resource, subresource: target.subresource ?? "",
            namespace: target.namespace ?? "", name: target.onlyName)
        (fieldSelector, labelSelector) = (target.fieldSelector, target.labelSelector)
        guard !target.fieldSelector.isEmpty, user.groups.contains(UserInfo.Group.nodes) else { return }
        // Only authorization of nodes depends on the selector. An invalid one is ignored here, and refused later.
        let selector = try? FieldSelector(parsing: target.fieldSelector)
        fieldRequirements = selector?.requirements ?? []
    }

    init(of operation: borrowing Operation) { self.init(user: operation.caller, operation.target) }
}

extension RequestTarget {
    /// The name in the path or in the field selector; empty if there is none.
    package var onlyName: String { name ?? selectedName ?? "" }
}

extension Operation {
    /// The request target that corresponds to the operation.
    package var target: RequestTarget {
        var target = RequestTarget(
            verb: verb.rawValue, group: servedType.group, version: servedType.version,
            resource: resource.name,
            namespace: type === Registry.namespaceType ? name : namespace, name: name,
            subresource: subresource?.name)
        (target.fieldSelector, target.labelSelector) = (list.fieldSelector, list.labelSelector)
        return target
    }
}
