import Kubernetes
import Wire

/// What the plan of an undelete needs to know about an object. It has none of the object's data.
package struct ObjectOutline: Codable, Sendable, Equatable {
    package var uid: String = ""
    /// By UID.
    package var owners: [String] = []
    package var isBeingDeleted: Bool = false
    package var exclusion: Exclusion?
    package var detail: Detail?
    /// The namespaces that a cluster-scoped object serves or was installed with.
    package var namespaces: Set<String>?
    /// The role of a ClusterRoleBinding.
    package var clusterRole: String?
    /// The resources whose usage a ResourceQuota knows.
    package var counted: Set<String>?

    /// Why an object is never undeleted.
    package enum Exclusion: Codable, Sendable, Equatable {
        /// The cluster creates it again, or it describes a moment that has passed.
        case transient
        case lost(reason: String)
    }

    package enum Detail: Codable, Sendable, Equatable {
        case claim(volume: String)
        /// The claim is `NAMESPACE/NAME`, and empty if the volume is free.
        case volume(claim: String, claimUID: String, isRetained: Bool)
        case token(account: String)
        case unfinishedJob
        /// The names are those by which kubectl finds the resource.
        case definition(names: [String], isEstablished: Bool)
    }

    /// The collections that only have transient objects.
    package static let transientCollections: Set<String> = [
        "core/events", "coordination.k8s.io/leases", "coordination.k8s.io/leasecandidates",
        "networking.k8s.io/ipaddresses", "storage.k8s.io/volumeattachments", "storage.k8s.io/csinodes",
        "storage.k8s.io/csistoragecapacities", "resource.k8s.io/resourceslices",
        "certificates.k8s.io/certificatesigningrequests", "certificates.k8s.io/podcertificaterequests",
    ]

    package init(uid: String) { self.uid = uid }

    /// - Parameter bytes: A stored object that is not encrypted.
    package init(_ bytes: [UInt8], at key: SnapshotEntry.Key) throws(ProtobufError) {
        let range = try ObjectCodec.parts(at: [1], of: bytes).first ?? 0..<0
        let metadata = MetaV1.ObjectMeta(
            unchecked: try ObjectCodec.message(
                Array(bytes[range]), as: MetaV1.ObjectMeta.messageType, omitting: MetaV1.ManagedFieldsEntry.messageType)
        )
        uid = metadata.uid
        owners = metadata.ownerReferences.map(\.uid)
        isBeingDeleted = metadata.isBeingDeleted
        switch key.collection {
        case "core/pods":
            exclusion = owners.isEmpty ? .lost(reason: "pods are not undeleted: create it again") : .transient
        case "core/nodes": exclusion = .lost(reason: "nodes are not undeleted: restart its kubelet")
        case "core/configmaps": if key.name == "kube-root-ca.crt" { exclusion = .transient }
        case "core/endpoints":
            if metadata.labels["endpoints.kubernetes.io/managed-by"] == "endpoint-controller" { exclusion = .transient }
        case "discovery.k8s.io/endpointslices":
            let manager = metadata.labels["endpointslice.kubernetes.io/managed-by"] ?? ""
            if manager.hasSuffix("-controller.k8s.io") { exclusion = .transient }
        case "core/secrets": add(secret: try Self.view(bytes))
        case "core/persistentvolumes": add(volume: try Self.view(bytes))
        case "core/persistentvolumeclaims":
            let claim: CoreV1.PersistentVolumeClaim = try Self.view(bytes)
            if !claim.spec.volumeName.isEmpty { detail = .claim(volume: claim.spec.volumeName) }
        case "core/resourcequotas":
            let quota: CoreV1.ResourceQuota = try Self.view(bytes)
            counted = Set(quota.status.used.keys)
        case "rbac.authorization.k8s.io/clusterrolebindings":
            let binding: RbacV1.ClusterRoleBinding = try Self.view(bytes)
            clusterRole = binding.roleRef.name
        case "batch/jobs":
            let job: BatchV1.Job = try Self.view(bytes)
            let reached = job.status.conditions.filter(\.isTrue).map(\.type)
            if !reached.contains("Complete"), !reached.contains("Failed") { detail = .unfinishedJob }
        case "apiextensions.k8s.io/customresourcedefinitions":
            let definition: ApiextensionsV1.CustomResourceDefinition = try Self.view(bytes)
            let names = definition.spec.names
            detail = .definition(
                names: [names.plural, names.singular, names.kind.lowercased()] + names.shortNames,
                isEstablished: definition.status.conditions.isTrue("Established"))
        default: if Self.transientCollections.contains(key.collection) { exclusion = .transient }
        }
        if key.namespace.isEmpty {
            let releases = Self.releaseKeys.map { metadata.annotations[$0] ?? metadata.labels[$0] }
            let found: [String?] = try Self.namespaces(in: bytes, at: key) + releases
            namespaces = Set(found.compactMap { $0 })
        }
        if isBeingDeleted, exclusion == nil {
            exclusion = .lost(reason: "it was already being deleted: use an earlier snapshot")
        }
    }

    /// The annotations and labels in which installers name the namespace of a release.
    private static let releaseKeys: [String] = ["meta.helm.sh/release-namespace", "helm.toolkit.fluxcd.io/namespace"]

    private static func namespaces(in bytes: [UInt8], at key: SnapshotEntry.Key) throws(ProtobufError) -> [String?] {
        switch key.collection {
        case "rbac.authorization.k8s.io/clusterrolebindings":
            let binding: RbacV1.ClusterRoleBinding = try view(bytes)
            return binding.subjects.map { $0.namespace }
        case "admissionregistration.k8s.io/mutatingwebhookconfigurations":
            let configuration: AdmissionregistrationV1.MutatingWebhookConfiguration = try view(bytes)
            return configuration.webhooks.map { $0.clientConfig.service?.namespace }
        case "admissionregistration.k8s.io/validatingwebhookconfigurations":
            let configuration: AdmissionregistrationV1.ValidatingWebhookConfiguration = try view(bytes)
            return configuration.webhooks.map { $0.clientConfig.service?.namespace }
        case "apiregistration.k8s.io/apiservices":
            let service: ApiregistrationV1.APIService = try view(bytes)
            return [service.spec.service?.namespace]
        case "apiextensions.k8s.io/customresourcedefinitions":
            let definition: ApiextensionsV1.CustomResourceDefinition = try view(bytes)
            return [definition.spec.conversion?.webhook?.clientConfig?.service?.namespace]
        case "networking.k8s.io/ingressclasses":
            let ingressClass: NetworkingV1.IngressClass = try view(bytes)
            return [ingressClass.spec.parameters?.namespace]
        default: return []
        }
    }

    private static func view<Kind: MessageView>(_ bytes: [UInt8]) throws(ProtobufError) -> Kind {
        Kind(
            unchecked: try ObjectCodec.message(
                bytes, as: Kind.messageType, omitting: ApiextensionsV1.CustomResourceValidation.messageType))
    }

    private mutating func add(secret: CoreV1.Secret) {
        if secret.type == "bootstrap.kubernetes.io/token" {
            exclusion = .lost(reason: "its deletion has revoked this bootstrap token: create a new one")
        }
        if let account = secret.tokenAccount { detail = .token(account: account) }
    }

    private mutating func add(volume: CoreV1.PersistentVolume) {
        let policy = volume.spec.persistentVolumeReclaimPolicy
        let claim = volume.spec.claimRef
        detail = .volume(
            claim: claim.map { "\($0.namespace)/\($0.name)" } ?? "", claimUID: claim?.uid ?? "",
            isRetained: policy == "Retain")
        if policy != "Retain" { exclusion = .lost(reason: "its reclaim policy was \(policy), so its data may be gone") }
    }
}

extension CoreV1.Secret {
    /// The name of the ServiceAccount whose token this is; nil for other Secrets.
    var tokenAccount: String? {
        type == "kubernetes.io/service-account-token"
            ? metadata.annotations["kubernetes.io/service-account.name"] ?? "" : nil
    }
}
