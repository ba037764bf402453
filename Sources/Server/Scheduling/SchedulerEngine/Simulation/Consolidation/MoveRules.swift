// What keeps a pod or a node out of a move, whatever room there is. Plans and their execution apply the same rules.

extension SchedulerEngine {
    /// Why a running pod must not be evicted. Considers neither the other pods of its workload nor disruption budgets.
    func anchors(
        of pod: PodDescription, _ owner: OwnerDescription?, options: PlanOptions, nowSeconds: Int64
    ) -> [KeptNode.Cause] {
        var causes: [KeptNode.Cause] = []
        func add(
            _ reason: KeptNode.Reason, _ text: String, _ remedy: String?, or permission: PlanOptions.Permission? = nil
        ) {
            if let permission, options.allows(permission) { return }
            // What an operator or another custom controller needs of its pods is not known.
            let isKnown: Bool = pod.owner == nil || Self.knownControllers.contains(pod.mobility.ownerKind)
            causes.append(
                .init(
                    reason, pod: pod.name, text, remedy: isKnown || reason == .otherScheduler ? remedy : nil,
                    or: permission))
        }
        let mobility: PodMobility = pod.mobility
        if pod.owner == nil { add(.noController, "has no controller that would replace it", "run it in a Deployment") }
        if pod.schedulerName != configuration.strategyProfile {
            add(.otherScheduler, "belongs to the scheduler \(pod.schedulerName)", "use the default scheduler")
        }
        if pod.needsExtenders { add(.extender, "is placed by an extender", nil) }
        if mobility.anchor == .optedOut || mobility.protectedUntilSeconds > nowSeconds, !options.isExplicitDrain {
            add(.optedOut, "has an annotation that forbids its eviction", "remove the annotation")
        }
        switch mobility.anchor {
        case .localData: add(.localData, "has local data in a PersistentVolume", "use network storage")
        case .runsOnce:
            add(.noController, "runs to completion, and its \(mobility.ownerKind) may not replace it", Self.safeToEvict)
        case .podGroup: add(.podGroup, "is in a PodGroup", nil)
        case .pinned, .daemonSet, .staticPod: add(.pinned, "is tied to its node", nil)
        case .optedOut, nil: break
        }
        for (volumes, isEmptyDir) in [(mobility.localVolumes, false), (pod.ownEmptyDirs(owner), true)]
        where !volumes.isEmpty && !options.isExplicitDrain {
            let names: String = volumes.joined(separator: ",")
            add(
                .localData, "has local data in \(isEmptyDir ? "emptyDir" : "volume") \(names)",
                "if it is disposable, annotate cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes=\(names)",
                or: isEmptyDir ? .emptyDir : nil)
        }
        if let claim = sharedClaim(of: pod) {
            add(
                .sharedVolume, "shares the ReadWriteOnce claim \(claim) with another pod",
                "use ReadWriteMany, or one claim for each pod")
        }
        if mobility.ownerKind == "Job", !mobility.isSafeToEvict {
            add(.job, "belongs to a Job, which would lose its work", Self.safeToEvict, or: .jobs)
        }
        if pod.isCritical { add(.criticalPod, "is system-critical", "run it on nodes that stay", or: .criticalPods) }
        return causes
    }

    private static let knownControllers: Set<String> = [
        "ReplicaSet", "ReplicationController", "StatefulSet", "Deployment", "Job", "",
    ]

    private static var safeToEvict: String {
        "if it may restart, annotate cluster-autoscaler.kubernetes.io/safe-to-evict=true"
    }

    /// A claim that cannot follow the pod, because another pod keeps it attached.
    func sharedClaim(of pod: PodDescription) -> String? {
        pod.mobility.singleNodeClaims.first { name in
            let users: Int = table.claimUsers[ClaimReference(namespace: pod.name.namespace, name: name)] ?? 0
            return users > pod.volumes.claims.count { $0 == name }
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
    private static let deletionCandidateTaint = "DeletionCandidateOfClusterAutoscaler"

    /// Whether it is cordoned, or an autoscaler is removing it.
    public var isLeaving: Bool { isUnschedulable || taints.contains { Self.leavingTaints.contains($0.key) } }

    /// Whether it is leaving, and the pod does not tolerate that.
    func expels(_ pod: PodDescription) -> Bool {
        let marks: [Taint] =
            taints.filter { Self.leavingTaints.contains($0.key) } + (isUnschedulable ? [.unschedulable] : [])
        return marks.contains { mark in !pod.demand.tolerations.contains { $0.tolerates(mark) } }
    }

    public var isHealthy: Bool { !taints.contains { Self.unhealthyTaints.contains($0.key) } }

    /// False while Karpenter sets up a node that it manages.
    private var isInitialized: Bool {
        labels["karpenter.sh/nodepool"] == nil || labels["karpenter.sh/initialized"] == "true"
    }

    public var isControlPlane: Bool {
        labels["node-role.kubernetes.io/control-plane"] != nil || labels["node-role.kubernetes.io/master"] != nil
    }

    /// Whether pods may be moved here. Tolerations make no difference.
    var acceptsMoves: Bool {
        isHealthy && isInitialized && !isLeaving && !taints.contains { $0.key == Self.deletionCandidateTaint }
    }

    /// Why no pod is moved from this node; nil if pods may be.
    var anchor: KeptNode.Cause? {
        if isOptedOut { return .init(.optedOut, "the node has an annotation that forbids its removal") }
        if isControlPlane {
            return .init(.controlPlane, "the node runs the control plane")
        }
        return isHealthy ? nil : .init(.nodeNotReady, "the node is not ready")
    }
}

/// Finds the PodDisruptionBudgets for which the Eviction API would reject an eviction now.
struct EvictionBudgets {
    private let all: [PodName: DisruptionBudget]
    private var selectors: SelectorIndex = SelectorIndex()

    init(_ budgets: [PodName: DisruptionBudget]) {
        all = budgets
        for (name, budget) in budgets { selectors[name] = budget.selector }
    }

    /// Returns nil if the pod may be evicted.
    ///
    /// - Parameter replacement: The labels of one that is ready by then. It allows the budget that selects it one more
    ///   disruption.
    func obstacle(to pod: PodDescription, replacement: Labels? = nil) -> KeptNode.Cause? {
        let budgets = budgets(of: pod)
        guard let (name, budget) = budgets.first else { return nil }
        if budgets.count > 1 {
            return .init(
                .disruptionBudget, pod: pod.name, "has more than one PodDisruptionBudget, so it cannot be evicted",
                remedy: "keep one of the budgets \(budgets.map(\.key.name).joined(separator: ", "))")
        }
        if budget.selects(replacement) || budget.disruptionsAllowed > 0 || releases(unready: pod) { return nil }
        return .init(
            .disruptionBudget, pod: pod.name, "has the PodDisruptionBudget \(name.name), which allows no disruption",
            remedy: "add a replica, or relax the budget")
    }

    /// Whether a pod is not ready, and its budget always allows the eviction of such pods.
    func releases(unready pod: PodDescription) -> Bool {
        !pod.mobility.isReady && budgets(of: pod).first?.value.releasesUnreadyPods == true
    }

    private func budgets(of pod: PodDescription) -> [(key: PodName, value: DisruptionBudget)] {
        selectors.matching(pod.labels, in: pod.name.namespace).compactMap { name, _ in all[name].map { (name, $0) } }
    }
}
