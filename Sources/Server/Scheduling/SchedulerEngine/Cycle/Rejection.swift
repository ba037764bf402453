/// A decision that a pod fits on no node at present.
public struct Rejection: Equatable, Sendable {
    public var pod: PodName
    public var uid: String
    /// For the event FailedScheduling and the condition PodScheduled=False, reason Unschedulable.
    public var message: String
    /// The new status.nominatedNodeName, which may be empty; nil if it stays as it is.
    public var nominatedNode: String?
    /// The preemption that makes a node feasible for the pod.
    public var preemption: Preemption?
    /// A claim whose devices are on other nodes, and that nobody else uses. Without them, it can get others.
    public var idleClaim: PodName?
    /// Something is wrong, so that it is not known whether there is a node.
    public var isError = false
    public var schedulerName = SchedulerProfile.defaultName
    /// The names of Kubernetes' plugins that exclude nodes, without order.
    public var plugins: Set<String> = []
    /// The pod's status and events say the same already.
    public var isRepeated: Bool = false

    /// Half the default lifetime of an event.
    static let repetitionMax: Duration = .seconds(1800)
}

extension Rejection {
    /// For a pod that has a node, but could not be bound to it.
    public init(of placement: Placement, failure: String) {
        self.init(
            pod: placement.pod, uid: placement.uid, message: failure, isError: true,
            schedulerName: placement.schedulerName)
    }
}

/// The texts for a pod that fits on no node, in Kubernetes' format.
enum RejectionText {
    static let noNodes = "no nodes available to schedule pods"
    static let termsConflict = "pod affinity terms conflict"
    /// Kubernetes has no such reason: the strategy excluded all nodes.
    static let narrowed = "node(s) were turned down by the scheduling strategy"
    static let strategyFailed: String = "the filter of the scheduling strategy has failed"
    static let enforcedAffinity = "node(s) didn't match scheduler-enforced node affinity"
    static let notHelpful = "Preemption is not helpful for scheduling"
    static let noClaims = "no new claims to deallocate"
    static let idleClaim = "deallocation of ResourceClaim completed"
    static let noIdleClaims = "still not schedulable"
    static let noVictims = "No preemption victims found for incoming pod"
    static let never = "not eligible due to preemptionPolicy=Never."
    static let terminating = "not eligible due to a terminating pod on the nominated node."
}

extension NodeTable {
    /// Returns Kubernetes' messages for a filter's rejection of a node.
    func reasons(for status: FilterStatus, _ trial: NodeTrial, _ podClass: PodClass) -> [String] {
        guard let node = nodes[trial.node]?.description else { return [] }
        switch status {
        case .feasible: return []
        case .resources: return shortages(trial, for: podClass).map(\.reason)
        case .volumeBinding: return podClass.key.demand.volumes?.conflicts(on: node, freeVolumes) ?? []
        case .affinity where !podClass.key.demand.matchesProfile(of: node): return [RejectionText.enforcedAffinity]
        default: return [status.reason]
        }
    }
}

extension SchedulerEngine {
    /// Explains why no node is feasible, and preempts other pods if that helps.
    mutating func rejection(of entry: PodEntry, _ cache: ClassCache) -> Rejection {
        var (rejection, candidate) = explanation(of: entry, cache)
        guard let candidate else { return rejection }
        rejection.preemption = preempt(candidate, for: entry)
        rejection.nominatedNode = entry.nominatedNode
        return rejection
    }

    /// Explains why no node is feasible.
    ///
    /// - Returns: Also the best candidate for preemption; nil if there is none.
    mutating func explanation(
        of entry: PodEntry, _ cache: ClassCache
    ) -> (rejection: Rejection, candidate: PreemptionCandidate?) {
        let pod = entry.description
        var rejection = Rejection(
            pod: pod.name, uid: pod.uid, message: RejectionText.noNodes, schedulerName: pod.schedulerName)
        guard table.nodeCount > 0 else { return (rejection, nil) }
        if let failure = cache.devices?.failure {
            rejection.isError = true
            rejection.plugins = [FilterPlugin.dynamicResources.name]
            rejection.message =
                "running \"\(FilterPlugin.dynamicResources.name)\" filter plugin: "
                + devices.text(of: failure, for: pod)
            return (rejection, nil)
        }
        let failure = Rejection(
            pod: pod.name, uid: pod.uid, message: RejectionText.strategyFailed, isError: true,
            schedulerName: pod.schedulerName)
        if cache.hasStrategyFailed { return (failure, nil) }
        let intro = "0/\(table.nodeCount) nodes are available:"
        let stamp = stamp(for: entry.podClass)
        if cache.rejection?.stamp != stamp {
            cache.rejection = (
                stamp, reasons(entry.podClass, cache), preemptionReasons(entry.podClass, cache),
                plugins(entry.podClass, cache)
            )
        }
        rejection.plugins = cache.rejection?.plugins ?? []
        rejection.message = "\(intro) \(cache.rejection?.reasons ?? "")."
        let profile = entry.podClass.profile
        if profile.deallocatesClaims { rejection.idleClaim = idleClaim(of: pod, cache) }
        // After a successful preemption, the message says no more.
        var claims: String = ""
        if profile.deallocatesClaims, !pod.demand.profile.unusedFilters.contains(.dynamicResources) {
            let others = pod.devices == nil ? RejectionText.noClaims : RejectionText.noIdleClaims
            claims = " \(rejection.idleClaim == nil ? others : RejectionText.idleClaim),"
        }
        guard profile.preempts else {
            rejection.message += claims.dropLast()
            return (rejection, nil)
        }
        if let obstacle = preemptionObstacle(entry, cache) {
            rejection.message += "\(claims) preemption: \(obstacle)"
            return (rejection, nil)
        }
        var reasons = cache.rejection?.preemption
        if reasons == nil {
            var counts = ReasonCounts()
            if let candidate = preemptionCandidate(for: entry, cache, reasons: &counts) {
                return (rejection, candidate)
            }
            if cache.hasStrategyFailed { return (failure, nil) }
            let resolvable: Int = (0..<table.slotCount).count { isResolvable($0, for: entry.podClass, cache) }
            let unresolvable: Int = table.nodeCount - resolvable
            if unresolvable > 0 { counts.add(RejectionText.notHelpful, nodes: unresolvable) }
            reasons = counts.text
            if entry.nominatedNode == nil { cache.rejection?.preemption = reasons }
            // Trials for the strategy count as changes, but leave the nodes as they were.
            cache.rejection?.stamp = self.stamp(for: entry.podClass)
        }
        rejection.message += "\(claims) preemption: \(intro) \(reasons ?? "")."
        if entry.nominatedNode != nil {
            nominate(entry, to: nil)
            rejection.nominatedNode = ""
        }
        return (rejection, nil)
    }

    private func reasons(_ podClass: PodClass, _ cache: ClassCache) -> String {
        if let obstacle = podClass.key.demand.obstacle ?? podClass.key.demand.deviceObstacle { return obstacle }
        if podClass.nodeNames?.isEmpty ?? false { return RejectionText.termsConflict }
        var counts = ReasonCounts()
        for (status, shortage, nodes) in cache.totals(table) where nodes > 0 {
            switch status {
            case .absent: continue
            case .feasible: counts.add(RejectionText.narrowed, nodes: nodes)
            case .resources: for reason in shortage?.reasons ?? [] { counts.add(reason, nodes: nodes) }
            case .volumeBinding,
                .affinity where podClass.key.demand.profile.required != nil:
                // Their reasons differ between nodes.
                for node in 0..<table.slotCount where cache.status(of: node) == status {
                    for reason in table.reasons(for: status, NodeTrial(node), podClass) { counts.add(reason) }
                }
            default: counts.add(status.reason, nodes: nodes)
            }
        }
        return counts.text
    }

    private func plugins(_ podClass: PodClass, _ cache: ClassCache) -> Set<String> {
        if podClass.key.demand.obstacle != nil { return [FilterPlugin.volumeBinding.name] }
        if podClass.key.demand.deviceObstacle != nil { return [FilterPlugin.dynamicResources.name] }
        if podClass.nodeNames?.isEmpty ?? false { return [FilterPlugin.nodeAffinity.name] }
        return Set(cache.totals(table).filter { $0.nodes > 0 }.compactMap { $0.status.filter?.name })
    }

    /// Returns why preemption does not help; nil if that must be tried.
    private func preemptionReasons(_ podClass: PodClass, _ cache: ClassCache) -> String? {
        var counts = ReasonCounts()
        let isHindered = podClass.key.demand.obstacle != nil || podClass.key.demand.deviceObstacle != nil
        if isHindered || podClass.nodeNames?.isEmpty ?? false {
            counts.add(RejectionText.notHelpful, nodes: table.nodeCount)
            return counts.text
        }
        let isLeastImportant = table.lowestPriority.map { $0 >= podClass.key.priority } ?? true
        for (status, shortage, nodes) in cache.totals(table) where nodes > 0 && status != .absent {
            let isResolvable: Bool =
                status == .feasible ? isFiltered(podClass) : status.isResolvable && !(shortage?.isForGood ?? false)
            if isResolvable, !isLeastImportant { return nil }
            counts.add(isResolvable ? RejectionText.noVictims : RejectionText.notHelpful, nodes: nodes)
        }
        return counts.text
    }

    /// Why the pod may not remove others now.
    func preemptionObstacle(_ entry: PodEntry, _ cache: ClassCache) -> String? {
        if !entry.description.mayPreempt { return RejectionText.never }
        guard let name = entry.nominatedNode, let node = table.indexByName[name],
            isResolvable(node, for: entry.podClass, cache)
        else { return nil }
        let isPreempting = (table.nodes[node]?.pods ?? []).contains {
            ($0.isVictim || $0.description.isPreempted) && $0.description.priority < entry.description.priority
        }
        return isPreempting ? RejectionText.terminating : nil
    }

    mutating func preempt(_ candidate: PreemptionCandidate, for entry: PodEntry) -> Preemption? {
        guard let node = table.nodes[candidate.node]?.description.name else { return nil }
        let outranked = nominations.pods(on: node, below: entry.description.priority)
        for pod in outranked { nominate(pod, to: nil) }
        nominate(entry, to: node)
        let doomed = withGroups(candidate.victims)
        let victims = doomed.filter { !$0.isVictim && !$0.description.isBeingDeleted }
        for victim in doomed { victim.isVictim = true }
        return Preemption(
            preemptor: Preemption.Pod(entry), schedulerName: entry.description.schedulerName, node: node,
            victims: victims.map(Preemption.Pod.init), outranked: outranked.map(Preemption.Pod.init))
    }
}
