/// How the scheduler asks the ReplicaSet controller to start a pod's replacement before the pod is evicted.
///
/// While the SchedulingPolicy's status has a move in one of these phases, the ReplicaSet keeps one extra pod for as long
/// as the moved pod is active. The request is stored nowhere else, so it cannot outlive the move.
public enum Surge {
    /// The replacement is starting.
    public static let startingPhase = "Surging"
    /// The old pod is being evicted.
    public static let retiringPhase = "Retiring"
    /// On the replacement: the UID of the old pod.
    public static let annotation = "scheduling.martlet.dev/replaces"
}

/// How the scheduler and the ReplicaSet controller keep an eviction and a scale-down from removing different pods.
///
/// The scheduler writes the move to the SchedulingPolicy's status, then reads the ReplicaSet, and evicts only if that is
/// unchanged. The controller sees a scale-down, then reads the status, and deletes the moved pod before other ready ones.
/// Both reads bypass caches, so at least one of them sees the other change.
public enum EvictionFirst {
    /// The pod may have been evicted, and has no replacement yet.
    public static let phase = "Evicting"
}
