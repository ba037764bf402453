extension FeatureGate {
    /// A row has a gate's stage and default in the served version, and what a change does: see ``Effect``. Without that
    /// word, the feature can't be changed.
    ///
    /// A gate that decides about a kind, a field or a rule has its ``GateHistory`` in place of stage and default.
    ///
    /// - Source: pkg/features/kube_features.go, and the gates of apiserver, apiextensions-apiserver, client-go,
    ///   component-base and controller-manager.
    static let table = """
        AllAlpha alpha off elsewhere
        AllBeta beta off elsewhere
        AggregatedDiscoveryRemoveBetaType deprecated on locked
        AllowDNSOnlyNodeCSR deprecated off
        AllowInsecureKubeletCertificateSigningRequests deprecated off
        AllowOverwriteTerminationGracePeriodSeconds deprecated off locked
        AllowParsingUserUIDFromCertAuth beta on
        AllowServiceExternalIPs stable on elsewhere
        AllowUnsafeMalformedObjectDeletion alpha off
        AnonymousAuthConfigurableEndpoints stable on locked
        AnyVolumeDataSource stable on locked
        APIResponseCompression beta on
        APIServerIdentity beta on
        APIServerTracing stable on locked
        APIServingWithRoutine alpha off elsewhere
        AtomicFIFO beta on elsewhere
        AtomicWriteVolumeUserFields 37:alpha
        AuthorizeNodeWithSelectors stable on locked
        AuthorizePodWebsocketUpgradeCreatePermission beta on
        AuthorizeWithSelectors stable on locked
        BtreeWatchCache stable on locked
        CBORServingAndStorage alpha off
        ChangeContainerStatusOnKubeletRestart deprecated off elsewhere
        ClearingNominatedNodeNameAfterBinding beta on
        ClientsAllowCARotation beta on elsewhere
        ClientsAllowCBOR alpha off elsewhere
        ClientsAllowTLSCacheGC beta on elsewhere
        ClientsPreferCBOR alpha off elsewhere
        CloudControllerManagerWatchBasedRoutesReconciliation alpha off elsewhere
        CloudControllerManagerWebhook alpha off elsewhere
        ClusterTrustBundle 33:betaOff 37:stable
        ClusterTrustBundleProjection 33:betaOff 37:stable
        ComponentFlagz beta on
        ComponentStatusz beta on
        CompositePodGroup 37:alpha
        ConcurrentWatchObjectDecode beta off elsewhere
        ConsistentListFromCache stable on locked
        ConstrainedImpersonation beta on
        ContainerCheckpoint beta on elsewhere
        ContainerRestartRules switch 34:alpha 35:beta
        ContainerStopSignals switch 33:alpha
        ContextualLogging beta on elsewhere
        ControllerManagerReleaseLeaderElectionLockOnExit alpha off elsewhere
        CoordinatedLeaderElection 33:betaOff
        CPUCFSQuotaPeriod stable on elsewhere
        CPUManagerPolicyAlphaOptions alpha off elsewhere
        CPUManagerPolicyBetaOptions beta on elsewhere
        CPUManagerPolicyOptions stable on locked
        CRDObservedGenerationTracking switch 35:betaOff 36:beta
        CRDValidationRatcheting stable on locked
        CRIListStreaming alpha off elsewhere
        CrossNamespaceVolumeDataSource switch 33:alpha
        CSIServiceAccountTokenSecrets 35:beta 36:locked
        CSIVolumeHealth alpha off elsewhere
        CustomResourceFieldSelectors stable on locked
        DeclarativeValidation stable on locked
        DeclarativeValidationBeta beta on elsewhere
        DeclarativeValidationTakeover deprecated off elsewhere
        DeploymentReplicaSetTerminatingReplicas beta on
        DetectCacheInconsistency beta on elsewhere
        DisableAllocatorDualWrite stable on locked
        DisableCPUQuotaWithExclusiveCPUs deprecated on elsewhere
        DisableNodeKubeProxyVersion deprecated on locked
        DRAAdminAccess 33:alpha 34:beta 36:locked
        DRAConsumableCapacity switch 34:alpha 36:beta
        DRADerivedAttributes 37:alpha
        DRADeviceBindingConditions switch 34:alpha 36:beta
        DRADeviceCompatibilityGroups 37:alpha
        DRADeviceTaintRules 35:alpha 36:betaOff 37:stable
        DRADeviceTaints switch 33:alpha 36:beta 37:stable
        DRAExtendedResource switch 34:alpha 36:beta 37:locked
        DRAListTypeAttributes 36:alpha
        DRANodeAllocatableResources 36:alpha
        DRAOptionalNodeOperations 37:alpha
        DRAPartitionableDevices switch 33:alpha 36:beta
        DRAPartitionableDevicesType 37:alpha
        DRAPrioritizedList switch 33:alpha 34:beta 36:stable 37:locked
        DRAResourceClaimDeviceStatus switch 33:beta 37:locked
        DRAResourceClaimGranularStatusAuthorization switch 36:beta
        DRAResourcePoolStatus 36:alpha
        DRASchedulerFilterTimeout beta on elsewhere
        DRAWorkloadResourceClaims switch 36:alpha 37:betaOff
        DynamicResourceAllocation 33:betaOff 34:stable 35:locked
        EmptyDirVolumeMode 37:alpha
        EnvFiles switch 34:alpha 35:beta
        EventedPLEG alpha off elsewhere
        EvictionRequestAPI 37:alpha
        ExecProbeTimeout stable on locked
        ExtendWebSocketsToKubelet beta on
        ExternalServiceAccountTokenSigner stable on locked
        GangScheduling switch 35:alpha
        GenericWorkload switch 35:alpha 37:betaOff
        GitRepoVolumeDriver deprecated off locked
        GracefulNodeShutdown beta on elsewhere
        GracefulNodeShutdownBasedOnPodPriority beta on elsewhere
        GRPCContainerProbeTLS 37:alpha
        H2CContainerProbe 37:alpha
        HostnameOverride switch 34:alpha 35:beta 37:locked
        HPAConfigurableTolerance switch 33:alpha 35:beta 37:locked
        HPAScaleToZero 33:alpha 37:beta
        ImageMaximumGCAge stable on locked
        ImageVolume 33:betaOff 35:beta 36:locked
        ImageVolumeWithDigest switch 35:alpha
        InformerResourceVersion stable on elsewhere
        InOrderInformers stable on locked
        InOrderInformersBatchProcess beta on elsewhere
        InPlacePodLevelResourcesVerticalScaling switch 35:alpha 36:beta
        InPlacePodVerticalScaling 33:beta 35:locked
        InPlacePodVerticalScalingExclusiveCPUs alpha off elsewhere
        InPlacePodVerticalScalingExclusiveMemory alpha off elsewhere
        InPlacePodVerticalScalingInitContainers beta on
        InPlacePodVerticalScalingSchedulerPreemption 37:alpha
        JobBackoffLimitPerIndex stable on locked
        JobManagedBy 33:beta 35:locked
        JobPodReplacementPolicy 33:beta 34:locked
        JobSuccessPolicy stable on locked
        KMSv1 deprecated off
        KubeletCgroupDriverFromCRI stable on locked
        KubeletCrashLoopBackOffMax beta on elsewhere
        KubeletEnsureSecretPulledImages beta on elsewhere
        KubeletFineGrainedAuthz stable on locked
        KubeletInUserNamespace alpha off elsewhere
        KubeletPodResourcesDynamicResources stable on locked
        KubeletPodResourcesGet stable on locked
        KubeletPodResourcesListUseActivePods deprecated on elsewhere
        KubeletPSI stable on locked
        KubeletRegistrationGetOnExistsOnly deprecated off elsewhere
        KubeletSeparateDiskGC beta on elsewhere
        KubeletServiceAccountTokenForCredentialProviders beta on elsewhere
        KubeletTracing stable on locked
        ListFromCacheSnapshot beta on elsewhere
        LocalStorageCapacityIsolationFSQuotaMonitoring beta off elsewhere
        LogarithmicScaleDown stable on locked
        LoggingAlphaOptions alpha off elsewhere
        LoggingBetaOptions beta on elsewhere
        ManifestBasedAdmissionControlConfig alpha off
        MatchLabelKeysInPodAffinity stable on locked
        MatchLabelKeysInPodTopologySpread switch 33:beta
        MatchLabelKeysInPodTopologySpreadSelectorMerge switch 34:beta
        MaxUnavailableStatefulSet 33:alpha 35:betaOff 37:beta
        MemoryQoS alpha off elsewhere
        MultiCIDRServiceAllocator stable on locked
        MutableCSINodeAllocatableCount 33:alpha 34:betaOff 35:beta 36:locked
        MutablePodResourcesForSuspendedJobs 35:alpha 36:beta
        MutablePVNodeAffinity 35:alpha
        MutableSchedulingDirectivesForSuspendedJobs beta on
        MutatingAdmissionPolicy 33:alpha 34:betaOff 36:stable
        NativeHistograms alpha off elsewhere
        NFTablesProxyMode stable on locked
        NodeDeclaredFeatures beta on
        NodeInclusionPolicyInPodTopologySpread stable on locked
        NodeLogQuery stable on locked
        NodeSwap stable on locked
        NominatedNodeNameForExpectation beta on
        OpenAPIEnums beta on
        OpportunisticBatching beta on elsewhere
        OrderedNamespaceDeletion stable on locked
        PersistentVolumeClaimUnusedSinceTime alpha off
        PLEGOnDemandRelist beta on elsewhere
        PodAndContainerStatsFromCRI alpha off elsewhere
        PodCertificateRequest 34:alpha 35:betaOff 37:stable
        PodDeletionCost beta on
        PodLevelResourceManagers alpha off elsewhere
        PodLevelResources switch 33:alpha 34:beta
        PodLifecycleSleepAction stable on locked
        PodLifecycleSleepActionAllowZero stable on locked
        PodLogsQuerySplitStreams alpha off
        PodObservedGenerationTracking stable on locked
        PodReadyToStartContainersCondition beta on elsewhere
        PodsAPI alpha off elsewhere
        PodSchedulingReadiness stable on locked
        PodTopologyLabelsAdmission beta on
        PortForwardWebsockets beta on
        PreferSameTrafficDistribution 33:alpha 34:beta 35:locked
        PreventStaticPodAPIReferences beta on
        ProcMountType 33:beta 36:locked
        QOSReserved alpha off elsewhere
        RecoverVolumeExpansionFailure stable on locked
        RecursiveReadOnlyMounts stable on locked
        ReduceDefaultCrashLoopBackOffDecay alpha off elsewhere
        RelaxedDNSSearchValidation stable on locked
        RelaxedEnvironmentVariableValidation stable on locked
        RelaxedServiceNameValidation 34:alpha 36:beta 37:locked
        ReloadKubeletClientCAFile beta on elsewhere
        ReloadKubeletServerCertificateFile beta on elsewhere
        RemoteRequestHeaderUID beta on
        ResilientWatchCacheInitialization stable on locked
        ResourceHealthStatus switch 33:alpha 36:beta
        ResourceHealthStatusMessage switch 36:beta
        RestartAllContainersOnContainerExits switch 35:alpha 36:beta
        RetryGenerateName stable on locked
        RotateKubeletServerCertificate beta on elsewhere
        RuntimeClassInImageCriAPI alpha off elsewhere
        SchedulerAsyncAPICalls beta off elsewhere
        SchedulerAsyncPreemption beta on elsewhere
        SchedulerPopFromBackoffQ beta on elsewhere
        SchedulerQueueingHints stable on locked
        SELinuxChangePolicy 33:beta 36:locked
        SELinuxMount 33:betaOff 37:stable
        SELinuxMountReadWriteOncePod 33:beta 36:locked
        SeparateCacheWatchRPC deprecated off locked
        SeparateTaintEvictionController stable on locked
        ServiceAccountNodeAudienceRestriction beta on
        ServiceAccountTokenJTI stable on locked
        ServiceAccountTokenNodeBinding stable on locked
        ServiceAccountTokenNodeBindingValidation stable on locked
        ServiceAccountTokenPodNodeInfo stable on locked
        ServiceCIDRStatusFieldWiping deprecated on
        ShardedListAndWatch alpha off
        SidecarContainers stable on locked
        SizeBasedListCostEstimate beta on elsewhere
        StaleControllerConsistencyDaemonSet beta on elsewhere
        StaleControllerConsistencyJob beta on elsewhere
        StaleControllerConsistencyReplicaSet beta on elsewhere
        StaleControllerConsistencyStatefulSet beta on elsewhere
        StatefulSetRecreateStrategy 37:alpha
        StatefulSetSemanticRevisionComparison beta on
        StorageCapacityScoring alpha off
        StorageNamespaceIndex deprecated on elsewhere
        StorageVersionAPI 33:alpha
        StorageVersionHash beta on
        StorageVersionMigrator switch 33:alpha 35:betaOff 37:stable
        StreamingCollectionEncodingToJSON stable on locked
        StreamingCollectionEncodingToProtobuf stable on locked
        StrictIPCIDRValidation 33:alpha 36:beta
        StructuredAuthenticationConfiguration stable on locked
        StructuredAuthenticationConfigurationEgressSelector beta on
        StructuredAuthenticationConfigurationJWKSMetrics beta on
        SupplementalGroupsPolicy 33:beta 35:locked
        SystemdWatchdog stable on locked
        TaintTolerationComparisonOperators 35:alpha
        TokenRequestServiceAccountUIDValidation beta on
        TopologyAwareWorkloadScheduling switch 36:alpha
        TopologyManagerPolicyAlphaOptions alpha off elsewhere
        TopologyManagerPolicyBetaOptions beta on elsewhere
        TopologyManagerPolicyOptions stable on locked
        TranslateStreamCloseWebsocketRequests beta on
        UnauthenticatedHTTP2DOSMitigation beta on
        UnknownVersionInteroperabilityProxy beta on elsewhere
        UnlockWhileProcessingFIFO beta on elsewhere
        UserNamespacesHostNetworkSupport 35:alpha
        UserNamespacesSupport 33:beta 36:locked
        VolumeAttributesClass 33:betaOff 34:stable 36:locked
        VolumeBindMountOptions 37:alpha
        VolumeLimitScaling 35:alpha 37:beta
        WatchCacheInitializationPostStartHook beta on elsewhere
        WatchList beta on
        WatchListClient beta on elsewhere
        WindowsCPUAndMemoryAffinity alpha off elsewhere
        WindowsGracefulNodeShutdown beta on elsewhere
        WindowsHostNetwork deprecated off elsewhere
        WinDSR stable on locked
        WinOverlay stable on locked
        WorkloadAwarePreemption switch 36:alpha
        WorkloadWithJob switch 36:alpha
        """

    /// Which features need others to be on. Locked ones are left out: they are.
    static let needs: [String: [String]] = [
        "ClusterTrustBundleProjection": ["ClusterTrustBundle"],
        "DRADeviceBindingConditions": ["DRAResourceClaimDeviceStatus"],
        "DRADeviceTaintRules": ["DRADeviceTaints"],
        "DRAResourceClaimGranularStatusAuthorization": ["DRAResourceClaimDeviceStatus"],
        // Kubernetes does without GangScheduling. This scheduler knows no groups then.
        "DRAWorkloadResourceClaims": ["GenericWorkload", "GangScheduling"],
        "ExtendWebSocketsToKubelet": ["NodeDeclaredFeatures"],
        "GangScheduling": ["GenericWorkload"],
        "GracefulNodeShutdownBasedOnPodPriority": ["GracefulNodeShutdown"],
        "InPlacePodLevelResourcesVerticalScaling": ["NodeDeclaredFeatures", "PodLevelResources"],
        "InPlacePodVerticalScalingInitContainers": ["NodeDeclaredFeatures"],
        "MatchLabelKeysInPodTopologySpreadSelectorMerge": ["MatchLabelKeysInPodTopologySpread"],
        "PodLevelResourceManagers": ["PodLevelResources"],
        "ResourceHealthStatusMessage": ["ResourceHealthStatus"],
        "RestartAllContainersOnContainerExits": ["ContainerRestartRules", "NodeDeclaredFeatures"],
        "StaleControllerConsistencyDaemonSet": ["AtomicFIFO"],
        "StaleControllerConsistencyJob": ["AtomicFIFO"],
        "StaleControllerConsistencyReplicaSet": ["AtomicFIFO"],
        "StaleControllerConsistencyStatefulSet": ["AtomicFIFO"],
        "StorageVersionAPI": ["APIServerIdentity"],
        "TopologyAwareWorkloadScheduling": ["GenericWorkload"],
        "UnknownVersionInteroperabilityProxy": ["APIServerIdentity"],
        "UserNamespacesHostNetworkSupport": ["NodeDeclaredFeatures"],
        "WindowsGracefulNodeShutdown": ["GracefulNodeShutdown"],
        "WorkloadAwarePreemption": ["GangScheduling"],
        "WorkloadWithJob": ["GenericWorkload"],
    ]
}
