import Manifests

/// Objects are created in this order.
enum CreationOrder: Comparable {
    case namespaces, definitions
    /// What admission looks up for claims, pods and role bindings, and the volumes that claims name.
    case prerequisites
    /// Before the pods that use them, and before a StatefulSet or an operator can create an empty one of the same name.
    case mounted
    case others
    /// What sends requests to a Service, which may not have its pods yet.
    case extensions

    init(of identity: ObjectIdentity) {
        self =
            switch identity.qualifiedKind {
            case "Namespace": .namespaces
            case "CustomResourceDefinition.apiextensions.k8s.io": .definitions
            case "PersistentVolume", "StorageClass.storage.k8s.io", "ServiceAccount", "LimitRange",
                "PriorityClass.scheduling.k8s.io", "RuntimeClass.node.k8s.io", "Role.rbac.authorization.k8s.io",
                "ClusterRole.rbac.authorization.k8s.io":
                .prerequisites
            case "PersistentVolumeClaim", "ConfigMap", "Secret": .mounted
            case "MutatingWebhookConfiguration.admissionregistration.k8s.io",
                "ValidatingWebhookConfiguration.admissionregistration.k8s.io", "APIService.apiregistration.k8s.io":
                .extensions
            default: .others
            }
    }
}
