import APIErrors
import Kubernetes
import Wire

extension AdmissionRequest {
    /// The pod that the request creates or updates; nil for a deletion and for a subresource.
    var writtenPod: CoreV1.Pod? { verb != .delete && subresource == nil ? CoreV1.Pod(object) : nil }

    /// Returns the request's namespace, even if another member has only just created it.
    func findNamespace() async throws(APIError) -> CoreV1.Namespace? {
        if let found: CoreV1.Namespace = try registry.find(namespace: nil, name: namespace) { return found }
        registry.rehearsal?.refuse()
        try await registry.confirmNewest()
        return try registry.find(namespace: nil, name: namespace)
    }

    /// - Throws: 404 if the request's namespace does not exist.
    func existingNamespace() async throws(APIError) -> CoreV1.Namespace {
        guard let found = try await findNamespace() else {
            throw .notFound(GroupResource(Registry.namespaceType), namespace)
        }
        return found
    }
}
