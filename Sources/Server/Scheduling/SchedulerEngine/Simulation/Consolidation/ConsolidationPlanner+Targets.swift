// Which node a moved pod gets.

extension ConsolidationPlanner {
    enum TargetChoice {
        /// The strategy chooses among the nodes that are expected to stay.
        case strategy
        /// The node with the least room left, which finds places that a spreading strategy has used up.
        case tightestFit
    }

    /// Moves pods from a node in the trial, until one finds no target.
    ///
    /// - Returns: That pod, which is left without a node; nil if all were moved.
    mutating func move(
        _ pods: [PodEntry], from node: Int, by choice: TargetChoice
    ) -> (cause: KeptNode.Cause, pod: PodEntry)? {
        for pod in pods {
            trial.lift(pod, in: &engine)
            var target: Int? = target(for: pod, except: [node], by: choice)
            if target == nil, choice == .tightestFit { target = rearrangeGuests(for: pod, leaving: node) }
            guard let target else { return (cause(ofStaying: pod, on: node), pod) }
            trial.place(pod, on: target, in: &engine)
        }
        return nil
    }

    /// The best target for a pod that has no node; nil if it fits on none.
    mutating func target(for pod: PodEntry, except excluded: [Int], by choice: TargetChoice) -> Int? {
        best(of: candidates(for: pod, among: targets, except: excluded).nodes, for: pod, by: choice)
    }

    /// Returns nil if no node is allowed.
    mutating func best(of allowed: [Int], for pod: PodEntry, by choice: TargetChoice) -> Int? {
        var preferred: [Int] = allowed.filter { isPreferred[$0] }
        // Kubernetes' scores know only CPU and memory.
        if choice == .strategy, engine.weights(for: pod.podClass) != nil {
            preferred = stranding.best(of: preferred, for: pod, engine.table)
        }
        if choice == .strategy, preferred.count > 1,
            let scores = engine.totals(pod.podClass, engine.evaluate(pod.podClass))
        {
            let highest: Int32 = preferred.reduce(.min) { max($0, scores[$1]) }
            preferred.removeAll { scores[$0] < highest }
        }
        var tightest: (node: Int, free: Double)?
        for node in preferred.isEmpty ? allowed : preferred {
            let free: Double = engine.table.freeShare(of: node)
            if free < tightest?.free ?? .infinity { tightest = (node, free) }
        }
        return tightest?.node
    }

    /// Sorts pods by their largest share of a resource of their node. Equal pods have an order that survives a move.
    func largestFirst(_ pods: [PodEntry], on node: Int) -> [PodEntry] {
        let sized: [(size: Double, owner: String, pod: PodEntry)] = pods.map { pod in
            let shares: [Double] = engine.table.rows(of: pod).map { row, amount in
                Double(amount) / Double(max(1, engine.table.allocatable[row * engine.table.stride + node]))
            }
            return ((shares.max() ?? 0) + shares.reduce(0, +) / 1000, pod.description.mobility.ownerName, pod)
        }
        return sized.sorted { ($1.size, $0.owner, $0.pod.number) < ($0.size, $1.owner, $1.pod.number) }.map(\.pod)
    }

    // MARK: Reasons

    /// The rule that leaves a lifted pod without a target; nil if it lacks only room.
    ///
    /// - Parameter found: Its candidates, which have no node.
    mutating func rule(keeping pod: PodEntry, on source: Int, _ found: Candidates) -> KeptNode.Cause? {
        let name: PodName = pod.description.name
        let demand: NodeDemand = pod.podClass.key.demand
        if let obstacle = demand.obstacle ?? demand.deviceObstacle {
            return .init(.pinned, pod: name, "could not be scheduled again: \(obstacle)")
        }
        if let cause = found.cause { return cause }
        guard pod.podClass.rules.spread.contains(where: \.isOverNodes) else { return nil }
        let cache: ClassCache = engine.evaluate(pod.podClass)
        guard targets.contains(where: { $0 != source && cache.status(of: $0) == .spread }) else { return nil }
        return .init(
            .topologySpread, pod: name, "has a required spread over nodes, in which an emptied node still counts",
            remedy: "raise maxSkew, or spread over zones instead")
    }

    /// Why a pod that was lifted from a node has no target.
    private mutating func cause(ofStaying pod: PodEntry, on source: Int) -> KeptNode.Cause {
        let found: Candidates = candidates(for: pod, among: targets, except: [source])
        if let cause = rule(keeping: pod, on: source, found) { return cause }
        let cache: ClassCache = engine.evaluate(pod.podClass)
        var nodesByStatus: [FilterStatus: (count: Int, example: Int)] = [:]
        for node in targets where node != source {
            nodesByStatus[cache.status(of: node), default: (0, node)].count += 1
        }
        var text = limits.drainedNodes.isEmpty ? "fits on no other node in use" : "fits on no other node"
        // The nodes of other pools say nothing about why the pod's own pool has no place.
        let inPool = nodesByStatus.filter { $0.key.rawValue > FilterStatus.affinity.rawValue }
        if !inPool.isEmpty { nodesByStatus = inPool }
        if let usual = nodesByStatus.max(by: { ($0.value.count, $0.key.rawValue) < ($1.value.count, $1.key.rawValue) })
        {
            let reasons: [String] = engine.table.reasons(for: usual.key, NodeTrial(usual.value.example), pod.podClass)
            text += ": \(reasons.first ?? RejectionText.narrowed)"
        }
        return .init(.noRoom, pod: pod.description.name, text)
    }
}

extension NodeTable {
    /// The sum of the free shares of a node's CPU, memory and extended resources.
    func freeShare(of node: Int) -> Double {
        var sum: Double = 0
        var row: Int = 0
        while row < rowCount {
            let offered: SaturatingInt = allocatable[row * stride + node]
            if offered > 0 { sum += Double(free(row, node)) / Double(offered) }
            row = row == Self.memoryRow ? Self.podsRow + 1 : row + 1
        }
        return sum
    }
}

extension SpreadConstraint {
    var isOverNodes: Bool { topologyKey == NodeDescription.hostnameLabel }
}
