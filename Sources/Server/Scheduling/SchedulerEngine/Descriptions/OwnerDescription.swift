/// What decides whether the pods of a ReplicaSet, StatefulSet or ReplicationController may be moved.
public struct OwnerDescription: Equatable, Sendable {
    /// spec.replicas.
    public var replicas: Int
    /// It is not being deleted, rolled out or scaled, and its ready pods are available.
    public var isSettled: Bool
    /// Its Deployment allows an extra pod, and its controller can create one.
    public var canSurge: Bool
    /// The requests of a new pod before admission.
    public var templateRequests: PodRequests?
    /// metadata.generation.
    public var generation = 0
    public var minReadySeconds = 0
    /// status.replicas: the active pods that its controller has seen.
    public var observedReplicas = 0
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
