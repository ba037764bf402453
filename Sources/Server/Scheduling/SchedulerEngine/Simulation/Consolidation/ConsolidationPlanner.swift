/// Plans the moves that free nodes, drain them, or balance them.
///
/// Tries to empty the nodes one after the other, the cheapest first, until none can be emptied. So a second plan for the
/// resulting cluster has no moves, unless rules about zones or devices fix a target. Every move passes the scheduler's filters, and the strategy chooses its target. A pod
/// whose target is emptied later gets another target, and is still evicted once.
struct ConsolidationPlanner: ~Copyable {
    var engine: SchedulerEngine
    var trial: TrialMoves
    let limits: ConsolidationLimits
    let facts: PlanFacts
    let anchors: MoveBlockers
    /// By node.
    let prices: [Double?]
    /// Whether all nodes in use have a price.
    let hasPrices: Bool
    /// By node: whether it had a workload before the plan.
    let wasInUse: [Bool]
    /// The architectures and operating systems, if nodes differ in them.
    let platforms: [Topology]
    let gpuRows: [Int]

    var plan = ConsolidationPlan()
    /// The index in the plan's moves, by the number of the pod.
    private(set) var moveIndex: [UInt64: Int] = [:]
    /// Numbers of moved pods whose target cannot change any more, because later moves may depend on it.
    private var settled: Set<UInt64> = []
    var targetChanges: TargetChanges
    var spreadGoals: SpreadGoals
    let stranding: Stranding
    /// The nodes that pods may be moved to, in the order of their names.
    var targets: [Int] = [] { didSet { knownRoom = nil } }
    /// By node: whether it is expected to stay. Pods go there first.
    var isPreferred: [Bool]
    /// Pods that the plan has moved and that would fit on yet another node, by their node. Only a hint.
    var looseGuests: [(node: Int, pods: [PodEntry])] = []
    /// Classes for which moving such pods has not made room in this pass.
    var hopeless: Set<ObjectIdentifier> = []
    /// By node: what keeps it in use, whatever room there is.
    private(set) var anchorOfNode: [Int: KeptNode.Cause] = [:]
    /// By node: why the last attempt to empty it failed.
    private var failures: [Int: (cause: KeptNode.Cause, pod: PodEntry?)] = [:]
    /// Whether a target only has to pass the scheduler's filters.
    var acceptsAnyTarget = false
    /// The result of ``podsAtRisk(with:)`` that moves must not raise; nil if they may.
    private(set) var podsAtRiskMax: Int?
    /// By row: what is free on all targets together; nil after a change.
    private var knownRoom: [Double]?

    /// - Parameters:
    ///   - engine: Has tried to place its waiting pods. Its nodes are in the order of their names.
    ///   - prices: By the name of the node.
    init(
        _ engine: consuming SchedulerEngine, limits: ConsolidationLimits, prices: [String: Double],
        facts given: PlanFacts, successor: @escaping (PodDescription) -> PodDescription
    ) {
        var facts: PlanFacts = given
        facts.balances = limits.options.balances
        if limits.options.assumesRemedies { engine.dropSpreadOverNodes() }
        let nodes: [NodeTable.NodeInfo?] = engine.table.nodes
        wasInUse = nodes.map { $0?.pods.contains { $0.description.keepsNodeInUse } ?? false }
        self.prices = nodes.map { $0.flatMap { prices[$0.description.name] } }
        hasPrices = zip(wasInUse, self.prices).allSatisfy { !$0 || $1 != nil }
        platforms = engine.mixedPlatforms()
        gpuRows = engine.table.resourceNames.enumerated().filter { $0.element.namesGPUResource }.map(\.offset)
        isPreferred = Array(repeating: true, count: engine.table.slotCount)
        anchors = MoveBlockers(engine, limits: limits, facts: facts)
        trial = TrialMoves(engine, facts: facts, crowding: limits.crowding, successor: successor)
        stranding = Stranding(engine.table)
        targetChanges = TargetChanges(engine.classes.values)
        spreadGoals = SpreadGoals(nodes: limits.options.nodes, separatesReplicas: limits.options.balances)
        self.engine = engine
        self.limits = limits
        self.facts = facts
    }

    var evictionsLeft: Int { limits.evictionsMax - plan.moves.count }

    var nodesInUse: [Int] { engine.table.nodes.indices.filter { engine.isInUse($0) } }

    mutating func run() {
        guard limits.drainedNodes.isEmpty else { return drain() }
        guard limits.placed.isEmpty else { return judgePlacedMoves() }
        let before = checkLosses(with: emptyNodes)
        if limits.options.survivesNodeLoss { podsAtRiskMax = podsAtRisk() }
        if limits.options.balances { balance() } else { pack() }
        plan.openedNodes = nodesInUse.filter { !wasInUse[$0] }.compactMap { engine.nodeName(at: $0) }
        plan.risks = risks()
        let spares: [Int] = limits.options.balances ? emptyNodes : keepSpareNodes()
        (plan.nodeLoss, plan.zoneLoss) = checkLosses(with: spares)
        plan.nodeLoss?.survivesBefore = before.node.survives
        plan.zoneLoss?.survivesBefore = before.zone?.survives ?? false
    }

    private mutating func pack() {
        for node in nodesInUse { anchorOfNode[node] = ownAnchor(ofNode: node) ?? podAnchors(on: node).first?.cause }
        if hasPrices { keepCheapestNodes() }
        repeat {
            // Changing the targets of earlier moves is slow, so it begins when nothing else helps.
            while freeNodes(rearranging: false) {}
            while !plan.moves.isEmpty, freeNodes(rearranging: true) {}
        } while hasPrices && replaceExpensiveNodes()
        plan.keptNodes = nodesInUse.compactMap { node in
            guard let name = engine.nodeName(at: node) else { return nil }
            return cause(ofKeeping: node).map { KeptNode(name: name, cause: $0) }
        }
        plan.obstacles = obstacles()
    }

    /// The pods that must leave a node before it is free.
    func tenants(of node: Int) -> [PodEntry] {
        (engine.table.nodes[node]?.pods ?? []).filter { $0.description.keepsNodeInUse }
    }

    // MARK: What stays

    func ownAnchor(ofNode node: Int) -> KeptNode.Cause? {
        engine.table.nodes[node].flatMap { anchors.cause(of: $0.description) }
    }

    /// In the order of the pods' names.
    func podAnchors(on node: Int) -> [(pod: PodEntry, cause: KeptNode.Cause)] {
        let pods: [PodEntry] = (engine.table.nodes[node]?.pods ?? []).filter { !anchors.causes(of: $0).isEmpty }
        return pods.sorted { ($0.description.name.name, $0.number) < ($1.description.name.name, $1.number) }
            .flatMap { pod in anchors.causes(of: pod).map { (pod, $0) } }
    }

    private func cause(ofKeeping node: Int) -> KeptNode.Cause? {
        if let cause = anchorOfNode[node] { return cause }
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
        var hasFreed = false
        for node in order where anchorOfNode[node] == nil {
            failures[node] = empty(node)
            guard failures[node] == nil else { continue }
            commit(freeing: [node])
            hasFreed = true
        }
        return hasFreed
    }

    func acceptsMoves(_ node: Int) -> Bool {
        guard let description = engine.table.nodes[node]?.description else { return false }
        return description.acceptsMoves && limits.options.nodes.accepts(description.labels)
    }

    mutating func updateTargets() { targets = nodesInUse.filter { acceptsMoves($0) } }

    /// The nodes in use, by the evictions that freeing them takes for what it saves. If evictions are not scarce, nodes
    /// that are expensive for their size come first. Those that must stay come last.
    private func nodesCheapestFirst() -> [Int] {
        let nodes: [Int] = nodesInUse
        let grades: [Double]? = hasPrices && limits.evictionsMax >= engine.pods.count ? valueGrades(of: nodes) : nil
        let keys: [(grade: Double, cost: Double, load: Double, node: Int)] = nodes.enumerated().map { index, node in
            let load: Double = -engine.table.freeShare(of: node)
            guard anchorOfNode[node] == nil else { return (.infinity, 0, load, node) }
            let price: Double = hasPrices ? max(price(of: node), .leastNormalMagnitude) : 1
            return (grades?[index] ?? 0, Double(tenants(of: node).count) / price, load, node)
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
            isPreferred[node] = anchorOfNode[node] != nil || rows.contains { missing[$0] > 0 && offered[$0] > 0 }
            if isPreferred[node] { for row in rows { missing[row] -= offered[row] } }
        }
    }

    /// Moves all pods from a node, or none.
    ///
    /// - Returns: Why they stay, and the pod that has found no other node; nil if they were moved.
    mutating func empty(_ node: Int) -> (cause: KeptNode.Cause, pod: PodEntry?)? {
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
        var failure: (cause: KeptNode.Cause, pod: PodEntry)? = move(pods, from: node, by: .strategy)
        if failure != nil {
            trial.undo(in: &engine)
            failure = move(pods, from: node, by: .tightestFit)
        }
        if failure == nil, survivesNodeLoss() { return nil }
        trial.undo(in: &engine)
        if let failure { return (failure.cause, failure.pod) }
        return (.init(.nodeLoss, "without it, the loss of another node would leave pods pending"), nil)
    }

    private func exceededLimit(by evictions: Int) -> KeptNode.Cause? {
        let text = "freeing the node takes \(evictions.counting("move"))"
        if evictions > limits.evictionsPerNodeMax {
            return .init(.evictionLimit, "\(text), and the limit for a node is \(limits.evictionsPerNodeMax)")
        }
        return evictions > evictionsLeft ? .init(.evictionLimit, "\(text), and the limit leaves \(evictionsLeft)") : nil
    }

    /// Returns the resource of which all other targets together have too little.
    mutating func shortage(for pods: [PodEntry], from node: Int) -> KeptNode.Cause? {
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

    /// Adds the trial's moves, which have emptied these nodes, to the plan.
    mutating func commit(freeing nodes: [Int]) {
        commit()
        for node in nodes where wasInUse[node] {
            if let name = engine.nodeName(at: node) { plan.freedNodes.append(name) }
        }
        targets.removeAll(where: nodes.contains)
    }

    /// Adds the trial's moves to the plan.
    mutating func commit(balancing: Imbalance.Reason? = nil) {
        knownRoom = nil
        for step in trial.commit() {
            let pod: PodEntry = step.pod
            guard let from = engine.nodeName(at: step.from), let to = pod.nodeName else { continue }
            // Which devices a pod gets depends on the order of the moves.
            if pod.podClass.key.devices != nil { settled.insert(pod.number) }
            let index: Int = moveIndex[pod.number] ?? plan.moves.count
            if index == plan.moves.count {
                moveIndex[pod.number] = index
                plan.moves.append(PodMove(pod: pod.description.name, uid: pod.description.uid, from: from, to: to))
            }
            plan.moves[index].to = to
            plan.moves[index].balances = balancing
            plan.moves[index].surges = facts.surges(pod.description)
            if case .placed(let target) = pod.state { plan.moves[index].opensNode = !wasInUse[target] }
        }
    }
}

extension SchedulerEngine {
    fileprivate mutating func mixedPlatforms() -> [Topology] {
        ["kubernetes.io/arch", "kubernetes.io/os"].map { interPod.topologies.current($0, table) }
            .filter { $0.nodesInDomain.count { $0 > 0 } > 1 }
    }

    /// Removes the required spread over nodes from running pods.
    fileprivate mutating func dropSpreadOverNodes() {
        for entry in Array(pods.values) where entry.description.interPodRules.spread.contains(where: \.isOverNodes) {
            var pod: PodDescription = entry.description
            pod.interPodRules.spread.removeAll(where: \.isOverNodes)
            if pod.nodeName != nil { update(entry, to: pod, now: .zero) }
        }
    }
}
