/// What keeps pods and nodes out of one plan, whatever room there is.
struct MoveBlockers {
    /// All causes, by the number of the pod.
    private var ofPods: [UInt64: [KeptNode.Cause]] = [:]
    /// The pods that are not terminating, by the UID of their controller.
    private var replicas: [String: (all: Int, ready: Int)] = [:]
    private let budgets: EvictionBudgets
    private var outages: Outages = Outages()
    private let limits: ConsolidationLimits
    private let facts: PlanFacts

    init(_ engine: borrowing SchedulerEngine, limits: ConsolidationLimits, facts: PlanFacts) {
        self.limits = limits
        self.facts = facts
        budgets = EvictionBudgets(engine.budgets)
        for pod in engine.pods.values where !pod.description.isBeingDeleted {
            guard let owner = pod.description.owner else { continue }
            replicas[owner, default: (0, 0)].all += 1
            guard pod.description.mobility.isReady, case .placed(let node) = pod.state,
                engine.table.nodes[node]?.description.isHealthy == true
            else { continue }
            replicas[owner]?.ready += 1
        }
        for pod in engine.pods.values where !pod.description.isBeingDeleted {
            var causes: [KeptNode.Cause] = find(for: pod.description, engine)
            if limits.options.assumesRemedies { causes.removeAll { $0.remedy != nil } }
            if !causes.isEmpty { ofPods[pod.number] = causes }
        }
    }

    /// Why the pod keeps its node in use; empty if it may move, or does not have to.
    func causes(of pod: PodEntry) -> [KeptNode.Cause] { ofPods[pod.number] ?? [] }

    /// Why no pod is moved from a node; nil if pods may be.
    func cause(of node: NodeDescription) -> KeptNode.Cause? {
        limits.options.obstacle(toEmptying: node, nowSeconds: facts.nowSeconds)
    }

    /// Whether evicting a pod leaves its workload without a ready pod.
    func isSingle(_ pod: PodDescription) -> Bool {
        pod.isLongRunning && pod.owner.flatMap { replicas[$0] }?.all == 1
    }

    private func isInScope(_ pod: PodDescription) -> Bool {
        let namespace: String = pod.name.namespace
        return limits.options.pods.accepts(pod.labels)
            && limits.options.namespaces.accepts(
                facts.namespaces[namespace] ?? ["kubernetes.io/metadata.name": namespace])
    }

    private mutating func find(for pod: PodDescription, _ engine: borrowing SchedulerEngine) -> [KeptNode.Cause] {
        guard pod.keepsNodeInUse else {
            guard pod.mobility.protectedUntilSeconds > facts.nowSeconds else { return [] }
            let text = "has an annotation that forbids the removal of its node"
            return [.init(.optedOut, pod: pod.name, text, remedy: "remove karpenter.sh/do-not-disrupt")]
        }
        if pod.nodeName == nil { return [.init(.pendingPod, pod: pod.name, "is pending, and will run on this node")] }
        if hasOpenSurge(pod, engine) {
            return [.init(.moving, pod: pod.name, "belongs to a workload with a move in progress")]
        }
        guard isInScope(pod) else { return [.init(.outOfScope, pod: pod.name, "does not match the selectors")] }
        var causes: [KeptNode.Cause] = engine.anchors(
            of: pod, facts.owner(of: pod), options: limits.options, nowSeconds: facts.nowSeconds)
        if let owner = pod.owner, limits.sparedOwners.contains(owner) {
            causes.append(
                .init(.recentFailure, pod: pod.name, "belongs to a workload that could not be moved recently"))
        }
        if limits.options.isYoung(createdAtSeconds: pod.createdAtSeconds, nowSeconds: facts.nowSeconds) {
            causes.append(.init(.minAge, pod: pod.name, "is younger than the minimum age"))
        }
        if !limits.drainedNodes.isEmpty, !limits.options.isExplicitDrain {
            causes += causesOnLeavingNode(of: pod, engine)
        }
        if limits.drainedNodes.isEmpty, !facts.surges(pod), pod.demand.tolerations.contains(where: \.ignoresClosedNodes)
        {
            causes.append(
                .init(.noSurge, pod: pod.name, "cannot surge, and tolerates every taint, so it may come back"))
        }
        if limits.drainedNodes.isEmpty, let doubt = outages.doubt(about: pod, in: engine) { causes.append(doubt) }
        let replacement: Labels? = facts.labelsOfSurge(for: pod)
        // The extra pod satisfies a budget only if the surge causes no outage.
        if let cause = budgets.obstacle(to: pod),
            budgets.obstacle(to: pod, replacement: replacement) != nil
                || outages.first(byRemoving: pod, replacement: replacement, in: engine) != nil
        {
            causes.append(cause)
        }
        if budgets.releases(unready: pod) { return causes }
        let risks: [KeptNode.Cause] = risksToAvailability(of: pod)
        let acceptsDowntime: Bool =
            limits.options.isExplicitDrain || isSingle(pod) && limits.options.allows(.singleReplicas)
        guard risks.isEmpty, !acceptsDowntime, causes.allSatisfy({ $0.remedy != nil }),
            let lost = outages.first(byRemoving: pod, replacement: replacement, in: engine)
        else { return causes + risks }
        return causes + [.init(.lastEndpoint, pod: pod.name, "is the only ready pod of \(lost)")]
    }

    /// Whether the pod is an extra pod, or its workload has one.
    private func hasOpenSurge(_ pod: PodDescription, _ engine: borrowing SchedulerEngine) -> Bool {
        guard let parent = facts.owner(of: pod)?.parent, let extra = engine.table.podsByOwner[parent] else {
            return pod.isExtra
        }
        return extra.contains { $0.description.isExtra && !$0.description.isBeingDeleted }
    }

    /// A cordon alone moves only the pods that do not tolerate it, and evicts none before its replacement is ready.
    private func causesOnLeavingNode(of pod: PodDescription, _ engine: borrowing SchedulerEngine) -> [KeptNode.Cause] {
        guard let name = pod.nodeName, limits.drainedNodes.contains(name) else { return [] }
        if engine.node(named: name)?.expels(pod) == false {
            return [.init(.pinned, pod: pod.name, "tolerates the cordon")]
        }
        return facts.surgeObstacle(to: pod).map { [.init(.noSurge, pod: pod.name, "cannot surge, because \($0)")] }
            ?? []
    }

    private func risksToAvailability(of pod: PodDescription) -> [KeptNode.Cause] {
        guard pod.isLongRunning, let count = pod.owner.flatMap({ replicas[$0] }) else { return [] }
        let owner: OwnerDescription? = facts.owner(of: pod)
        let desired: Int = max(count.all, owner?.replicas ?? 0)
        var causes: [KeptNode.Cause] = []
        if count.ready < desired {
            let text = "belongs to a workload with \(count.ready) of \(desired.counting("pod")) ready"
            causes.append(.init(.workloadNotReady, pod: pod.name, text, remedy: "repair the pods that are not ready"))
        } else if owner?.isSettled == false {
            let text = "belongs to a workload that is being updated or scaled"
            causes.append(.init(.workloadNotReady, pod: pod.name, text, remedy: "let the rollout finish"))
        }
        // A pod that is not ready has a cause already.
        var ready: PodDescription = pod
        ready.mobility.isReady = true
        if desired == 1, let obstacle = facts.surgeObstacle(to: ready), !limits.options.allows(.singleReplicas) {
            var text = "is the only replica, and its replacement cannot start first"
            if owner?.canSurge == true, pod.canRunTwice { text += ", because \(obstacle)" }
            causes.append(.init(.singleReplica, pod: pod.name, text, remedy: "add a replica", or: .singleReplicas))
        }
        return causes
    }
}

extension Toleration {
    /// Whether it tolerates whatever taint closes a node.
    fileprivate var ignoresClosedNodes: Bool { tolerates(Taint("", "", .noSchedule)) }
}
