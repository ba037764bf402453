import BuiltInObjects
import Controllers
import Kubernetes
import Manifests
import Wire

/// Recognizes the objects that a control plane creates by itself.
enum StandardObjects {
    enum Match {
        case unchanged
        /// Has settings that a new cluster's object lacks.
        case customized
    }

    private static let builtIn: [ObjectIdentity: Message] = Dictionary(
        BuiltInObjects.standard(OptionalAPIs()).map { (ObjectIdentity($0), $0) }
    ) { first, _ in first }

    /// The service accounts of the controllers, which the standard bindings name.
    private static let controllerAccounts: Set<String> = Set(
        builtIn.values.flatMap(subjects).filter { $0.kind == "ServiceAccount" && $0.name != "kube-dns" }.map(\.name))

    /// They describe one cluster: its CAs, its address and its configuration.
    private static let configMaps: Set = [
        "kube-public/cluster-info", "kube-system/extension-apiserver-authentication", "kube-system/kubeadm-config",
        "kube-system/kube-apiserver-legacy-service-account-token-tracking", "kube-system/kubelet-config",
        "kube-system/kube-proxy",
    ]

    /// What installers add to most clusters. A copy needs them only if it has none.
    private static let addOns: Set = [
        "kube-system/coredns", "kube-system/kube-dns", "kube-system/kube-proxy", "/system:coredns",
    ]

    /// Returns nil for an object that somebody else has created.
    static func match(_ object: ValueMap, in namespace: String) -> Match? {
        let identity = ObjectIdentity(object)
        let labels: ValueMap = object.map("metadata", "labels")
        let annotations: ValueMap = object.map("metadata", "annotations")
        let path = "\(namespace)/\(identity.name)"
        func standard(if isStandard: Bool, isCustomized: Bool = false) -> Match? {
            isStandard ? (isCustomized ? .customized : .unchanged) : nil
        }
        if builtIn[identity] == nil, !configMaps.contains(path) || identity.kind != "ConfigMap",
            addOns.contains("\(identity.namespace)/\(identity.name)")
        {
            return .customized
        }
        if identity.group == "rbac.authorization.k8s.io" { return match(rbac: object, identity) }
        if identity.group == "flowcontrol.apiserver.k8s.io" {
            let autoUpdate: String = annotations.text("apf.kubernetes.io/autoupdate-spec")
            return standard(if: !autoUpdate.isEmpty, isCustomized: autoUpdate != "true")
        }
        switch identity.qualifiedKind {
        case "Namespace":
            let hasLabels: Bool = labels.entries.contains { $0.key != "kubernetes.io/metadata.name" }
            return standard(if: builtIn[identity] != nil, isCustomized: hasLabels || !annotations.isEmpty)
        case "ServiceAccount":
            let isOfController: Bool = namespace == "kube-system" && controllerAccounts.contains(identity.name)
            let hasSettings: Bool = ["imagePullSecrets", "automountServiceAccountToken"].contains { object[$0] != nil }
            return standard(
                if: identity.name == "default" || isOfController,
                isCustomized: hasSettings || !labels.isEmpty || !annotations.isEmpty)
        case "SchedulingPolicy.scheduling.martlet.dev":
            guard let initial = builtIn[identity] else { return nil }
            return ObjectCodec.encode(initial, .json).jsonObject?["spec"] == object["spec"] ? .unchanged : .customized
        case "ConfigMap": return standard(if: identity.name == "kube-root-ca.crt" || configMaps.contains(path))
        case "Service", "Endpoints": return standard(if: path == "default/kubernetes")
        case "EndpointSlice.discovery.k8s.io":
            return standard(if: namespace == "default" && labels.text("kubernetes.io/service-name") == "kubernetes")
        case "ServiceCIDR.networking.k8s.io": return standard(if: identity.name == "kubernetes")
        case "APIService.apiregistration.k8s.io":
            return standard(if: labels["kube-aggregator.kubernetes.io/automanaged"] != nil)
        case "StorageClass.storage.k8s.io":
            return standard(if: identity.name == "standard" && object.text("provisioner") == HostPathProvisioner.name)
        default: return standard(if: builtIn[identity] != nil)
        }
    }

    private static func match(rbac object: ValueMap, _ identity: ObjectIdentity) -> Match? {
        func isLabelled(_ object: ValueMap?) -> Bool {
            object?.text("metadata", "labels", "kubernetes.io/bootstrapping") == "rbac-defaults"
        }
        // Another version has other defaults. Nobody has changed them if the server's create is the only write.
        let writes: [ValueMap] = object.maps("metadata", "managedFields")
        if isLabelled(object), writes.count == 1, writes[0].text("manager") == "kube-apiserver",
            !object.text("metadata", "creationTimestamp").utf8.lexicographicallyPrecedes(writes[0].text("time").utf8)
        {
            return .unchanged
        }
        guard let initial = builtIn[identity].flatMap({ ObjectCodec.encode($0, .json).jsonObject }) else {
            // The label is also on the roles of other versions, and in the manifests of add-ons.
            return isLabelled(object) ? .customized : identity.name.hasPrefix("kubeadm:") ? .unchanged : nil
        }
        guard isLabelled(object) else { return isLabelled(initial) ? .customized : .unchanged }
        let isFrozen: Bool =
            object.text("metadata", "annotations", "rbac.authorization.kubernetes.io/autoupdate") == "false"
        return isFrozen || !grants(of: object).isSubset(of: grants(of: initial)) ? .customized : .unchanged
    }

    /// Returns each label, subject, selector and permission of a role or a binding. A server restores the missing ones.
    private static func grants(of object: ValueMap) -> Set<[Value]> {
        var grants: [[Value]] = object.map("metadata", "labels").entries.map { [.string($0.key), $0.value] }
        grants += object.maps("subjects").map { subject in ["kind", "namespace", "name"].map { subject[$0] ?? .null } }
        let selectors: [ValueMap] = object.maps("aggregationRule", "clusterRoleSelectors")
        // A controller writes the rules of an aggregated role.
        guard selectors.isEmpty else { return Set(grants + selectors.map { [Value.map($0)] }) }
        for rule in object.maps("rules") {
            var permissions: [[Value]] = [[]]
            for field in ["verbs", "apiGroups", "resources", "resourceNames", "nonResourceURLs"] {
                let values: [Value] = Value.map(rule).items(field)
                permissions = permissions.flatMap { start in (values.isEmpty ? [.null] : values).map { start + [$0] } }
            }
            grants += permissions
        }
        return Set(grants)
    }

    private static func subjects(of object: Message) -> [RbacV1.Subject] {
        RbacV1.ClusterRoleBinding(object)?.subjects ?? RbacV1.RoleBinding(object)?.subjects ?? []
    }
}
