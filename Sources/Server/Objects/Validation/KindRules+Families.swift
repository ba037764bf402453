extension KindRules {
    /// The kinds with their own rules. Declare a new kind in `Kinds` and add it here.
    static let families: [[KindRules]] = [
        PodRules.kinds, PodTemplateRules.kinds, ServiceRules.kinds, ConfigMapRules.kinds, SecretRules.kinds,
        NamespaceRules.kinds, NodeRules.kinds, EndpointsRules.kinds, EventRules.kinds, ServiceAccountRules.kinds,
        LimitRangeRules.kinds, ResourceQuotaRules.kinds,
        PersistentVolumeRules.kinds, PersistentVolumeClaimRules.kinds, StorageClassRules.kinds,
        StorageDriverRules.kinds, VolumeAttachmentRules.kinds,
        DeploymentRules.kinds, ReplicaSetRules.kinds, StatefulSetRules.kinds, DaemonSetRules.kinds,
        ControllerRevisionRules.kinds, JobRules.kinds, CronJobRules.kinds,
        EndpointSliceRules.kinds, NetworkPolicyRules.kinds, IngressRules.kinds, AddressRules.kinds,
        AutoscalerRules.kinds, RoleRules.kinds, AccessReviewRules.kinds,
        DisruptionBudgetRules.kinds, LeaseRules.kinds, PriorityClassRules.kinds, RuntimeClassRules.kinds,
        SchedulingPolicyRules.kinds, PodGroupRules.kinds, StorageVersionMigrationRules.kinds,
        FlowControlRules.kinds, CertificateRequestRules.kinds, DeviceRules.kinds,
        WebhookRules.kinds, AdmissionPolicyRules.kinds, APIServiceRules.kinds, CustomResourceDefinitionRules.kinds,
    ]
}
