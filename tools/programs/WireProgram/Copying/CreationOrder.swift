import Manifests
import Registry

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
            default:
                Prerequisite.all.firstIndex { $0.kind == identity.kind && $0.group == identity.group }
                    .map { .prerequisites(rank: $0) } ?? .others
            }
    }
}
