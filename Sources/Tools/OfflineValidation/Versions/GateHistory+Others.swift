import Kubernetes

extension GateHistory {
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
}
