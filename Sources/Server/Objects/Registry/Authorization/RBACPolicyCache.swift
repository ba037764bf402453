import APIErrors
import Authorization
import Kubernetes
import StoreCore
import Synchronization
import Wire

/// The current roles and bindings, synchronized with the store. A write takes effect as soon as it is acknowledged.
package final class RBACPolicyCache: Sendable {
    private let policy = Mutex(RBACPolicy())

    private static let types = [
        RbacV1.Role.messageType, RbacV1.ClusterRole.messageType, RbacV1.RoleBinding.messageType,
        RbacV1.ClusterRoleBinding.messageType,
    ]

    /// The current policy.
    package var current: RBACPolicy { policy.withLock { $0 } }

    /// Loads the existing objects and observes changes.
    func follow(_ registry: Registry) throws(APIError) {
        registry.hub.observe(Self.types) { [weak self] event in self?.apply(event) }
        for type in Self.types {
            try registry.load(type) { tree in policy.withLock { $0.upsert(tree) } }
        }
    }

    private func apply(_ event: ObjectEvent) {
        guard let (tree, isGone) = event.tree else { return }
        policy.withLock { policy in
            if isGone {
                policy.delete(
                    event.type, namespace: tree.metadata.namespace, name: tree.metadata.name)
            } else {
                policy.upsert(tree)
            }
        }
    }
}
