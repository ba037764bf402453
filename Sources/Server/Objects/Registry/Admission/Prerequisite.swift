/// A kind whose objects decide whether other objects are admitted, and how.
///
/// The clients in `packaging` have the same list. `Tests/BulkTests/Cases/prerequisites.txt` tests all of them.
package struct Prerequisite: Sendable {
    package let group: String
    package let resource: String
    package let kind: String
    /// Whether it concerns only the objects of its namespace.
    package let isNamespaced: Bool
    /// Whether it also applies to objects that do not refer to it, as a LimitRange or a default class does.
    package let isRule: Bool

    private static let (rbac, admission): (String, String) = (
        "rbac.authorization.k8s.io", "admissionregistration.k8s.io"
    )

    package static let all: [Prerequisite] = [
        Prerequisite("", "namespaces", "Namespace"),
        Prerequisite("", "nodes", "Node"),
        Prerequisite("", "serviceaccounts", "ServiceAccount", isNamespaced: true),
        Prerequisite("apiextensions.k8s.io", "customresourcedefinitions", "CustomResourceDefinition"),
        Prerequisite("node.k8s.io", "runtimeclasses", "RuntimeClass"),
        Prerequisite("scheduling.k8s.io", "workloads", "Workload", isNamespaced: true),
        Prerequisite(rbac, "clusterroles", "ClusterRole"),
        Prerequisite(rbac, "clusterrolebindings", "ClusterRoleBinding"),
        Prerequisite(rbac, "roles", "Role", isNamespaced: true),
        Prerequisite(rbac, "rolebindings", "RoleBinding", isNamespaced: true),
        Prerequisite("", "limitranges", "LimitRange", isNamespaced: true, isRule: true),
        Prerequisite("", "resourcequotas", "ResourceQuota", isNamespaced: true, isRule: true),
        Prerequisite("networking.k8s.io", "ingressclasses", "IngressClass", isRule: true),
        Prerequisite("scheduling.k8s.io", "priorityclasses", "PriorityClass", isRule: true),
        Prerequisite("storage.k8s.io", "storageclasses", "StorageClass", isRule: true),
        Prerequisite(admission, "mutatingadmissionpolicies", "MutatingAdmissionPolicy", isRule: true),
        Prerequisite(admission, "mutatingadmissionpolicybindings", "MutatingAdmissionPolicyBinding", isRule: true),
        Prerequisite(admission, "mutatingwebhookconfigurations", "MutatingWebhookConfiguration", isRule: true),
        Prerequisite(admission, "validatingadmissionpolicies", "ValidatingAdmissionPolicy", isRule: true),
        Prerequisite(admission, "validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", isRule: true),
        Prerequisite(admission, "validatingwebhookconfigurations", "ValidatingWebhookConfiguration", isRule: true),
    ]

    private init(_ group: String, _ resource: String, _ kind: String, isNamespaced: Bool = false, isRule: Bool = false)
    {
        self.group = group
        self.resource = resource
        self.kind = kind
        self.isNamespaced = isNamespaced
        self.isRule = isRule
    }

    /// Returns nil for a resource that admission does not read.
    package init?(group: String, resource: String) {
        guard let found = Self.all.first(where: { $0.resource == resource && $0.group == group }) else { return nil }
        self = found
    }

    /// Returns nil for a kind that admission does not read.
    package init?(group: String, kind: String) {
        guard let found = Self.all.first(where: { $0.kind == kind && $0.group == group }) else { return nil }
        self = found
    }
}
