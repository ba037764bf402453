import APIErrors
import Kubernetes
import Wire

/// Refuses to create objects in a namespace that does not exist or is being deleted, and to delete system namespaces.
struct NamespaceLifecycle: MutatingPlugin, ReusablePlugin {
    private static let immortal: Set<String> = ["default", "kube-system", "kube-public"]
    /// How long to wait for a new namespace that another member created.
    private static let pause = Duration.milliseconds(50)

    func handles(_ type: MessageType) -> Bool {
        // A review must not tell whether a namespace exists. The body of a subresource has no resource.
        type === Registry.namespaceType || type.resource?.isNamespaced != false && !type.isReview
    }

    func mutates(_ write: WriteClass) -> Bool { write.verb == .create }

    func validates(_ write: WriteClass) -> Bool { write.verb == .delete && write.objectType === Registry.namespaceType }

    func mutate(_ request: inout AdmissionRequest) async throws(APIError) {
        // Also for subresources, such as an eviction.
        guard request.operation.resource.isNamespaced else { return }
        guard let namespace = try await namespace(request) else {
            throw .notFound(GroupResource(Registry.namespaceType), request.namespace)
        }
        guard namespace.metadata.isBeingDeleted else { return }
        throw .namespaceTerminating(
            request.operation.qualified, name: request.operation.name ?? request.object.metadata.name,
            namespace: request.namespace)
    }

    private func namespace(
        _ request: AdmissionRequest
    ) async throws(APIError) -> CoreV1.Namespace? {
        let registry = request.registry
        if let found: CoreV1.Namespace = try registry.find(namespace: nil, name: request.namespace) {
            return found
        }
        try await registry.pause(for: Self.pause)
        return try registry.find(namespace: nil, name: request.namespace)
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard Self.immortal.contains(request.object.metadata.name) else { return }
        throw request.refusal("this namespace may not be deleted")
    }
}
