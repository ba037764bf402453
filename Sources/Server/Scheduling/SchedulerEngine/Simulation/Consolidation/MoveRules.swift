// What keeps a pod or a node out of a move, whatever room there is. Plans and their execution apply the same rules.

extension SchedulerEngine {
    /// Why a running pod must not be evicted; nil if it may be. Does not consider disruption budgets.
    func anchor(of pod: PodDescription) -> KeptNode.Cause? {
        func cause(_ reason: KeptNode.Reason, _ text: String) -> KeptNode.Cause { .init(reason, pod: pod.name, text) }
        if pod.owner == nil { return cause(.noController, "has no controller that would replace it") }
        if pod.schedulerName != configuration.strategyProfile {
            return cause(.otherScheduler, "belongs to the scheduler \(pod.schedulerName)")
        }
        if pod.needsExtenders { return cause(.extender, "is placed by an extender") }
        switch pod.mobility.anchor {
        case .localData: return cause(.localData, "has local data")
        case .optedOut: return cause(.optedOut, "has an annotation that forbids its eviction")
        case .runsOnce:
            return cause(.noController, "runs to completion, and its \(pod.mobility.ownerKind) may not replace it")
        case .podGroup: return cause(.podGroup, "is in a PodGroup")
        case .pinned, .daemonSet, .staticPod: return cause(.pinned, "is tied to its node")
        case nil: return nil
        }
    }
}

extension NodeDescription {
    private static let unhealthyTaints: Set<String> = [
        "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable",
    ]
    /// Of cordoned nodes, and of those that cluster-autoscaler or Karpenter is removing.
    private static let leavingTaints: Set<String> = [
        Taint.unschedulable.key, "ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted", "karpenter.sh/disruption",
    ]

    var isHealthy: Bool { !taints.contains { Self.unhealthyTaints.contains($0.key) } }

    /// Whether pods may be moved here. Tolerations make no difference.
    var acceptsMoves: Bool { isHealthy && !isUnschedulable && !taints.contains { Self.leavingTaints.contains($0.key) } }

    /// Why no pod is moved from this node; nil if pods may be.
    var anchor: KeptNode.Cause? {
        if isOptedOut { return .init(.optedOut, "the node has an annotation that forbids its removal") }
        if labels["node-role.kubernetes.io/control-plane"] != nil {
            return .init(.controlPlane, "the node runs the control plane")
        }
        return isHealthy ? nil : .init(.nodeNotReady, "the node is not ready")
    }
}

/// Finds the PodDisruptionBudgets for which the Eviction API would reject an eviction now.
struct EvictionBudgets {
    private struct Key: Hashable {
        var namespace: String
        var labels: Labels
    }

    private let byNamespace: [String: [(key: PodName, value: DisruptionBudget)]]
    private var known: [Key: String?] = [:]

    init(_ budgets: [PodName: DisruptionBudget]) {
        byNamespace = Dictionary(grouping: budgets.sorted { $0.key.name < $1.key.name }, by: \.key.namespace)
    }

    /// Returns nil if the pod may be evicted.
    mutating func obstacle(to pod: PodDescription) -> KeptNode.Cause? {
        guard let budgets = byNamespace[pod.name.namespace] else { return nil }
        let key = Key(namespace: pod.name.namespace, labels: pod.labels)
        let text: String? = known[key] ?? Self.obstacle(budgets.filter { $0.value.selects(pod) })
        known[key] = .some(text)
        return text.map { KeptNode.Cause(.disruptionBudget, pod: pod.name, $0) }
    }

    private static func obstacle(_ budgets: [(key: PodName, value: DisruptionBudget)]) -> String? {
        guard let first = budgets.first else { return nil }
        if budgets.count > 1 { return "has more than one PodDisruptionBudget, so it cannot be evicted" }
        return first.value.disruptionsAllowed > 0
            ? nil : "has the PodDisruptionBudget \(first.key.name), which allows no disruption"
    }
}
