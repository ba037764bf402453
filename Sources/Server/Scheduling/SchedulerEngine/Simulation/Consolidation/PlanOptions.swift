/// The pods that a plan may move, and the room that it leaves.
public struct PlanOptions: Equatable, Sendable {
    /// Moves that are not planned by default.
    public enum Permission: String, CaseIterable, Sendable {
        case criticalPods = "CriticalPods"
        case emptyDir = "EmptyDir"
        case jobs = "Jobs"
        case singleReplicas = "SingleReplicas"
        case softRules = "SoftRules"
    }

    public var nodes = LabelSelector([])
    public var namespaces = LabelSelector([])
    public var pods = LabelSelector([])
    public var ageSecondsMin: Int64 = 0
    /// The part of a target's CPU and memory that stays free.
    public var headroomPercent = 0
    public var permissions: Set<Permission> = []
    /// Whether the nodes that stay keep room for the pods of any one of them.
    public var survivesNodeLoss = false
    /// Whether the plan repairs imbalances, and frees no node.
    public var balances: Bool = false
    /// A node that really uses more of its CPU or memory is overloaded.
    public var usagePercentMax: Int = 80
    /// An operator has named the nodes to drain. As with `kubectl drain`, annotations and local data keep no pod, and
    /// pods that cannot surge are evicted.
    public var isExplicitDrain = false
    /// Ignores every obstacle that has a remedy. Such a plan is an estimate, and must not be executed.
    public var assumesRemedies = false

    public init() {}

    /// No move takes a node above this. The distance to ``usagePercentMax`` keeps noise from undoing a move.
    var targetUsagePercentMax: Int { usagePercentMax - min(10, 100 - usagePercentMax) }

    public func allows(_ permission: Permission) -> Bool { assumesRemedies || permissions.contains(permission) }

    func isYoung(createdAtSeconds: Int64, nowSeconds: Int64) -> Bool {
        ageSecondsMin > 0 && SaturatingInt(createdAtSeconds) + SaturatingInt(ageSecondsMin) > nowSeconds
    }

    /// Why no pod is moved from a node; nil if pods may be.
    func obstacle(toEmptying node: NodeDescription, nowSeconds: Int64) -> KeptNode.Cause? {
        guard nodes.accepts(node.labels) else { return .init(.outOfScope, "the node does not match the node selector") }
        if let cause = node.anchor { return cause }
        guard isYoung(createdAtSeconds: node.createdAtSeconds, nowSeconds: nowSeconds) else { return nil }
        return .init(.minAge, "the node is younger than the minimum age")
    }
}

/// What plans know about a cluster, and the scheduler does not.
struct PlanFacts {
    let owners: [String: OwnerDescription]
    let namespaces: [String: Labels]
    let usage: ClusterUsage
    let nowSeconds: Int64
    /// A move that balances is kept only if it has helped, so it cannot skew a workload.
    var balances: Bool = false

    init(_ cluster: ClusterContents) {
        owners = cluster.owners
        namespaces = cluster.namespaces
        usage = cluster.usage
        nowSeconds = cluster.nowSeconds
    }

    func owner(of pod: PodDescription) -> OwnerDescription? { pod.owner.flatMap { owners[$0] } }

    func surgeObstacle(to pod: PodDescription) -> String? {
        let owner: OwnerDescription? = owner(of: pod)
        return pod.surgeObstacle(owner, mayBeSkewed: !balances && owner?.replicas ?? 0 > 1)
    }

    /// Whether the pod's replacement starts before the pod is removed.
    func surges(_ pod: PodDescription) -> Bool { surgeObstacle(to: pod) == nil }

    /// The labels of the replacement that starts first; nil if none does.
    func labelsOfSurge(for pod: PodDescription) -> Labels? { surges(pod) ? pod.replacementLabels(owner(of: pod)) : nil }
}
