/// How the scheduler and the ReplicaSet controller keep an eviction and a scale-down from removing different pods.
///
/// The scheduler writes the move to the SchedulingPolicy's status, then reads the ReplicaSet, and evicts only if that is
/// unchanged. The controller sees a scale-down, then reads the status, and deletes the moved pod before other ready ones.
/// Both reads bypass caches, so at least one of them sees the other change.
public enum EvictionFirst {
    /// The pod may have been evicted, and has no replacement yet.
    public static let phase = "Evicting"
}
