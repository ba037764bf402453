// What the execution of moves reads from an engine. It changes nothing there.

extension SchedulerEngine {
    /// Whether a pod is ready on a healthy node.
    func isServing(_ pod: PodEntry) -> Bool {
        guard pod.description.mobility.isReady, !pod.description.isBeingDeleted, !pod.isVictim,
            case .placed(let node) = pod.state
        else { return false }
        return table.nodes[node]?.description.isHealthy == true
    }

    public func node(named name: String) -> NodeDescription? {
        table.indexByName[name].flatMap { table.nodes[$0]?.description }
    }

    /// The nodes that are not ready, or cannot be reached.
    public var failedNodes: Set<String> {
        Set(table.nodes.compactMap { $0?.description.isHealthy == false ? $0?.description.name : nil })
    }

    /// The pod of a move; nil if it is gone or terminating.
    public func pod(of move: PodMove) -> PodDescription? {
        pod(named: move.pod).flatMap { $0.uid == move.uid && !$0.isBeingDeleted ? $0 : nil }
    }

    /// - Parameter owners: By UID. They tell which ReplicaSets belong to one Deployment.
    public func dependents(of name: PodName, owners: [String: OwnerDescription], sources: Set<String>) -> [Dependent] {
        guard let pod = pod(named: name) else { return [] }
        var family: [String] = pod.owner.map { [$0] } ?? []
        if let parent = pod.isExtra ? pod.owner : pod.owner.flatMap({ owners[$0]?.parent }),
            pod.workload.kind == "Deployment"
        {
            family = [parent] + owners.filter { $0.value.parent == parent }.keys.sorted()
        }
        var outages: Outages = Outages(sources: sources)
        return outages.dependents(of: pod, owners: family, othersMax: .max, in: self)
    }

    /// The pace of a drain. A disruption budget takes precedence over a Deployment's `maxUnavailable`.
    public func pace(of pod: PodDescription, _ owner: OwnerDescription?) -> MovePace {
        let allowed: Int? = budgets.values.filter { $0.selects(pod) }.map(\.disruptionsMax).min()
        return MovePace(surgesMax: owner?.surgesMax ?? 0, unavailableMax: allowed ?? owner?.unavailableMax ?? 0)
    }

    /// Whether the pod's selectors, volumes or affinity let no replacement start outside of some nodes while it runs.
    public func isConfined(_ pod: PodDescription, _ owner: OwnerDescription?, to names: Set<String>) -> Bool {
        let others: [NodeDescription] = table.nodes.compactMap { $0?.description }.filter { !names.contains($0.name) }
        if pod.isPinned(awayFrom: others, owner) || sharedClaim(of: pod) != nil { return true }
        guard let peers = nodesOfPeers(of: pod) else { return false }
        let used: [NodeDescription] = peers.union([pod.nodeName ?? ""]).compactMap { node(named: $0) }
        let keys: [String] = pod.interPodRules.affinity.map(\.topologyKey)
        return !others.contains { to in keys.allSatisfy { key in used.contains { $0.labels[key] == to.labels[key] } } }
    }

    /// Where the other pods run that the pod's required affinity selects; nil unless that selects the pod too.
    private func nodesOfPeers(of pod: PodDescription) -> Set<String>? {
        func isRequired(_ other: PodDescription) -> Bool {
            pod.interPodRules.affinity.allSatisfy { interPod.selects($0, other.name.namespace, other.labels) }
        }
        guard !pod.interPodRules.affinity.isEmpty, isRequired(pod) else { return nil }
        let others: [PodDescription] = pods.values.map(\.description).filter { $0.name != pod.name }
        return Set(others.filter { !$0.isBeingDeleted && isRequired($0) }.compactMap(\.nodeName))
    }

    /// Some pods, and how many of them serve each of their workloads, Services and budgets, by title.
    public func availability(of isIncluded: (PodDescription) -> Bool) -> (pods: [PodDescription], ready: [String: Int])
    {
        var outages: Outages = Outages()
        var ready: [String: Int] = [:]
        let included: [PodEntry] = pods.values.filter { !$0.description.isBeingDeleted && isIncluded($0.description) }
        for entry in included {
            let pod: PodDescription = entry.description
            let workloads: [String] = pod.isLongRunning ? [pod.workloadTitle] : []
            for title in workloads + outages.groups(of: pod, in: self).map(\.title) {
                ready[title, default: 0] += isServing(entry) ? 1 : 0
            }
        }
        return (included.map(\.description), ready)
    }

    /// Whether a long-running pod is ready and has not restarted; nil if it is gone or terminating, or its node has failed.
    public func health(of name: PodName) -> (uid: String, isGood: Bool)? {
        guard let pod = pods[name]?.description, pod.isLongRunning, !pod.isBeingDeleted,
            pod.nodeName.flatMap({ node(named: $0) })?.isHealthy == true
        else { return nil }
        return (pod.uid, pod.mobility.isReady && !pod.mobility.hasRestarted)
    }

    /// Why the options, the pod or its node forbid a planned move now; nil if they allow it.
    public func obstacle(
        to move: PodMove, _ owner: OwnerDescription?, options: PlanOptions, nowSeconds: Int64
    ) -> String? {
        guard let pod = pod(of: move), let source = node(named: move.from) else { return nil }
        if let cause = anchors(of: pod, owner, options: options, nowSeconds: nowSeconds).first { return cause.message }
        return source.isLeaving ? nil : source.anchor?.message
    }

    /// Whether a node has a workload.
    public func isInUse(nodeNamed name: String) -> Bool { table.indexByName[name].map { isInUse($0) } ?? false }

    /// The selected nodes that have no workload, by name, and whether the options let each be turned off.
    public func emptyNodes(_ options: PlanOptions, nowSeconds: Int64) -> [String: Bool] {
        var found: [String: Bool] = [:]
        for case (let index, let info?) in table.nodes.enumerated() where !isInUse(index) {
            let node: NodeDescription = info.description
            guard options.nodes.accepts(node.labels) else { continue }
            let isProtected: Bool = info.pods.contains { $0.description.mobility.protectedUntilSeconds > nowSeconds }
            found[node.name] = !isProtected && options.obstacle(toEmptying: node, nowSeconds: nowSeconds) == nil
        }
        return found
    }
}
