import APIErrors
import Authorization
import Kubernetes
import StoreCore
import Wire

extension Registry {
    /// Returns the namespace that admission is about to see for a create.
    ///
    /// - Returns: Nil if the create needs none, and if it is missing or being deleted, which admission reports.
    func openNamespace(of operation: Operation) throws(APIError) -> Container? {
        guard let name = requiredNamespace(of: operation), let found = try container(Self.namespaceType, name),
            !found.isBeingDeleted
        else { return nil }
        return found.container
    }

    /// Nil if a create needs no namespace.
    func requiredNamespace(of operation: Operation) -> String? {
        admission.requiresNamespaces && operation.resource.isNamespaced && writes(operation) ? operation.namespace : nil
    }

    /// Returns the newest versions of the containers of a new object.
    ///
    /// - Parameter admitted: The result of ``openNamespace(of:)``.
    /// - Throws: 403 if one is being deleted; 404 if it is gone, even if another one has its name.
    func containers(ofNew name: String, admittedTo admitted: Container?, _ operation: Operation) async throws(APIError)
        -> [Container]
    {
        var containers: [Container] = []
        if let namespace = requiredNamespace(of: operation) {
            guard let found = try container(Self.namespaceType, namespace),
                admitted == nil && found.isBeingDeleted || admitted?.uid == found.container.uid
            else { throw .notFound(GroupResource(Self.namespaceType), namespace) }
            if found.isBeingDeleted {
                throw .namespaceTerminating(operation.qualified, name: name, namespace: namespace)
            }
            if operation.isAuthorized(before: found.container.revision) { try await authorizeAgain(operation) }
            containers.append(found.container)
        }
        if let kind = operation.definition?.custom, !kind.uid.isEmpty {
            let type: MessageType = ServedResources.definitionType
            guard let found = try container(type, kind.name), found.container.uid == kind.uid else {
                throw .notFound(GroupResource(type), kind.name)
            }
            if found.isBeingDeleted { throw .definitionTerminating(operation.qualified, name) }
            containers.append(found.container)
        }
        return containers
    }

    /// Repeats the authorization if the namespace has changed since: it may be a new one, with another owner.
    ///
    /// Has to be called after the target is read, and before it is used.
    func authorizeAgain(_ operation: Operation) async throws(APIError) {
        // A namespace's bindings also give rights to the Namespace object.
        let name: String? = operation.type === Self.namespaceType ? operation.name : operation.namespace
        guard try hasChanged(namespace: name, since: operation.authorizedAt) else { return }
        let asked: Attributes = operation.authorizedAs?.attributes ?? Attributes(of: operation)
        try asked.check(await authorizer.decision(on: asked, under: policy.current, pausing: operation.slot))
    }

    /// False if either is nil.
    package func hasChanged(namespace name: String?, since revision: Revision?) throws(APIError) -> Bool {
        guard let name, let revision, let found = try container(Self.namespaceType, name) else { return false }
        return revision < found.container.revision && !AtomicBatch.isPending(found.container.revision)
    }

    private func container(_ type: MessageType, _ name: String) throws(APIError) -> (
        container: Container, isBeingDeleted: Bool
    )? {
        guard let resource = type.resource else { return nil }
        let key: [UInt8] = layout.key(type, resource, namespace: nil, name: name)
        guard let (header, revision) = try header(type, at: key) else { return nil }
        return (Container(key: key, uid: header.uid, revision: revision), header.isBeingDeleted)
    }
}

/// A class, so that it adds only one word to every operation.
final class AuthorizedRequest: Sendable {
    let attributes: Attributes

    fileprivate init(_ attributes: Attributes) { self.attributes = attributes }
}

extension Operation {
    /// Makes this operation depend on the rights for the one that causes it, which has another verb or resource.
    mutating func keepAuthorization(of cause: Operation) {
        guard cause.authorizedAt != nil else { return }
        authorizedAt = cause.authorizedAt
        authorizedAs = cause.authorizedAs ?? AuthorizedRequest(Attributes(of: cause))
    }

    /// Whether somebody else has stored this revision since the authorization.
    func isAuthorized(before revision: Revision) -> Bool {
        guard let authorizedAt else { return false }
        return authorizedAt < revision && !AtomicBatch.isPending(revision)
    }
}

extension APIError {
    static func definitionTerminating(_ resource: GroupResource, _ name: String) -> APIError {
        .forbidden(resource, name, because: "create not allowed while custom resource definition is terminating")
    }
}
