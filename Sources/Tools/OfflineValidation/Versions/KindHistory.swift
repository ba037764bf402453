import Manifests
import Wire

/// The minor versions of Kubernetes that have some kinds in one API version.
struct KindHistory: Sendable {
    let apiVersion: String
    let kinds: [String]
    let since: Int
    /// The last version that has them.
    let until: Int
    let gate: String?
    /// The version in the server's schema that has the same fields.
    let like: String?

    private init(
        _ apiVersion: String, _ kinds: String, since: Int = 0, until: Int = .max, gate: String? = nil,
        like: String? = nil
    ) {
        self.apiVersion = apiVersion
        self.kinds = kinds.split(separator: " ").map(String.init)
        self.since = since
        self.until = until
        self.gate = gate
        self.like = like
    }

    /// Nil for a kind that all targets serve, or none has ever had.
    static func of(_ identity: ObjectIdentity) -> KindHistory? {
        byVersion[identity.apiVersion]?.first { $0.kinds.contains(identity.kind) }
    }

    /// Returns the most stable API version that a target has for a kind.
    static func preferredVersion(of kind: String, in target: Target) -> String? {
        let constant = Schema.resourceTypes.filter {
            $0.kind == kind && of(ObjectIdentity(apiVersion: $0.apiVersion, kind: kind)) == nil
        }
        return constant.max { ($0.group, $0.version) < ($1.group, $1.version) }?.apiVersion
            ?? all.first { $0.kinds.contains(kind) && $0.exists(in: target) }?.apiVersion
    }

    func exists(in target: Target) -> Bool { (since...until).contains(target.version.minor) }

    /// Alpha and beta versions are off by default. A cluster that sets their gate is assumed to serve them.
    func isServed(by target: Target) -> Bool {
        guard exists(in: target), let gate else { return false }
        return apiVersion.hasSuffix("/v1") ? target.isOn(gate) : target.isSwitchedOn(gate)
    }

    private static let byVersion: [String: [KindHistory]] = Dictionary(grouping: all, by: \.apiVersion)
    private static let devices: String = "DeviceClass ResourceClaim ResourceClaimTemplate ResourceSlice"
    private static let mutating: String = "MutatingAdmissionPolicy MutatingAdmissionPolicyBinding"
    private static let validating: String = "ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding"

    /// The versions of a kind begin with the most stable one.
    ///
    /// - Source: Kubernetes' OpenAPI schemas of each version, and the lifecycle data in k8s.io/api.
    static let all: [KindHistory] = [
        Self("admissionregistration.k8s.io/v1", mutating, since: 36, gate: "MutatingAdmissionPolicy"),
        Self("admissionregistration.k8s.io/v1beta1", mutating, since: 34, gate: "MutatingAdmissionPolicy", like: "v1"),
        Self("admissionregistration.k8s.io/v1alpha1", mutating, gate: "MutatingAdmissionPolicy", like: "v1"),
        Self("admissionregistration.k8s.io/v1beta1", validating, until: 33, like: "v1"),
        Self("admissionregistration.k8s.io/v1alpha1", validating, until: 31),
        Self(
            "admissionregistration.k8s.io/v1beta1", "MutatingWebhookConfiguration ValidatingWebhookConfiguration",
            until: 21),
        Self("apiextensions.k8s.io/v1beta1", "CustomResourceDefinition", until: 21),
        Self("apiregistration.k8s.io/v1beta1", "APIService", until: 21),
        Self("apps/v1beta2", "ControllerRevision DaemonSet Deployment ReplicaSet StatefulSet", until: 15),
        Self("apps/v1beta1", "ControllerRevision Deployment StatefulSet", until: 15),
        Self("authentication.k8s.io/v1beta1", "SelfSubjectReview", until: 32),
        Self("authentication.k8s.io/v1beta1", "TokenReview", until: 21),
        Self(
            "authorization.k8s.io/v1beta1",
            "LocalSubjectAccessReview SelfSubjectAccessReview SelfSubjectRulesReview SubjectAccessReview", until: 21),
        Self("autoscaling/v2beta2", "HorizontalPodAutoscaler", until: 25),
        Self("autoscaling/v2beta1", "HorizontalPodAutoscaler", until: 24),
        Self("batch/v1beta1", "CronJob", until: 24),
        Self("batch/v2alpha1", "CronJob", until: 20),
        Self("certificates.k8s.io/v1beta1", "CertificateSigningRequest", until: 21),
        Self("certificates.k8s.io/v1", "ClusterTrustBundle", since: 37, gate: "ClusterTrustBundle"),
        Self("certificates.k8s.io/v1beta1", "ClusterTrustBundle", gate: "ClusterTrustBundle"),
        Self("certificates.k8s.io/v1alpha1", "ClusterTrustBundle", until: 36, gate: "ClusterTrustBundle"),
        Self("certificates.k8s.io/v1", "PodCertificateRequest", since: 37, gate: "PodCertificateRequest"),
        Self("certificates.k8s.io/v1beta1", "PodCertificateRequest", since: 35, gate: "PodCertificateRequest"),
        Self(
            "certificates.k8s.io/v1alpha1", "PodCertificateRequest", since: 34, until: 34, gate: "PodCertificateRequest"
        ),
        Self("coordination.k8s.io/v1beta1", "Lease", until: 21),
        Self("coordination.k8s.io/v1beta1", "LeaseCandidate", gate: "CoordinatedLeaderElection"),
        Self("coordination.k8s.io/v1alpha2", "LeaseCandidate", gate: "CoordinatedLeaderElection"),
        Self("discovery.k8s.io/v1beta1", "EndpointSlice", until: 24),
        Self("events.k8s.io/v1beta1", "Event", until: 24),
        Self("extensions/v1beta1", "Ingress", until: 21),
        Self("extensions/v1beta1", "DaemonSet Deployment NetworkPolicy PodSecurityPolicy ReplicaSet", until: 15),
        Self("flowcontrol.apiserver.k8s.io/v1beta3", "FlowSchema PriorityLevelConfiguration", until: 31),
        Self("flowcontrol.apiserver.k8s.io/v1beta2", "FlowSchema PriorityLevelConfiguration", until: 28),
        Self("flowcontrol.apiserver.k8s.io/v1beta1", "FlowSchema PriorityLevelConfiguration", until: 25),
        Self("internal.apiserver.k8s.io/v1alpha1", "StorageVersion", gate: "StorageVersionAPI"),
        Self("lifecycle.k8s.io/v1alpha1", "Eviction EvictionRequest", since: 37, gate: "EvictionRequestAPI"),
        Self("networking.k8s.io/v1beta1", "IPAddress ServiceCIDR", until: 36, like: "v1"),
        Self("networking.k8s.io/v1beta1", "Ingress IngressClass", until: 21),
        Self("node.k8s.io/v1beta1", "RuntimeClass", until: 24),
        Self("policy/v1beta1", "PodDisruptionBudget PodSecurityPolicy", until: 24),
        Self("rbac.authorization.k8s.io/v1beta1", "ClusterRole ClusterRoleBinding Role RoleBinding", until: 21),
        Self("resource.k8s.io/v1", devices, since: 34, gate: "DynamicResourceAllocation"),
        Self("resource.k8s.io/v1beta2", devices, gate: "DynamicResourceAllocation", like: "v1"),
        Self("resource.k8s.io/v1beta1", devices, gate: "DynamicResourceAllocation"),
        Self("resource.k8s.io/v1alpha3", devices, until: 33, gate: "DynamicResourceAllocation"),
        Self("resource.k8s.io/v1", "DeviceTaintRule", since: 37, gate: "DRADeviceTaintRules"),
        Self("resource.k8s.io/v1beta2", "DeviceTaintRule", since: 36, gate: "DRADeviceTaintRules"),
        Self("resource.k8s.io/v1alpha3", "DeviceTaintRule", gate: "DRADeviceTaints"),
        Self("resource.k8s.io/v1alpha3", "ResourcePoolStatusRequest", since: 36, gate: "DRAResourcePoolStatus"),
        Self("scheduling.k8s.io/v1beta1", "PriorityClass", until: 21),
        Self("scheduling.k8s.io/v1beta1", "PodGroup Workload", since: 37, gate: "GenericWorkload"),
        Self("scheduling.k8s.io/v1alpha3", "PodGroup Workload", since: 37, gate: "GenericWorkload"),
        Self("scheduling.k8s.io/v1alpha3", "CompositePodGroup", since: 37, gate: "CompositePodGroup"),
        Self("scheduling.k8s.io/v1alpha2", "PodGroup Workload", since: 36, until: 36, gate: "GenericWorkload"),
        Self("scheduling.k8s.io/v1alpha1", "Workload", since: 35, until: 35, gate: "GenericWorkload"),
        Self("storage.k8s.io/v1beta1", "CSIDriver CSINode StorageClass VolumeAttachment", until: 21),
        Self("storage.k8s.io/v1beta1", "CSIStorageCapacity", until: 26),
        Self("storage.k8s.io/v1", "VolumeAttributesClass", since: 34, gate: "VolumeAttributesClass"),
        Self("storage.k8s.io/v1beta1", "VolumeAttributesClass", until: 36, gate: "VolumeAttributesClass", like: "v1"),
        Self("storage.k8s.io/v1alpha1", "VolumeAttributesClass", until: 34, gate: "VolumeAttributesClass", like: "v1"),
        Self(
            "storagemigration.k8s.io/v1", "StorageVersionMigration", since: 37, gate: "StorageVersionMigrator",
            like: "v1beta1"),
        Self("storagemigration.k8s.io/v1beta1", "StorageVersionMigration", since: 35, gate: "StorageVersionMigrator"),
        Self("storagemigration.k8s.io/v1alpha1", "StorageVersionMigration", until: 34, gate: "StorageVersionMigrator"),
    ]
}
