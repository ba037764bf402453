import APIClient
import Controllers
import Kubernetes
import Manifests
import Wire

extension Twin {
    /// Kinds that describe one control plane and the processes around it.
    static let localKinds: Set = [
        "CertificateSigningRequest.certificates.k8s.io", "Event",
        "Event.events.k8s.io", "IPAddress.networking.k8s.io", "Lease.coordination.k8s.io",
        "LeaseCandidate.coordination.k8s.io", "VolumeAttachment.storage.k8s.io",
    ]
}

extension Message {
    /// Returns the object as a twin has it; nil if the twin has its own, or must not have it.
    func forTwin() -> Message? {
        let identity = ObjectIdentity(self)
        guard !Twin.localKinds.contains(identity.qualifiedKind), !describesAPIServer(identity) else { return nil }
        if let secret = CoreV1.Secret(self) { return secret.withoutValues()?.tree }
        if let node = CoreV1.Node(self) { return node.simulated().tree }
        if var pod = CoreV1.Pod(self), pod.status.phase.isEmpty {
            pod.status.phase = "Pending"
            return pod.tree
        }
        // Kubernetes before v1.20 has no dual-stack fields.
        if var service = CoreV1.Service(self), service.spec.clusterIPs.isEmpty, !service.spec.clusterIP.isEmpty {
            service.spec.clusterIPs = [service.spec.clusterIP]
            service.spec.ipFamilies = [service.spec.clusterIP.contains(":") ? "IPv6" : "IPv4"]
            service.spec.ipFamilyPolicy = "SingleStack"
            return service.tree
        }
        guard var definition = ApiextensionsV1.CustomResourceDefinition(self) else { return self }
        guard ObjectIdentity(apiVersion: "\(definition.spec.group)/v1", kind: "").isCustom else { return nil }
        if definition.status.conditions.isEmpty {
            definition.status = DefinitionStatus.of(definition, among: [], now: SystemTime().now)
        }
        return definition.tree
    }

    /// Whether the object has the address or the CAs of the source's API server.
    private func describesAPIServer(_ identity: ObjectIdentity) -> Bool {
        let path = "\(identity.namespace)/\(identity.name)"
        return switch identity.qualifiedKind {
        case "ConfigMap":
            identity.name == "kube-root-ca.crt" || path == "kube-public/cluster-info"
                || path == "kube-system/extension-apiserver-authentication"
        case "Endpoints", "EndpointSlice.discovery.k8s.io": path == "default/kubernetes"
        default: false
        }
    }
}

extension CoreV1.Secret {
    /// Tools keep copies of a whole object in annotations, so only those with these prefixes are copied.
    private static let keptAnnotations = ["kubernetes.io/service-account.", "meta.helm.sh/"]

    /// Returns the Secret with empty values; nil if it is of no use without them.
    fileprivate func withoutValues() -> CoreV1.Secret? {
        guard type != "helm.sh/release.v1", type != "bootstrap.kubernetes.io/token" else { return nil }
        var secret = self
        let keys: [String] = type == "kubernetes.io/service-account-token" ? [] : Array(data.keys) + stringData.keys
        secret.data = Dictionary(keys.map { ($0, $0.hasPrefix(".docker") ? Array("{}".utf8) : []) }) { first, _ in first
        }
        secret.stringData = [:]
        // So that the real values can be applied.
        secret.immutable = nil
        secret.metadata.managedFields = []
        secret.metadata.annotations = metadata.annotations.filter { key, _ in
            Self.keptAnnotations.contains { key.hasPrefix($0) }
        }
        return secret
    }
}

extension CoreV1.Node {
    /// No CSI driver runs, so pods must not wait for attachments.
    fileprivate func simulated() -> CoreV1.Node {
        var node = self
        node.metadata.annotations[CoreV1.Node.simulatedAnnotation] = "true"
        node.metadata.annotations[Self.attachmentAnnotation] = nil
        node.status.volumesAttached = []
        node.status.volumesInUse = []
        return node
    }
}
