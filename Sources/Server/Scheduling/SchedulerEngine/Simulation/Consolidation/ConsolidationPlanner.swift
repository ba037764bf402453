/// Plans the moves that make room for waiting pods and free nodes.
///
/// Tries to empty the nodes one after the other, the cheapest first, until none can be emptied. So a second plan for the
/// resulting cluster has no moves, unless rules about zones, devices or waiting pods fix a target. Every move passes the scheduler's filters, and the strategy chooses its target. A pod
/// whose target is emptied later gets another target, and is still evicted once.
struct ConsolidationPlanner: ~Copyable {
    var engine: SchedulerEngine
    var trial: TrialMoves
    let limits: ConsolidationLimits
    private let prices: [String: Double]
    /// Where the replicas were before the plan, by the UID of their controller.
    let workloads: [String: WorkloadSpread]
    private var budgets: EvictionBudgets

    private(set) var plan = ConsolidationPlan()
    /// The index in the plan's moves, by the number of the pod.
    private(set) var moveIndex: [UInt64: Int] = [:]
    /// Numbers of moved pods whose target cannot change any more, because later moves may depend on it.
    private var settled: Set<UInt64> = []
    var targetChanges: TargetChanges
    let stranding: Stranding
    /// The nodes that pods may be moved to, in the order of their names.
    var targets: [Int] = []
    /// By node: whether it is expected to stay. Pods go there first.
    var isPreferred: [Bool]
    /// Pods that the plan has moved and that would fit on yet another node, by their node. Only a hint.
    var looseGuests: [(node: Int, pods: [PodEntry])] = []
    /// Classes for which moving such pods has not made room in this pass.
    var hopeless: Set<ObjectIdentifier> = []
    /// By node: what keeps it in use, whatever room there is.
    private var anchors: [Int: KeptNode.Cause] = [:]
    /// By node: why the last attempt to empty it failed.
    private var failures: [Int: (cause: KeptNode.Cause, pod: PodEntry?)] = [:]
    /// By row: what is free on all targets together; nil after a change.
    private var knownRoom: [Double]?

    /// - Parameters:
    ///   - engine: Has tried to place its waiting pods. Its nodes are in the order of their names.
    ///   - prices: By the name of the node.
    init(
        _ engine: consuming SchedulerEngine, limits: ConsolidationLimits, prices: [String: Double],
        workloads: [String: WorkloadSpread], successor: @escaping (PodDescription) -> PodDescription
    ) {
        isPreferred = Array(repeating: true, count: engine.table.slotCount)
        budgets = EvictionBudgets(engine.budgets)
        stranding = Stranding(engine.table)
        targetChanges = TargetChanges(engine.classes.values)
        self.engine = engine
        self.limits = limits
        self.prices = prices
        self.workloads = workloads
        trial = TrialMoves(successor: successor)
    }

    var evictionsLeft: Int { limits.evictionsMax - plan.moves.count }

    mutating func run() {
        makeRoomForWaitingPods()
        for node in engine.table.nodes.indices where engine.isInUse(node) { anchors[node] = anchor(ofNode: node) }
        // Changing the targets of earlier moves is slow, so it begins when nothing else helps.
        while freeNodes(rearranging: false) {}
        while !plan.moves.isEmpty, freeNodes(rearranging: true) {}
        plan.keptNodes = engine.table.nodes.indices.compactMap { node in
            guard let name = engine.nodeName(at: node), engine.isInUse(node) else { return nil }
            return cause(ofKeeping: node).map { KeptNode(name: name, cause: $0) }
        }
    }

    /// The pods that must leave a node before it is free.
    func tenants(of node: Int) -> [PodEntry] {
        (engine.table.nodes[node]?.pods ?? []).filter { $0.description.keepsNodeInUse }
    }

    // MARK: What stays

    private mutating func anchor(ofNode node: Int) -> KeptNode.Cause? {
        if let cause = engine.table.nodes[node]?.description.anchor { return cause }
        for pod in tenants(of: node).sorted(by: { $0.description.name.name < $1.description.name.name }) {
            if let cause = anchor(of: pod) { return cause }
        }
        return nil
    }

    /// Why a pod is not evicted; nil if it may be.
    mutating func anchor(of entry: PodEntry) -> KeptNode.Cause? {
        let pod: PodDescription = entry.description
        if let cause = engine.anchor(of: pod) { return cause }
        if entry.attempts > 0 { return .init(.pendingPod, pod: pod.name, "is pending, and will run on this node") }
        if let owner = pod.owner, limits.sparedOwners.contains(owner) {
            return .init(.recentFailure, pod: pod.name, "belongs to a workload whose last move has failed")
        }
        return budgets.obstacle(to: pod)
    }

    private func cause(ofKeeping node: Int) -> KeptNode.Cause? {
        if let cause = anchors[node] { return cause }
        let guests: Int = tenants(of: node).count { moveIndex[$0.number] != nil }
        guard guests > 0, failures[node]?.cause.reason != .evictionLimit else { return failures[node]?.cause }
        return .init(.receivesPods, "the plan moves \(guests.counting("pod")) to this node")
    }

    // MARK: Freeing nodes

    /// Tries to empty each node once. Returns whether one was emptied.
    private mutating func freeNodes(rearranging: Bool) -> Bool {
        let order: [Int] = nodesCheapestFirst()
        updateTargets()
        prefer(order.reversed())
        looseGuests = rearranging ? findLooseGuests() : []
        hopeless = []
        let freedBefore: Int = plan.freedNodes.count
        for node in order where anchors[node] == nil {
            failures[node] = empty(node)
            guard failures[node] == nil, let name = engine.nodeName(at: node) else { continue }
            commit()
            plan.freedNodes.append(name)
            targets.removeAll { $0 == node }
        }
        return plan.freedNodes.count > freedBefore
    }

    mutating func updateTargets() {
        targets = engine.table.nodes.indices.filter {
            engine.table.nodes[$0]?.description.acceptsMoves == true && engine.isInUse($0)
        }
        knownRoom = nil
    }

    /// The nodes in use, by the evictions that freeing them takes for what it saves. Those that must stay come last.
    private func nodesCheapestFirst() -> [Int] {
        let nodes: [Int] = engine.table.nodes.indices.filter { engine.isInUse($0) }
        let nodePrices: [Double] = nodes.compactMap { engine.nodeName(at: $0).flatMap { prices[$0] } }
        let keys: [(cost: Double, load: Double, node: Int)] = nodes.enumerated().map { index, node in
            let price: Double = nodePrices.count == nodes.count ? max(nodePrices[index], .leastNormalMagnitude) : 1
            let cost: Double = anchors[node] == nil ? Double(tenants(of: node).count) / price : .infinity
            return (cost, -engine.table.freeShare(of: node), node)
        }
        return keys.sorted { $0 < $1 }.map(\.node)
    }

    /// Marks the first nodes that together have room for all pods.
    private mutating func prefer(_ nodes: [Int]) {
        let rows: Range<Int> = 0..<engine.table.rowCount
        let stride: Int = engine.table.stride
        var missing: [Double] = rows.map { row in
            nodes.reduce(0) { $0 + Double(engine.table.requested[row * stride + $1]) }
        }
        for node in nodes {
            let offered: [Double] = rows.map { Double(engine.table.allocatable[$0 * stride + node]) }
            isPreferred[node] = anchors[node] != nil || rows.contains { missing[$0] > 0 && offered[$0] > 0 }
            if isPreferred[node] { for row in rows { missing[row] -= offered[row] } }
        }
    }

    /// Moves all pods from a node, or none.
    ///
    /// - Returns: Why they stay, and the pod that has found no other node; nil if they were moved.
    private mutating func empty(_ node: Int) -> (cause: KeptNode.Cause, pod: PodEntry?)? {
        let pods: [PodEntry] = largestFirst(tenants(of: node), on: node)
        if pods.contains(where: { !mayChangeTarget(of: $0) }) {
            return (.init(.receivesPods, "the plan moves pods to this node"), nil)
        }
        if let cause = shortage(for: pods, from: node) { return (cause, nil) }
        // Trying the most difficult pod alone spares moving the others back.
        if let pod = failures[node]?.pod ?? pods.first, pod.podClass.rules.excludeNothing {
            let cause: KeptNode.Cause? = move([pod], from: node, by: .tightestFit)?.cause
            trial.undo(in: &engine)
            if let cause { return (cause, pod) }
        }
        if let cause = exceededLimit(by: pods.count { moveIndex[$0.number] == nil }) { return (cause, nil) }
        if move(pods, from: node, by: .strategy) == nil { return nil }
        trial.undo(in: &engine)
        guard let failure = move(pods, from: node, by: .tightestFit) else { return nil }
        trial.undo(in: &engine)
        return (failure.cause, failure.pod)
    }

    private func exceededLimit(by evictions: Int) -> KeptNode.Cause? {
        let text = "freeing the node takes \(evictions.counting("eviction"))"
        if evictions > limits.evictionsPerNodeMax {
            return .init(.evictionLimit, "\(text), and the limit for a node is \(limits.evictionsPerNodeMax)")
        }
        return evictions > evictionsLeft ? .init(.evictionLimit, "\(text), and the limit leaves \(evictionsLeft)") : nil
    }

    /// Returns the resource of which all other targets together have too little.
    private mutating func shortage(for pods: [PodEntry], from node: Int) -> KeptNode.Cause? {
        let isTarget: Bool = targets.contains(node)
        guard targets.count > (isTarget ? 1 : 0) else { return .init(.noRoom, "no other node in use accepts pods") }
        let rows: Range<Int> = 0..<engine.table.rowCount
        var room: [Double] =
            knownRoom ?? rows.map { row in targets.reduce(0) { $0 + Double(max(0, engine.table.free(row, $1))) } }
        knownRoom = room
        if isTarget { for row in rows { room[row] -= Double(max(0, engine.table.free(row, node))) } }
        for pod in pods {
            for (row, amount) in engine.table.rows(of: pod) { room[row] -= Double(amount) }
        }
        // Devices may provide a resource that the node itself does not offer.
        return rows.first { room[$0] < 0 && engine.table.allocatable[$0 * engine.table.stride + node] > 0 }.map { row in
            let resource: String = row == NodeTable.podsRow ? "capacity for pods" : engine.table.resourceNames[row]
            return .init(.noRoom, "the other nodes in use have too little free \(resource)")
        }
    }

    func mayChangeTarget(of pod: PodEntry) -> Bool { !settled.contains(pod.number) }

    /// Adds the trial's moves to the plan.
    mutating func commit(makingRoomFor waiting: PodName? = nil) {
        knownRoom = nil
        for step in trial.commit() {
            let pod: PodEntry = step.pod
            guard let from = engine.nodeName(at: step.from), let to = pod.nodeName else { continue }
            // Which devices a pod gets depends on the order of the moves.
            if waiting != nil || pod.podClass.key.devices != nil { settled.insert(pod.number) }
            if let index = moveIndex[pod.number] {
                plan.moves[index].to = to
                continue
            }
            moveIndex[pod.number] = plan.moves.count
            plan.moves.append(
                PodMove(pod: pod.description.name, uid: pod.description.uid, from: from, to: to, makesRoomFor: waiting))
        }
    }
}
