import Wire

/// The minor versions of Kubernetes that have a field.
struct FieldHistory: Sendable {
    let type: MessageType
    let name: String
    let since: Int
    /// The last version that has it.
    let until: Int
    /// The gate without which it is dropped, unless the server's `DisabledFields` does that.
    let gate: String?

    private init(_ type: String, _ name: String, since: Int = 0, until: Int = .max, gate: String? = nil) {
        self.type = Schema.messageType("kubernetes.\(type)")
        self.name = name
        self.since = since
        self.until = until
        self.gate = gate
    }

    /// False if the server's schema lacks the field.
    func hasDecodingProblem(_ value: Value) -> Bool {
        guard type.path(to: name) != nil else { return false }
        var alone = ValueMap()
        alone[name] = value
        let (fields, issues) = MalformedField.all(in: Value.map(alone).json, as: type)
        return !fields.isEmpty || !issues.isEmpty
    }

    /// The histories of each type's own fields. A type that only contains such types has an empty list.
    static let byType: [MessageType: [FieldHistory]] = {
        var table = Dictionary(grouping: all, by: \.type)
        var count = 0
        while count < table.count {
            count = table.count
            for type in Schema.messageTypes where table[type] == nil {
                if type.fields.contains(where: { $0.type.flatMap { table[$0] } != nil }) { table[type] = [] }
            }
        }
        return table
    }()

    /// - Source: Kubernetes' OpenAPI schemas of each version, and the gates that k8s.io/api names for the fields.
    private static let all: [FieldHistory] = [
        Self("apiextensions.v1.CustomResourceDefinitionCondition", "observedGeneration", since: 35),
        Self("apiextensions.v1.CustomResourceDefinitionStatus", "observedGeneration", since: 35),
        Self("authentication.v1.TokenRequestSpec", "attestations", since: 37),
        Self("autoscaling.v2.HorizontalPodAutoscalerCondition", "observedGeneration", since: 37),
        Self("batch.v1.JobSpec", "managedBy", gate: "JobManagedBy"),
        Self("batch.v1.JobSpec", "podReplacementPolicy", gate: "JobPodReplacementPolicy"),
        Self("batch.v1.JobSpec", "scheduling", since: 37, gate: "WorkloadWithJob"),
        Self("core.v1.ClusterTrustBundleProjection", "user", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.ConfigMapVolumeSource", "defaultUser", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.Container", "resizePolicy", gate: "InPlacePodVerticalScaling"),
        Self("core.v1.Container", "restartPolicyRules", since: 34),
        Self("core.v1.DownwardAPIVolumeFile", "user", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.DownwardAPIVolumeSource", "defaultUser", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.EmptyDirVolumeSource", "mode", since: 37, gate: "EmptyDirVolumeMode"),
        Self("core.v1.EnvVarSource", "fileKeyRef", since: 34, gate: "EnvFiles"),
        Self("core.v1.EphemeralContainer", "restartPolicyRules", since: 34),
        Self("core.v1.GRPCAction", "mode", since: 37, gate: "GRPCContainerProbeTLS"),
        Self("core.v1.HTTPGetAction", "protocol", since: 37, gate: "H2CContainerProbe"),
        Self("core.v1.KeyToPath", "user", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.NodeAllocatableResourceClaimStatus", "mapping", since: 37),
        Self("core.v1.NodeAllocatableResourceClaimStatus", "overhead", since: 37),
        Self("core.v1.NodeAllocatableResourceClaimStatus", "resources", until: 36),
        Self(
            "core.v1.NodeSpec", "podPreemptionPolicy", since: 37, gate: "InPlacePodVerticalScalingSchedulerPreemption"),
        Self("core.v1.NodeStatus", "declaredFeatures", since: 35),
        Self("core.v1.NodeSystemInfo", "runningInUserNamespace", since: 37),
        Self("core.v1.PersistentVolumeClaimSpec", "volumeAttributesClassName", gate: "VolumeAttributesClass"),
        Self("core.v1.PersistentVolumeClaimStatus", "healthStatus", since: 37),
        Self("core.v1.PersistentVolumeSpec", "volumeAttributesClassName", gate: "VolumeAttributesClass"),
        Self("core.v1.PodCertificateProjection", "user", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.PodCertificateProjection", "userAnnotations", since: 35),
        Self("core.v1.PodSecurityContext", "seLinuxChangePolicy", gate: "SELinuxChangePolicy"),
        Self("core.v1.PodSecurityContext", "supplementalGroupsPolicy", gate: "SupplementalGroupsPolicy"),
        Self("core.v1.PodSpec", "evictionResponders", since: 37, gate: "EvictionRequestAPI"),
        Self("core.v1.PodSpec", "hostUsers", gate: "UserNamespacesSupport"),
        Self("core.v1.PodSpec", "hostnameOverride", since: 34),
        Self("core.v1.PodSpec", "resourceClaims", gate: "DynamicResourceAllocation"),
        Self("core.v1.PodSpec", "schedulingGroup", since: 36),
        Self("core.v1.PodSpec", "workloadRef", since: 35, until: 35, gate: "GenericWorkload"),
        Self("core.v1.PodStatus", "allocatedResources", since: 35),
        Self("core.v1.PodStatus", "extendedResourceClaimStatus", since: 34),
        Self("core.v1.PodStatus", "nodeAllocatableResourceClaimStatuses", since: 36),
        Self("core.v1.PodStatus", "resources", since: 35),
        Self("core.v1.PodStatus", "volumeHealth", since: 37),
        Self("core.v1.ProjectedVolumeSource", "defaultUser", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.ResourceHealth", "message", since: 36),
        Self("core.v1.ResourceRequirements", "claims", gate: "DynamicResourceAllocation"),
        Self("core.v1.SecretVolumeSource", "defaultUser", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.SecurityContext", "procMount", gate: "ProcMountType"),
        Self("core.v1.ServiceAccountTokenProjection", "user", since: 37, gate: "AtomicWriteVolumeUserFields"),
        Self("core.v1.Volume", "image", gate: "ImageVolume"),
        Self("core.v1.VolumeMount", "bindMountOptions", since: 37, gate: "VolumeBindMountOptions"),
        Self("core.v1.VolumeMountStatus", "volumeStatus", since: 36),
        Self("core.v1.VolumeProjection", "podCertificate", since: 34),
        Self("resource.v1.AllocatedDeviceStatus", "shareID", since: 34),
        Self("resource.v1.AllocationResult", "allocationTimestamp", since: 34),
        Self("resource.v1.Device", "allowMultipleAllocations", since: 34),
        Self("resource.v1.Device", "bindingConditions", since: 34),
        Self("resource.v1.Device", "bindingFailureConditions", since: 34),
        Self("resource.v1.Device", "bindsToNode", since: 34),
        Self("resource.v1.Device", "nodeAllocatableResourceMappings", since: 36, until: 36),
        Self("resource.v1.Device", "nodeAllocatableResources", since: 37, gate: "DRANodeAllocatableResources"),
        Self("resource.v1.DeviceAttribute", "bools", since: 36),
        Self("resource.v1.DeviceAttribute", "ints", since: 36),
        Self("resource.v1.DeviceAttribute", "strings", since: 36),
        Self("resource.v1.DeviceAttribute", "versions", since: 36),
        Self("resource.v1.DeviceCapacity", "requestPolicy", since: 34),
        Self("resource.v1.DeviceClassSpec", "extendedResourceName", since: 34),
        Self("resource.v1.DeviceConstraint", "distinctAttribute", since: 34),
        Self(
            "resource.v1.DeviceCounterConsumption", "compatibilityGroups", since: 37,
            gate: "DRADeviceCompatibilityGroups"),
        Self("resource.v1.DeviceRequestAllocationResult", "bindingConditions", since: 34),
        Self("resource.v1.DeviceRequestAllocationResult", "bindingFailureConditions", since: 34),
        Self("resource.v1.DeviceRequestAllocationResult", "consumedCapacity", since: 34),
        Self("resource.v1.DeviceRequestAllocationResult", "shareID", since: 34),
        Self(
            "resource.v1.DeviceRequestAllocationResult", "skipNodeOperations", since: 37,
            gate: "DRAOptionalNodeOperations"),
        Self("resource.v1.DeviceSubRequest", "capacity", since: 34),
        Self("resource.v1.DeviceSubRequest", "derivedAttributes", since: 37, gate: "DRADerivedAttributes"),
        Self("resource.v1.ExactDeviceRequest", "adminAccess", gate: "DRAAdminAccess"),
        Self("resource.v1.ExactDeviceRequest", "capacity", since: 34),
        Self("resource.v1.ExactDeviceRequest", "derivedAttributes", since: 37, gate: "DRADerivedAttributes"),
        Self("resource.v1.ResourceSliceSpec", "partitionTypeAttribute", since: 37, gate: "DRAPartitionableDevicesType"),
        Self("resource.v1.ResourceSliceSpec", "skipNodeOperations", since: 37, gate: "DRAOptionalNodeOperations"),
        Self("storage.v1.CSIDriverSpec", "nodeAllocatableUpdatePeriodSeconds", gate: "MutableCSINodeAllocatableCount"),
        Self("storage.v1.CSIDriverSpec", "preventPodSchedulingIfMissing", since: 36),
        Self("storage.v1.CSIDriverSpec", "seLinuxMount", gate: "SELinuxMountReadWriteOncePod"),
        Self(
            "storage.v1.CSIDriverSpec", "serviceAccountTokenInSecrets", since: 35, gate: "CSIServiceAccountTokenSecrets"
        ),
        Self("storage.v1.CSINode", "status", since: 37),
    ]
}
