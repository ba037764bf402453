import APIErrors
import Authentication
import Authorization
import Kubernetes
import Wire

/// Refuses writes of roles and bindings that grant rights which the caller does not have.
///
/// Kubernetes checks this in the storage of these kinds, at the same point of a request.
struct RoleEscalation: MutatingPlugin {
    func handles(_ type: MessageType) -> Bool { type.group == "rbac.authorization.k8s.io" }

    /// - Throws: 403 with the rights that the caller lacks; 404 for a binding to a role that does not exist.
    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        let (new, old) = (request.object, request.old)
        let registry = request.registry
        let check = EscalationCheck(
            authorizer: registry.authorizer, policy: registry.policy.current, bindable: try roleInBatch(of: request))
        let user = request.operation.caller
        if let role = RbacV1.Role(new) {
            try check.permit(role: role, replacing: old.flatMap { RbacV1.Role($0) }, by: user)
        } else if let role = RbacV1.ClusterRole(new) {
            try check.permit(role: role, replacing: old.flatMap { RbacV1.ClusterRole($0) }, by: user)
        } else if let binding = RbacV1.RoleBinding(new) {
            try check.permit(
                binding: binding, replacing: old.flatMap { RbacV1.RoleBinding($0) }, by: user)
        } else if let binding = RbacV1.ClusterRoleBinding(new) {
            try check.permit(
                binding: binding, replacing: old.flatMap { RbacV1.ClusterRoleBinding($0) }, by: user)
        }
    }

    /// Returns the role of a binding as an atomic batch has left it; nil for other requests.
    private func roleInBatch(of request: AdmissionRequest) throws(APIError) -> RBACPolicy? {
        guard case .batch = request.registry.storage,
            let reference = RbacV1.RoleBinding(request.object)?.roleRef
                ?? RbacV1.ClusterRoleBinding(request.object)?.roleRef
        else { return nil }
        var roles: RBACPolicy = RBACPolicy()
        if reference.kind == "Role", !request.namespace.isEmpty {
            let role: RbacV1.Role? = try request.registry.find(namespace: request.namespace, name: reference.name)
            if let role { roles.upsert(role.tree) }
        } else if let role: RbacV1.ClusterRole = try request.registry.find(namespace: nil, name: reference.name) {
            roles.upsert(role.tree)
        }
        return roles
    }
}
