/// The stages of a feature gate that decides about a kind, a field or a rule.
struct GateHistory: Sendable {
    enum Stage: Sendable { case alpha, betaOff, beta, stable, locked }

    /// By the minor version in which they begin. Versions before the oldest target count as that one.
    private let stages: [Int: Stage]

    var since: Int { stages.keys.min() ?? 0 }

    /// Nil if the version does not have the gate.
    func stage(in minor: Int) -> Stage? { stages.keys.lazy.filter { $0 <= minor }.max().flatMap { stages[$0] } }

    static let all: [String: GateHistory] = table.mapValues { GateHistory(stages: $0) }

    /// Gates that are on by default in all targets. Martlet does not have the rules for their other state.
    static let alwaysOn: Set<String> = [
        "PodDeletionCost", "PodLifecycleSleepAction", "PodLifecycleSleepActionAllowZero",
        "RecoverVolumeExpansionFailure", "RelaxedDNSSearchValidation", "RelaxedEnvironmentVariableValidation",
        "SidecarContainers",
    ]

    /// Gates that the server's table lacks and that change no finding. A cluster's whole list may have them.
    static let unrelated: [String] = [
        "APIServerWebhookAuthenticationToken", "ConsistentListFromCacheSkipTimeoutFallback", "CustomCPUCFSQuotaPeriod",
        "DRAFractionalCapacityRange", "DefaultPodSysctls", "EtcdRangeStream", "ExcludeAdmissionWebhookVirtualResources",
        "HPAGeneration", "HPAOptimizedSelectorStore", "HugepageAwareEviction",
        "InPlacePodVerticalScalingMemoryBackedVolumes", "InTreePluginPortworxUnregister",
        "InterPodAffinityHostnameFastPath", "KubeProxyIPVS", "KubeProxyNFTablesLocalhostNodePorts",
        "KubeletAllocatedPodsEndpoint", "NFTablesNetlink", "NodeControllerLeaseCircuitBreaker",
        "NodeLifecycleConditions", "PodGroupPreemptionPolicy", "PodLevelResourcesFixDefaulting",
        "PodLevelResourcesFixKubeletQOSClass", "RuntimeClassInImageCriApi", "SchedulerPreQueueingHints",
        "StaleControllerConsistencyHPA", "UserNamespacesPodSecurityStandards",
    ]

    /// - Source: pkg/features/kube_features.go of Kubernetes v1.36 and v1.37.
    private static let table: [String: [Int: Stage]] = [
        "AtomicWriteVolumeUserFields": [37: .alpha],
        "CRDObservedGenerationTracking": [35: .betaOff, 36: .beta],
        "CSIServiceAccountTokenSecrets": [35: .beta, 36: .locked],
        "ClusterTrustBundle": [33: .betaOff, 37: .stable],
        "ClusterTrustBundleProjection": [33: .betaOff, 37: .stable],
        "CompositePodGroup": [37: .alpha],
        "ContainerRestartRules": [34: .alpha, 35: .beta],
        "ContainerStopSignals": [33: .alpha],
        "CoordinatedLeaderElection": [33: .betaOff],
        "CrossNamespaceVolumeDataSource": [33: .alpha],
        "DRAAdminAccess": [33: .alpha, 34: .beta, 36: .locked],
        "DRAConsumableCapacity": [34: .alpha, 36: .beta],
        "DRADerivedAttributes": [37: .alpha],
        "DRADeviceBindingConditions": [34: .alpha, 36: .beta],
        "DRADeviceCompatibilityGroups": [37: .alpha],
        "DRADeviceTaintRules": [35: .alpha, 36: .betaOff, 37: .stable],
        "DRADeviceTaints": [33: .alpha, 36: .beta, 37: .stable],
        "DRAExtendedResource": [34: .alpha, 36: .beta, 37: .locked],
        "DRAListTypeAttributes": [36: .alpha],
        "DRANodeAllocatableResources": [36: .alpha],
        "DRAOptionalNodeOperations": [37: .alpha],
        "DRAPartitionableDevices": [33: .alpha, 36: .beta],
        "DRAPartitionableDevicesType": [37: .alpha],
        "DRAPrioritizedList": [33: .alpha, 34: .beta, 36: .stable, 37: .locked],
        "DRAResourceClaimDeviceStatus": [33: .beta, 37: .locked],
        "DRAResourceClaimGranularStatusAuthorization": [36: .beta],
        "DRAResourcePoolStatus": [36: .alpha],
        "DRAWorkloadResourceClaims": [36: .alpha, 37: .betaOff],
        "DynamicResourceAllocation": [33: .betaOff, 34: .stable, 35: .locked],
        "EmptyDirVolumeMode": [37: .alpha],
        "EnvFiles": [34: .alpha, 35: .beta],
        "EvictionRequestAPI": [37: .alpha],
        "GRPCContainerProbeTLS": [37: .alpha],
        "GangScheduling": [35: .alpha],
        "GenericWorkload": [35: .alpha, 37: .betaOff],
        "H2CContainerProbe": [37: .alpha],
        "HPAConfigurableTolerance": [33: .alpha, 35: .beta, 37: .locked],
        "HPAScaleToZero": [33: .alpha, 37: .beta],
        "HostnameOverride": [34: .alpha, 35: .beta, 37: .locked],
        "ImageVolume": [33: .betaOff, 35: .beta, 36: .locked],
        "ImageVolumeWithDigest": [35: .alpha],
        "InPlacePodLevelResourcesVerticalScaling": [35: .alpha, 36: .beta],
        "InPlacePodVerticalScaling": [33: .beta, 35: .locked],
        "InPlacePodVerticalScalingSchedulerPreemption": [37: .alpha],
        "JobManagedBy": [33: .beta, 35: .locked],
        "JobPodReplacementPolicy": [33: .beta, 34: .locked],
        "MatchLabelKeysInPodTopologySpread": [33: .beta],
        "MatchLabelKeysInPodTopologySpreadSelectorMerge": [34: .beta],
        "MaxUnavailableStatefulSet": [33: .alpha, 35: .betaOff, 37: .beta],
        "MutableCSINodeAllocatableCount": [33: .alpha, 34: .betaOff, 35: .beta, 36: .locked],
        "MutablePVNodeAffinity": [35: .alpha],
        "MutablePodResourcesForSuspendedJobs": [35: .alpha, 36: .beta],
        "MutatingAdmissionPolicy": [33: .alpha, 34: .betaOff, 36: .stable],
        "PodCertificateRequest": [34: .alpha, 35: .betaOff, 37: .stable],
        "PodLevelResources": [33: .alpha, 34: .beta],
        "PreferSameTrafficDistribution": [33: .alpha, 34: .beta, 35: .locked],
        "ProcMountType": [33: .beta, 36: .locked],
        "RelaxedServiceNameValidation": [34: .alpha, 36: .beta, 37: .locked],
        "ResourceHealthStatus": [33: .alpha, 36: .beta],
        "ResourceHealthStatusMessage": [36: .beta],
        "RestartAllContainersOnContainerExits": [35: .alpha, 36: .beta],
        "SELinuxChangePolicy": [33: .beta, 36: .locked],
        "SELinuxMount": [33: .betaOff, 37: .stable],
        "SELinuxMountReadWriteOncePod": [33: .beta, 36: .locked],
        "StatefulSetRecreateStrategy": [37: .alpha],
        "StorageVersionAPI": [33: .alpha],
        "StorageVersionMigrator": [33: .alpha, 35: .betaOff, 37: .stable],
        "StrictIPCIDRValidation": [33: .alpha, 36: .beta],
        "SupplementalGroupsPolicy": [33: .beta, 35: .locked],
        "TaintTolerationComparisonOperators": [35: .alpha],
        "TopologyAwareWorkloadScheduling": [36: .alpha],
        "UserNamespacesHostNetworkSupport": [35: .alpha],
        "UserNamespacesSupport": [33: .beta, 36: .locked],
        "VolumeAttributesClass": [33: .betaOff, 34: .stable, 36: .locked],
        "VolumeBindMountOptions": [37: .alpha],
        "VolumeLimitScaling": [35: .alpha, 37: .beta],
        "WorkloadAwarePreemption": [36: .alpha],
        "WorkloadWithJob": [36: .alpha],
    ]
}
