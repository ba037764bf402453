import Crashes

/// A decision to bind a pod to a node.
public struct Placement: Equatable, Sendable {
    public var pod: PodName
    public var uid: String
    public var node: String
    /// Its claims for devices.
    public var claims: [PlacedClaim] = []
    /// The volume for each of ``VolumeDemand/missing``; nil for one that must be made.
    public var volumes: [String?] = []
    public var schedulerName = SchedulerProfile.defaultName
    /// Number of attempts to find a node, this one included.
    public var attempts = 1
    /// When the pod began to wait for a node.
    public var waitingSince = Duration.zero
}

/// The result of one step.
public enum SchedulingStep: Equatable, Sendable {
    case bind(Placement)
    case reject(Rejection)
    case group(PodGroupResult)
    /// Nothing to do until something changes, or until this time.
    case idle(until: Duration?)
}

extension SchedulerEngine {
    /// Decides about the next pod, or about all waiting pods of its group.
    ///
    /// - Parameter now: Time since any fixed moment; never less than in an earlier call.
    /// - Complexity: O(nodes) only for a pod that fits nowhere, or has rules that ``LocalPods`` can't express.
    public mutating func next(now: Duration) -> SchedulingStep {
        queue.advance(now: now)
        retryAfterChanges(now: now)
        guard consultation == nil else { return .idle(until: nil) }
        if strategyOrders { orderWaitingPods() }
        while let entry = queue.popNext() {
            entry.state = .ignored
            if entry.description.group == nil || !awaitsGroup(entry.description) {
                let pod = entry.description.name
                return Activity.run(kind: "Pod", namespace: pod.namespace, name: pod.name) {
                    guard entry.description.group == nil else { return .group(scheduleGroup(of: entry, now: now)) }
                    entry.beginAttempt(now: now)
                    if entry.description.needsExtenders, let step = consult(about: entry) { return step }
                    return schedulePod(entry, now: now)
                }
            }
            // Others of its group were deleted since it entered the queue.
            nominate(entry, to: nil)
            attach(entry, now: now)
        }
        return .idle(until: queue.nextDeadline)
    }

    /// Records the result of writing a placement.
    ///
    /// After a success there is nothing to do: the pod arrives later with its node. After a failure the
    /// resources on the node are released, and the pod is retried after a backoff, unless it was deleted or
    /// bound meanwhile.
    public mutating func finishBinding(of placement: Placement, succeeded: Bool, now: Duration) {
        guard !succeeded, let entry = pods[placement.pod], entry.description.uid == placement.uid,
            entry.assumedNode == placement.node
        else { return }
        detach(entry)
        entry.assumedNode = nil
        entry.placedClaims = []
        reclassify(entry)
        entry.queuedAt = now
        entry.hasFailed = true
        attach(entry, now: now, because: .attemptFailure)
    }

    /// Records that the victims of a preemption could not be deleted. Its pod is tried again.
    public mutating func failPreemption(_ preemption: Preemption, _ failure: Preemption.Failure, now: Duration) {
        if failure == .vetoed { entry(of: preemption.preemptor)?.vetoedNodes.append(preemption.node) }
        for victim in preemption.victims { entry(of: victim)?.isVictim = false }
        retry(preemption.preemptor, now: now)
    }

    /// Tries an unschedulable pod again after its backoff.
    public mutating func retry(_ pod: Preemption.Pod, now: Duration) {
        guard let entry = entry(of: pod) else { return }
        queue.retry(entry, now: now)
    }

    /// Returns nil if the pod is gone, also if another one has its name.
    private func entry(of pod: Preemption.Pod) -> PodEntry? {
        pods[pod.name].flatMap { $0.description.uid == pod.uid ? $0 : nil }
    }

    /// Returns the parts of the score of each feasible node, if the engine computes them.
    public mutating func scores(of pod: PodName) -> [(node: String, parts: [ScorePart])]? {
        guard let podClass = pods[pod]?.podClass, let weights = weights(for: podClass) else { return nil }
        let cache = evaluate(podClass)
        return kubernetesScores.parts(podClass, cache, weights, table, &counters, &interPod).compactMap { node, parts in
            table.nodes[node].map { ($0.description.name, parts) }
        }
    }

    /// The names of the nodes on which a pod fits now.
    public mutating func feasibleNodes(for pod: PodName) -> Set<String> {
        guard let podClass = pods[pod]?.podClass else { return [] }
        let cache = evaluate(podClass)
        return Set(
            table.nodes.enumerated().compactMap { node, info in
                cache.feasible[node] == 0 ? nil : info?.description.name
            })
    }

    /// Whether the strategy decides about a class. It replaces the scores of one profile only.
    func isUpToStrategy(_ podClass: PodClass) -> Bool { hasStrategyProfile(podClass) && !strategy.followsProfile }

    func hasStrategyProfile(_ podClass: PodClass) -> Bool {
        podClass.key.schedulerName == configuration.strategyProfile
    }

    /// Returns the weights of Kubernetes' scores for a class; nil if the strategy scores the nodes.
    func weights(for podClass: PodClass) -> ScoreWeights? {
        isUpToStrategy(podClass) ? strategy.weights : podClass.profile.weights
    }

    /// Evaluates the nodes for a class of pods. Reuses results that are still valid.
    mutating func evaluate(_ podClass: PodClass) -> ClassCache {
        let cache = caches.current(for: podClass, weights(for: podClass) ?? ScoreWeights(), table)
        let stamp = stamp(for: podClass)
        // A new driver, strategy or shadow changes the size of the arrays that a strategy reads.
        let hasOtherDrivers: Bool = cache.devices.map { $0.shares?.drivers ?? 0 != listedDriverCount } ?? false
        if cache.interPodStamp != stamp || hasOtherDrivers {
            let against = interPod.terms(against: podClass)
            let isFree = podClass.rules.excludeNothing && against.isEmpty
            let filters =
                isFree
                ? nil : DomainFilters(podClass, against: against, cache.demand, table, &counters, &interPod)
            let ofDevices = podClass.key.devices.map {
                deviceCaches.current(for: $0, drivers: listedDriverCount, deviceChanges, table)
            }
            cache.apply(filters, ofDevices, in: devices, stamp, table)
        }
        if !nominations.isEmpty {
            for node in cache.unreserved ?? nominations.nodes.compactMap({ table.indexByName[$0] }) {
                reserveNode(node, podClass, cache)
            }
        }
        cache.endReserving()
        return cache
    }

    /// Excludes a node if a pod of this class would not fit there beside the more important nominated pods.
    private func reserveNode(_ node: Int, _ podClass: PodClass, _ cache: ClassCache) {
        guard cache.feasible[node] != 0, let name = table.nodes[node]?.description.name else { return }
        let trial: NodeTrial = NodeTrial(node).adding(nominations.pods(on: name, from: podClass.key.priority))
        let status = trial.isUnchanged ? .feasible : status(trial, for: podClass, cache)
        guard status != .feasible else { return }
        let shortage = status == .resources ? RequestCache.Shortage(table.shortages(trial, for: podClass)) : nil
        cache.reserve(node, because: status, shortage)
    }

    func stamp(for podClass: PodClass) -> InterPodStamp {
        let version = interPod.version &+ nominations.version
        return InterPodStamp(
            position: table.changes.position,
            version: podClass.key.devices == nil ? version : version &+ deviceChanges.version)
    }

    mutating func schedulePod(_ entry: PodEntry, now: Duration) -> SchedulingStep {
        switch search(for: entry) {
        case .found(let node):
            assume(entry, on: node)
            if entry.podClass.users == 1 { caches.release(entry.podClass) }
            return .bind(placement(of: entry))
        case .nowhere(let cache): return reject(entry, cache, now: now)
        }
    }

    /// The best node for a pod, or what excludes all nodes.
    enum SearchResult {
        case found(Int)
        case nowhere(ClassCache)
    }

    mutating func search(for entry: PodEntry) -> SearchResult {
        let isObserved: Bool = consultShadow(about: entry.podClass)
        let result: SearchResult = selectNode(for: entry)
        if isObserved, case .found(let node) = result { strategy.didSelect(node) }
        return result
    }

    private mutating func selectNode(for entry: PodEntry) -> SearchResult {
        if let node = onlyNode(for: entry.podClass) { return .found(node) }
        if entry.nominatedNode == nil, let node = bestOfRanking(entry.podClass) { return .found(node) }
        let cache = evaluate(entry.podClass)
        guard cache.devices?.failure == nil,
            let node = nominatedNode(of: entry, cache) ?? bestNode(for: entry.podClass, cache)
        else {
            return .nowhere(cache)
        }
        return .found(node)
    }

    /// Puts a pod on a node, where it stays unless its binding fails.
    mutating func assume(_ entry: PodEntry, on node: Int) {
        guard let name = table.nodes[node]?.description.name else { preconditionFailure("a node is gone") }
        let deviceScores = entry.podClass.key.devices == nil ? [:] : deviceScores(for: entry.podClass, on: node)
        entry.assumedNode = name
        passTurn(of: entry)
        add(entry, to: node)
        allocateDevices(for: entry, on: node, preferring: deviceScores)
    }

    /// The binding that makes an assumption true.
    func placement(of entry: PodEntry) -> Placement {
        let pod = entry.description
        return Placement(
            pod: pod.name, uid: pod.uid, node: entry.assumedNode ?? "", claims: entry.placedClaims,
            volumes: entry.placedVolumes,
            schedulerName: pod.schedulerName, attempts: entry.attempts, waitingSince: entry.waitingSince ?? .zero)
    }

    /// The node of a class that names one, as the pods of a DaemonSet do, if it fits there. Spares the other nodes.
    private func onlyNode(for podClass: PodClass) -> Int? {
        guard let names = podClass.nodeNames, names.count == 1, let name = names.first,
            let node = table.indexByName[name], let description = table.nodes[node]?.description,
            podClass.key.devices == nil, podClass.rules.excludeNothing, nominations.isEmpty,
            !isFiltered(podClass), interPod.terms(against: podClass).isEmpty,
            podClass.key.demand.status(of: description, names: names, table) == .feasible,
            table.status(NodeTrial(node), for: podClass) == .feasible
        else { return nil }
        return node
    }

    /// The node to which the pod is nominated, if it fits there now.
    private mutating func nominatedNode(of entry: PodEntry, _ cache: ClassCache) -> Int? {
        guard let name = entry.nominatedNode, let node = table.indexByName[name] else { return nil }
        guard failingTrial(NodeTrial(node), for: entry, cache) == nil else { return nil }
        return strategyAccepts(NodeTrial(node), for: entry, cache) ? node : nil
    }

    private mutating func bestNode(for pod: PodClass, _ cache: ClassCache) -> Int? {
        guard narrow(pod, cache), let scores = totals(pod, cache) else { return nil }
        return hostSelector.selectHost(scores, cache.feasible, count: table.slotCount)
    }

    /// Finds the best node without looking at all; nil if no node is feasible, or the class has rules that need that.
    private mutating func bestOfRanking(_ pod: PodClass) -> Int? {
        guard let weights = weights(for: pod), !isFiltered(pod),
            pod.key.volumes.exclusiveClaims.isEmpty, pod.key.devices == nil
        else {
            return nil
        }
        let reserved = nominations.isEmpty ? [] : Array(evaluate(pod).reservedNodes)
        let (demand, requests) = caches.shared(by: pod, weights, table)
        guard NodeRankings.pays(for: requests, nodeCount: table.nodeCount),
            let pods = LocalPods(pod, demand, weights, table, &counters, &interPod)
        else { return nil }
        let mustOwn = pods.nodeCount * Self.exceptionsPart > table.nodeCount
        if mustOwn || rankings.isOwnCheaper(for: pod, exceptionCount: pods.nodeCount, nodeCount: table.nodeCount) {
            let own = rankings.ranking(requests, demand, of: pod, stride: table.stride)
            if own.synchronize(pods.zones, pods, table) {
                return own.best(for: pods, isShared: false, except: reserved, weights, &hostSelector)
            }
            guard !mustOwn else { return nil }
            rankings.endStreak()
        }
        let shared = rankings.ranking(requests, demand, of: nil, stride: table.stride)
        guard shared.synchronize(pods.zones, nil, table) else { return nil }
        return shared.best(for: pods, isShared: true, except: reserved, weights, &hostSelector)
    }

    /// A class has a ranking of its own if more than one of so many nodes has pods that matter to it.
    private static var exceptionsPart: Int { 4 }

    /// Returns the scores of all nodes.
    mutating func totals(_ pod: PodClass, _ cache: ClassCache) -> Column<Int32>? {
        kubernetesTotals(pod, cache, weights(for: pod)) ?? strategyTotals(pod, cache)
    }

    mutating func kubernetesTotals(
        _ pod: PodClass, _ cache: ClassCache, _ weights: ScoreWeights?
    ) -> Column<Int32>? {
        guard let weights else { return nil }
        return kubernetesScores.totals(pod, cache, weights, table, &counters, &interPod)
    }

    private mutating func reject(_ entry: PodEntry, _ cache: ClassCache, now: Duration) -> SchedulingStep {
        var rejection = rejection(of: entry, cache)
        entry.compare(&rejection, now: now)
        if rejection.isError {
            entry.queuedAt = now
            entry.hasFailed = true
            attach(entry, now: now, because: .attemptFailure)
            return .reject(rejection)
        }
        // A node that lacks room now may turn out to be blocked by pods when victims are looked for.
        let isBlockedByPods = cache.isBlockedByPods(table) || cache.domainFilters != nil && outranksPods(entry.podClass)
        addUnschedulable(entry, isBlockedByPods: isBlockedByPods, now: now)
        return .reject(rejection)
    }

    /// Adds a pod to the unschedulable ones, which are retried when something changes for them.
    mutating func addUnschedulable(_ entry: PodEntry, isBlockedByPods: Bool, now: Duration) {
        // A pod that waits for volumes is retried without a backoff when they exist.
        if entry.podClass.key.demand.obstacle != nil || entry.podClass.key.demand.deviceObstacle != nil {
            entry.attempts -= 1
        }
        declineOffers(entry)
        queue.addUnschedulable(entry, now: now)
        guard isBlockedByPods, !entry.podClass.isBlockedByPods else { return }
        entry.podClass.isBlockedByPods = true
        blockedClasses.append(entry.podClass)
    }
}
