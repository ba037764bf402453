import APIErrors
import Authentication
import Authorization
import Kubernetes
import Wire

/// Requires `delete` on an object to change its owners, and `update` on an owner's finalizers to block its deletion.
///
/// - Source: plugin/pkg/admission/gc.
struct OwnerReferencesPermissionEnforcement: OptionalPlugin {
    /// What one authorization spends from the request's budget.
    private static let stepsPerDecision: Int = 1_000

    func handles(_ type: MessageType) -> Bool { true }

    func validate(_ request: AdmissionRequest) async throws(APIError) {
        let operation: Operation = request.operation
        guard request.verb == .create || request.verb == .update,
            operation.type !== CoreV1.Pod.messageType || request.subresource != "status"
        else { return }
        let new: [MetaV1.OwnerReference] = request.object.metadata.ownerReferences
        let old: [MetaV1.OwnerReference] = request.old?.metadata.ownerReferences ?? []
        guard new != old else { return }
        if request.verb == .update {
            let deletion = Attributes(
                user: operation.caller, verb: "delete", apiGroup: operation.servedType.group,
                apiVersion: operation.servedType.version, resource: operation.resource.name,
                subresource: request.subresource ?? "",
                namespace: operation.type === Registry.namespaceType ? operation.name ?? "" : request.namespace,
                name: operation.name ?? "")
            if let why = try await denial(of: deletion, request) {
                throw request.refusal("cannot set an ownerRef on a resource you can't delete: \(why)")
            }
        }
        let blocked = TextSet(old.filter { $0.blockOwnerDeletion == true }.map(\.uid))
        try await permitBlocking(new.filter { $0.blockOwnerDeletion == true && !blocked.contains($0.uid) }, request)
    }

    private func permitBlocking(_ owners: [MetaV1.OwnerReference], _ request: AdmissionRequest) async throws(APIError) {
        var asked = Attributes(
            user: request.operation.caller, verb: "update", apiGroup: "*", apiVersion: "*", resource: "*",
            subresource: "finalizers", name: "*")
        guard !owners.isEmpty, try await denial(of: asked, request) != nil else { return }
        let catalog: ResourceCatalog = request.registry.resources.current
        var known: [[String]: (name: String, isNamespaced: Bool)] = [:]
        for owner in owners {
            guard let resource = known[[owner.apiVersion, owner.kind]] ?? resource(of: owner, in: catalog) else {
                throw request.refusal(
                    "cannot set blockOwnerDeletion in this case because cannot find RESTMapping for APIVersion "
                        + "\(owner.apiVersion) Kind \(owner.kind): no matches for kind \(owner.kind.quoted) "
                        + "in version \(owner.apiVersion.quoted)")
            }
            known[[owner.apiVersion, owner.kind]] = resource
            let parts: [Substring] = owner.apiVersion.split(separator: "/")
            asked.apiGroup = parts.dropLast().joined()
            asked.apiVersion = String(parts.last ?? "")
            asked.resource = resource.name
            asked.namespace = resource.isNamespaced ? request.namespace : ""
            asked.name = owner.name
            if let why = try await denial(of: asked, request) {
                throw request.refusal(
                    "cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't set "
                        + "finalizers on: \(why)")
            }
        }
    }

    /// Looks for an owner's resource in this server, and then in extension API servers.
    private func resource(
        of owner: MetaV1.OwnerReference, in catalog: ResourceCatalog
    ) -> (name: String, isNamespaced: Bool)? {
        // Kubernetes' RESTMapper also knows each kind in lower case.
        let own: Resource? =
            catalog.definition(apiVersion: owner.apiVersion, kind: owner.kind)?.resource
            ?? catalog.types.first { $0.apiVersion == owner.apiVersion && $0.kind.lowercased() == owner.kind }?.resource
        if let own {
            return (own.name, own.isNamespaced)
        }
        let contents = catalog.remote.all.first { $0.entry.api.apiVersion == owner.apiVersion }?.entry.contents
        let remote = contents?.discovery.resources.first {
            $0.responseKind?.kind == owner.kind || $0.responseKind?.kind.lowercased() == owner.kind
        }
        return remote.map { ($0.resource, $0.scope == "Namespaced") }
    }

    /// Returns the authorizer's reason and error; nil if the caller is allowed.
    private func denial(of asked: Attributes, _ request: AdmissionRequest) async throws(APIError) -> String? {
        try Budget.chargeRequest(steps: Self.stepsPerDecision)
        let verdict = await request.registry.authorizer.decision(
            on: asked, under: request.registry.policy.current, pausing: request.operation.slot)
        return verdict.decision == .allow
            ? nil : "\(verdict.reason), \(verdict.error.isEmpty ? "<nil>" : verdict.error)"
    }
}
