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
        let cache: ClassCache = engine.evaluate(pod.podClass)
        guard cache.devices?.failure == nil, engine.narrow(pod.podClass, cache) else { return nil }
        let crowded: CrowdedPlaces = crowdedPlaces(for: pod)
        let domain: [(key: String, value: String?)] = requiredDomain(of: pod)
        let feasible: Column<UInt8> = cache.feasible
        var preferred: [Int] = []
        var others: [Int] = []
        for node in targets where feasible[node] != 0 {
            guard !excluded.contains(node), !crowded.contains(node, in: engine.table), isInside(node, domain) else {
                continue
            }
            if isPreferred[node] { preferred.append(node) } else { others.append(node) }
        }
        // Kubernetes' scores know only CPU and memory.
        if choice == .strategy, engine.weights(for: pod.podClass) != nil {
            preferred = stranding.best(of: preferred, for: pod, engine.table)
        }
        if choice == .strategy, preferred.count > 1, let scores = engine.totals(pod.podClass, cache) {
            let highest: Int32 = preferred.reduce(.min) { max($0, scores[$1]) }
            preferred.removeAll { scores[$0] < highest }
        }
        var tightest: (node: Int, free: Double)?
        for node in preferred.isEmpty ? others : preferred {
            let free: Double = engine.table.freeShare(of: node)
            if free < tightest?.free ?? .infinity { tightest = (node, free) }
        }
        return tightest?.node
    }

    /// The labels that another target of a pod must have; none if the plan has not moved it yet.
    mutating func requiredDomain(of pod: PodEntry) -> [(key: String, value: String?)] {
        guard let index = moveIndex[pod.number], let target = engine.table.indexByName[plan.moves[index].to] else {
            return []
        }
        let labels: Labels = engine.table.nodes[target]?.description.labels ?? [:]
        return targetChanges.sharedLabels(for: pod, engine.interPod).map { ($0, labels[$0]) }
    }

    func isInside(_ node: Int, _ domain: [(key: String, value: String?)]) -> Bool {
        domain.isEmpty || domain.allSatisfy { engine.table.nodes[node]?.description.labels[$0.key] == $0.value }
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

    // MARK: Redundancy

    /// The node and the zone that have all other replicas of a workload that was on several.
    struct CrowdedPlaces {
        var node: Int?
        var zone: Int32?

        func contains(_ other: Int, in table: borrowing NodeTable) -> Bool {
            if let node, node == other { return true }
            guard let zone else { return false }
            return zone == table.zoneOfNode[other]
        }
    }

    func crowdedPlaces(for pod: PodEntry) -> CrowdedPlaces {
        guard let owner = pod.description.owner, let before = workloads[owner], before.onlyNode == nil else {
            return CrowdedPlaces()
        }
        var places: CrowdedPlaces?
        for replica in engine.table.podsByOwner[owner] ?? [] {
            guard let node = replica.replicaNode else { continue }
            let zone: Int32 = engine.table.zoneOfNode[node]
            var shared = places ?? CrowdedPlaces(node: node, zone: before.hasSeveralZones ? zone : nil)
            if shared.node != node { shared.node = nil }
            if shared.zone != zone { shared.zone = nil }
            if shared.node == nil, shared.zone == nil { return shared }
            places = shared
        }
        return places ?? CrowdedPlaces()
    }

    // MARK: Reasons

    /// Why a pod that was lifted from a node has no target.
    private mutating func cause(ofStaying pod: PodEntry, on source: Int) -> KeptNode.Cause {
        let name: PodName = pod.description.name
        let demand: NodeDemand = pod.podClass.key.demand
        if let obstacle = demand.obstacle ?? demand.deviceObstacle {
            return .init(.pinned, pod: name, "could not be scheduled again: \(obstacle)")
        }
        let cache: ClassCache = engine.evaluate(pod.podClass)
        let crowded: CrowdedPlaces = crowdedPlaces(for: pod)
        var nodesByStatus: [FilterStatus: (count: Int, example: Int)] = [:]
        for node in targets where node != source {
            let status: FilterStatus = cache.status(of: node)
            if status == .feasible, crowded.contains(node, in: engine.table) {
                let place: String = crowded.node == node ? "on the node" : "in the zone"
                return .init(.redundancy, pod: name, "fits only \(place) that has all other replicas of its workload")
            }
            nodesByStatus[status, default: (0, node)].count += 1
        }
        var text = "fits on no other node in use"
        if let usual = nodesByStatus.max(by: { ($0.value.count, $0.key.rawValue) < ($1.value.count, $1.key.rawValue) })
        {
            let reasons: [String] = engine.table.reasons(for: usual.key, NodeTrial(usual.value.example), pod.podClass)
            text += ": \(reasons.first ?? RejectionText.narrowed)"
        }
        return .init(.noRoom, pod: name, text)
    }
}

extension NodeTable {
    /// The sum of the free shares of a node's CPU, memory and extended resources.
    func freeShare(of node: Int) -> Double {
        var sum: Double = 0
        var row: Int = 0
        while row < rowCount {
            let offered: Int64 = allocatable[row * stride + node]
            if offered > 0 { sum += Double(free(row, node)) / Double(offered) }
            row = row == Self.memoryRow ? Self.podsRow + 1 : row + 1
        }
        return sum
    }
}
