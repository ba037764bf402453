import APIErrors
import Kubernetes
import Wire

/// Rejects writes in a namespace that does not exist.
struct NamespaceExists: OptionalPlugin, ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type.resource?.isNamespaced != false }

    func validate(_ request: AdmissionRequest) async throws(APIError) {
        guard request.verb != .connect, request.operation.resource.isNamespaced else { return }
        _ = try await request.existingNamespace()
    }
}
