import Manifests

/// Objects are created in this order.
enum CreationOrder: Comparable, Hashable {
    case namespaces, definitions
    /// What admission looks up for other objects, one kind after the other.
    case prerequisites(rank: Int)
    /// The volumes that claims name.
    case volumes
    /// Before the pods that use them, and before a StatefulSet or an operator can create an empty one of the same name.
    case mounted
    /// Quotas and admission policies are among these, because they may reject what was created before them.
    case others
    /// What sends requests to a Service, which may not have its pods yet.
    case extensions

    /// Files have no order, and on Kubernetes the objects of a stage are sent concurrently.
    private static let lookedUp: [String] = [
        "Node", "ServiceAccount", "RuntimeClass.node.k8s.io", "Workload.scheduling.k8s.io",
        "ClusterRole.rbac.authorization.k8s.io", "ClusterRoleBinding.rbac.authorization.k8s.io",
        "Role.rbac.authorization.k8s.io", "RoleBinding.rbac.authorization.k8s.io", "LimitRange",
        "IngressClass.networking.k8s.io", "PriorityClass.scheduling.k8s.io", "StorageClass.storage.k8s.io",
    ]

    init(of identity: ObjectIdentity) {
        self =
            switch identity.qualifiedKind {
            case "Namespace": .namespaces
            case "CustomResourceDefinition.apiextensions.k8s.io": .definitions
            case "PersistentVolume": .volumes
            case "PersistentVolumeClaim", "ConfigMap", "Secret": .mounted
            case "MutatingWebhookConfiguration.admissionregistration.k8s.io",
                "ValidatingWebhookConfiguration.admissionregistration.k8s.io", "APIService.apiregistration.k8s.io":
                .extensions
            case "ResourceQuota": .others
            case _ where identity.group == "admissionregistration.k8s.io": .others
            default: Self.lookedUp.firstIndex(of: identity.qualifiedKind).map { .prerequisites(rank: $0) } ?? .others
            }
    }
}
