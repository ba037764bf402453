/// What the execution of moves depends on, besides the engine's nodes and pods.
public struct MoveConditions: Sendable {
    public var options: PlanOptions
    /// The controllers of pods, by UID.
    public var owners: [String: OwnerDescription]
    /// Seconds since 1970.
    public var nowSeconds: Int64
    /// By the UID of a long-running pod that is moving: how long its replacement must stay ready.
    public var probations: [String: Duration] = [:]
    /// Those that have no reservation.
    public var departures: Departures = [:]
    /// False if a drain removes its pods without starting their replacements first.
    public var allowsSurges: Bool = true

    public init(options: PlanOptions, owners: [String: OwnerDescription], nowSeconds: Int64) {
        self.options = options
        self.owners = owners
        self.nowSeconds = nowSeconds
    }
}

/// Whether a move can begin now.
public enum MoveVerdict: Equatable, Sendable {
    /// - Parameters:
    ///   - owner: UID of the pod's controller.
    ///   - surges: Whether the replacement starts first. It always does if it can.
    case possible(owner: String, surges: Bool)
    /// Another pod of the workload is being moved.
    case workloadBusy
    /// The move may be possible later.
    case blocked(String)
    /// The replacement differs from the pod, and does not fit on the target.
    case rejected(owner: String, String)
    /// The cluster is not as the plan expects.
    case outdated
}

extension SchedulerEngine {
    /// Checks a move against the current cluster.
    ///
    /// - Parameters:
    ///   - leaving: UIDs of all pods that the plan moves from the same node; nil if the move need not free its node.
    ///   - replacement: The pod that a dry run has returned.
    public mutating func check(
        _ move: PodMove, leaving: Set<String>?, replacement: PodDescription? = nil, _ conditions: MoveConditions
    ) -> MoveVerdict {
        guard let entry = activePod(of: move), let uid = entry.description.owner,
            isAllowed(move, entry.description, conditions),
            isUseful(move, leaving: leaving, nowSeconds: conditions.nowSeconds)
        else { return .outdated }
        let pod: PodDescription = entry.description
        let owner: OwnerDescription? = conditions.owners[uid]
        let surges: Bool = pod.surgeObstacle(owner) == nil
        let isBusy = reservations.places.values.contains { $0.owner == uid }
        guard !isBusy, reservations.places[move.uid] == nil, !hasOpenSurge(pod, owner) else {
            return .workloadBusy
        }
        var outages: Outages = Outages()
        if !move.isDrain, let doubt = outages.doubt(about: pod, in: self) { return .blocked(doubt.message) }
        guard surges || !move.surges else { return .outdated }
        if let verdict = verdict(onOwnerOf: pod, uid, surges: surges, conditions) { return verdict }
        let labels: Labels? = surges ? pod.replacementLabels(owner) : nil
        if unacceptedOutage(by: move, replacement: labels, conditions) != nil {
            let isLasting: Bool = unacceptedOutage(byRemoving: pod, replacement: labels, after: [:], conditions) != nil
            return isLasting ? .outdated : .workloadBusy
        }
        let counted: Labels? = labels.flatMap { isKeptByBudget(pod, replacement: $0) ? nil : $0 }
        if let message = budgetObstacle(to: pod, replacement: counted) { return .blocked(message) }
        guard let target = table.indexByName[move.to] else { return .outdated }
        guard fits(successor(of: entry, like: nil), on: target, without: entry) else {
            return .blocked("pod \(move.pod) does not fit on \(move.to) now")
        }
        guard strategyAccepts(successor(of: entry, like: nil), on: target) else {
            return .blocked("the strategy does not accept pod \(move.pod) on \(move.to) now")
        }
        addRelevantLabels(replacement?.interPodRules.labelKeys ?? [])
        if replacement != nil, !fits(successor(of: entry, like: replacement), on: target, without: entry) {
            return .rejected(owner: uid, "the replacement of pod \(move.pod) would not fit on \(move.to)")
        }
        return .possible(owner: uid, surges: surges)
    }

    private mutating func strategyAccepts(_ pod: PodEntry, on node: Int) -> Bool {
        !strategy.narrows || nodesRejectedByStrategy(among: [node], pod.podClass, evaluate(pod.podClass)).isEmpty
    }

    /// Whether one of these nodes has a workload.
    public func isAnyInUse(_ nodes: Set<String>) -> Bool {
        nodes.contains { table.indexByName[$0].map { isInUse($0) } == true }
    }

    /// The UID of the controller of a move's pod; nil if the pod is gone or terminating.
    public func owner(of move: PodMove) -> String? { activePod(of: move)?.description.owner }

    /// Whether the pod may leave its node, and the target accepts it.
    func isAllowed(_ move: PodMove, _ pod: PodDescription, _ conditions: MoveConditions) -> Bool {
        let owner: OwnerDescription? = pod.owner.flatMap { conditions.owners[$0] }
        guard pod.nodeName == move.from,
            anchors(of: pod, owner, options: conditions.options, nowSeconds: conditions.nowSeconds).isEmpty,
            let source = node(named: move.from)
        else { return false }
        let options: PlanOptions = conditions.options
        let mayLeave: Bool = options.isExplicitDrain || (move.isDrain ? source.expels(pod) : source.anchor == nil)
        return mayLeave && move.to != move.from && node(named: move.to)?.acceptsMoves == true
    }

    private func isUseful(_ move: PodMove, leaving: Set<String>?, nowSeconds: Int64) -> Bool {
        if let waiting = move.makesRoomFor { return pods[waiting]?.isWaiting ?? false }
        guard move.freesSource, let leaving, let target = table.indexByName[move.to] else { return true }
        return (move.opensNode || isInUse(target) || nominations.nodes.contains(move.to))
            && pods(on: move.from).allSatisfy {
                ($0.isBeingDeleted || $0.mobility.protectedUntilSeconds <= nowSeconds)
                    && (!$0.keepsNodeInUse || leaving.contains($0.uid))
            }
    }

    /// Returns nil if the workload can spare the pod.
    private func verdict(
        onOwnerOf pod: PodDescription, _ uid: String, surges: Bool, _ conditions: MoveConditions
    ) -> MoveVerdict? {
        let owner: OwnerDescription? = conditions.owners[uid]
        let statuses = EvictionBudgets(budgets.filter { $0.value.selects(pod) })
        guard pod.isLongRunning, !statuses.releases(unready: pod) else { return nil }
        guard owner?.isSettled != false else { return .blocked("the workload of pod \(pod.name) is changing") }
        let replicas: Int =
            owner?.replicas ?? pods.values.count { $0.description.owner == uid && !$0.description.isBeingDeleted }
        guard servingPods(of: uid) == replicas else {
            return .blocked("the workload of pod \(pod.name) is not fully ready")
        }
        if surges || replicas > 1 { return nil }
        guard conditions.options.allows(.singleReplicas) else { return .outdated }
        if conditions.options.isExplicitDrain { return nil }
        // Several single replicas may be one application, as a canary and its stable version are.
        let isAlone: Bool = reservations.places.values.allSatisfy {
            $0.move.surges || $0.move.pod.namespace != pod.name.namespace
        }
        return isAlone ? nil : .workloadBusy
    }

    /// Why a disruption budget forbids an eviction now.
    ///
    /// The Eviction API reads a budget's status, which lags behind the pods, and they lag behind a failed node.
    ///
    /// - Parameter replacement: The labels of one that is ready by then.
    func budgetObstacle(to pod: PodDescription, replacement: Labels?) -> String? {
        let local: [PodName: DisruptionBudget] = budgets.filter {
            $0.value.selects(pod) && !$0.value.selects(replacement)
        }
        let statuses = EvictionBudgets(local)
        if let obstacle = statuses.obstacle(to: pod) { return obstacle.message }
        guard pod.mobility.isReady, let (name, budget) = local.first else { return nil }
        let evicted = Set(reservations.places.values.map(\.move.uid))
        let healthy: Int = pods.values.count {
            budget.selects($0.description) && isServing($0) && !evicted.contains($0.description.uid)
        }
        if healthy > budget.desiredHealthy { return nil }
        return "pod \(pod.name) has the PodDisruptionBudget \(name.name), which has too few ready pods"
    }

    /// Whether a pod is ready on a healthy node.
    func isServing(_ pod: PodEntry) -> Bool {
        guard pod.description.mobility.isReady, !pod.description.isBeingDeleted, !pod.isVictim,
            case .placed(let node) = pod.state
        else { return false }
        return table.nodes[node]?.description.isHealthy == true
    }

    func servingPods(of owner: String) -> Int { table.podsByOwner[owner]?.count { isServing($0) } ?? 0 }

    public func node(named name: String) -> NodeDescription? {
        table.indexByName[name].flatMap { table.nodes[$0]?.description }
    }
}
