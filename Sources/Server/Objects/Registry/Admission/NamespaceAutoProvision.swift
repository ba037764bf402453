import APIErrors
import Authentication
import Kubernetes
import Wire

/// Creates the namespace of a new object if it does not exist.
struct NamespaceAutoProvision: MutatingPlugin, OptionalPlugin, ReusablePlugin {
    /// Differs from ``UserInfo/system``, which webhooks and policies do not see: a client chooses the name.
    private static let creator: UserInfo = UserInfo(
        name: UserInfo.system.name, uid: "namespace-auto-provision", groups: UserInfo.system.groups)

    func handles(_ type: MessageType) -> Bool { type.resource?.isNamespaced != false }

    func mutate(_ request: inout AdmissionRequest) async throws(APIError) {
        guard request.verb == .create, request.operation.resource.isNamespaced,
            try await request.findNamespace() == nil, request.registry.writes(request.operation)
        else { return }
        let name: String = request.namespace
        var creation = Operation(caller: Self.creator, verb: .create, of: Registry.namespaceType)
        creation.body = .tree(CoreV1.Namespace { $0.metadata.name = name }.tree)
        creation.write.fieldManager = "kube-apiserver"
        creation.write.isDryRun = request.operation.write.isDryRun
        creation.slot = request.operation.slot
        do throws(APIError) { _ = try await request.registry.execute(.objects, creation) } catch {
            guard error.reason != .alreadyExists else { return }
            throw error.code == 403 ? error : request.refusal(error.message)
        }
    }
}
