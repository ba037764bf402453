/// What decides whether the pods of a ReplicaSet, StatefulSet or ReplicationController may be moved.
public struct OwnerDescription: Equatable, Sendable {
    /// spec.replicas.
    public var replicas: Int
    /// It is not being deleted, rolled out or scaled, and its ready pods are available.
    public var isSettled: Bool
    /// Its Deployment allows an extra pod.
    public var canSurge: Bool
    /// `maxSurge` and `maxUnavailable` of its Deployment, in pods.
    public var surgesMax = 0
    public var unavailableMax = 0
    /// The labels of a new pod before admission.
    public var templateLabels: Labels?
    /// The names of a new pod's volumes before admission.
    public var templateVolumes: Set<String>?
    /// The requests of a new pod before admission.
    public var templateRequests: PodRequests?
    /// The node selector, required node affinity and node name of a new pod before admission.
    public var templateDemand: NodeDemand?
    /// UID of its own controller, such as a Deployment.
    public var parent: String?
    /// spec.replicas of its Deployment, which counts the pods of all its ReplicaSets.
    public var parentReplicas: Int?
    /// How long a new pod may take to become ready, by its Deployment's progress deadline and by its probes.
    public var startSecondsMax = 300
    /// metadata.generation.
    public var generation = 0
    public var minReadySeconds = 0
    /// status.availableReplicas.
    public var availableReplicas = 0
    /// It is being deleted, or its Deployment is replacing it.
    public var isSuperseded = false

    public init(replicas: Int, isSettled: Bool = true, canSurge: Bool = false, templateRequests: PodRequests? = nil) {
        self.replicas = replicas
        self.isSettled = isSettled
        self.canSurge = canSurge
        self.templateRequests = templateRequests
    }
}
