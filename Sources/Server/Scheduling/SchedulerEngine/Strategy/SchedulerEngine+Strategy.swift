internal import CSchedulerABI

// All calls of the strategy.

extension SchedulerEngine {
    /// Largest number of waiting pods that a strategy orders at a time.
    static var orderedPodsMax: Int { 256 }

    /// Reads the needs of a new strategy. May change the classes of pods.
    mutating func adoptStrategy() {
        guard adoptedEpoch != strategy.epoch else { return }
        adoptedEpoch = strategy.epoch
        strategyOrders = strategy.orders
        let keys: LabelKeys = strategy.labelKeys
        clusterInputs.labelKeys = keys
        addRelevantLabels(keys.ofPods + keys.ofPodsInCluster)
        let readsLimits: Bool = strategy.reads & MARTLET_READS_LIMITS != 0
        guard readsLimits != relevantLabels.hasLimits || Set(keys.annotationsOfPods) != relevantLabels.annotationKeys
        else { return }
        relevantLabels.hasLimits = readsLimits
        relevantLabels.annotationKeys = Set(keys.annotationsOfPods)
        reclassifyAll()
    }

    /// Number of drivers whose devices the strategy reads.
    var listedDriverCount: Int { strategy.reads & MARTLET_READS_DEVICES == 0 ? 0 : devices.drivers.count }

    /// Builds the strategy's input for a pod, without making a decision.
    ///
    /// - Parameter body: Called with the input and the name of the node at each index, which is nil if the node
    ///   is infeasible or missing.
    /// - Returns: false, without calling `body`, if the pod does not exist or no node is feasible.
    @discardableResult
    public mutating func input(about pod: PodName, _ body: (StrategyInput, [String?]) -> Void) -> Bool {
        adoptStrategy()
        guard let podClass = pods[pod]?.podClass else { return false }
        let cache = evaluate(podClass)
        guard cache.feasibleCount > 0 else { return false }
        body(
            strategyInput(podClass, cache),
            table.nodes.indices.map { node in cache.feasible[node] == 0 ? nil : table.nodes[node]?.description.name })
        return true
    }

    // MARK: Usage

    /// Whether the strategy or its shadow needs ``record(_:now:)``.
    public var readsUsage: Bool { strategy.readsUsage }

    /// Adds a sample to the smoothed usage. After an empty one, requests take its place.
    public mutating func record(_ sample: UsageSample, now: Duration) {
        var usage = ClusterUsage()
        for case let node? in table.nodes {
            usage.add(node.description, with: node.pods.lazy.map(\.description), from: sample)
        }
        usage.smooth(with: clusterInputs.usage, age: max(now - usageRecordedAt, .zero))
        usageRecordedAt = now
        clusterInputs.usage = usage
    }

    /// Derives the estimates from the pods that are on nodes now, instead of at the next decision.
    public mutating func estimateUsage() { if readsUsage { _ = unsafe strategyNodes(reads: strategy.reads) } }

    // MARK: Input

    /// Returns the input for a class of pods whose cache is up to date. It is valid until the next one is built, or
    /// the cluster changes.
    ///
    /// - Parameters:
    ///   - isIncremental: Whether the strategy may keep the scores of unchanged nodes.
    ///   - shadowScores: Take the place of the active strategy's scores.
    mutating func strategyInput(
        _ pod: PodClass, _ cache: ClassCache, isIncremental: Bool = false, shadowScores: StrategyScores? = nil
    ) -> StrategyInput {
        let reads = strategy.reads
        let nodes = unsafe strategyNodes(reads: reads)
        var description = unsafe inputBuilder.pod(pod, cache, table, &counters, &interPod, reads: reads)
        unsafe clusterInputs.describe(pod, in: &description, table, &counters)
        let rules = softRuleScores(pod, cache)
        unsafe softRules.describe(rules, in: &description, cache, table)
        for workload in interPod.workloads(of: pod) {
            guard let node = SoftRuleScores.crowdedNode(counters.counter(workload, table)) else { continue }
            unsafe description.crowded_node = Int32(node)
            break
        }
        if reads & MARTLET_READS_HOST_SCORES != 0 {
            unsafe description.host_scores = kubernetesTotals(pod, cache, ScoreWeights())?.base
        }
        if unsafe nodes.devices != nil, pod.key.devices?.needsNewDevices == true, let shares = cache.devices?.shares {
            unsafe description.device_counts = shares.counts.base
            unsafe description.device_shares = shares.shares.base
        }
        let scores = shadowScores ?? cache.strategyScores(table)
        unsafe description.notes = scores.notes.mutableBase
        let dirty = isIncremental ? scores.outdatedNodes(scoresBasis, deviceChanges) : nil
        var input = unsafe inputBuilder.input(nodes, description, scores: scores.scores, dirty: dirty)
        input.changes = clusterInputs.nodeChanges
        input.classDigest = pod.digest
        return input
    }

    private mutating func strategyNodes(reads: UInt64) -> martlet_nodes {
        // A strategy that was just swapped in may be called before the next decision.
        if adoptedEpoch != strategy.epoch { clusterInputs.labelKeys = strategy.labelKeys }
        var nodes = unsafe inputBuilder.nodes(table)
        unsafe clusterInputs.describe(in: &nodes, reads: reads, table, devices, deviceChanges)
        return unsafe nodes
    }

    private var scoresBasis: StrategyScores.Basis { .init(epoch: strategy.epoch, inputs: clusterInputs.version) }

    // MARK: Nodes

    /// Whether the strategy's filter applies to a class.
    func isFiltered(_ pod: PodClass) -> Bool { strategy.narrows && isUpToStrategy(pod) }

    /// Lets the strategy exclude nodes, also for the pods that are nominated to them. Returns whether a feasible node is left.
    ///
    /// - Parameter entry: The pod itself, if it may be nominated.
    mutating func narrow(_ pod: PodClass, _ cache: ClassCache, for entry: PodEntry? = nil) -> Bool {
        let strategy = strategy
        cache.hasStrategyFailed = false
        guard cache.feasibleCount > 0, isFiltered(pod) else { return cache.feasibleCount > 0 }
        let isSuccess = unsafe strategy.narrow(strategyInput(pod, cache), feasible: cache.feasible.mutableBase)
        cache.hasStrategyFailed = !isSuccess
        var trials: [NodeTrial] = []
        for name in nominations.nodes {
            guard let node = table.indexByName[name], cache.feasible[node] != 0 else { continue }
            trials.append(NodeTrial(node).adding(nominations.pods(on: name, from: pod.key.priority, except: entry)))
        }
        let rejected: Set<Int> = nodesRejectedByStrategy(in: trials.filter { !$0.isUnchanged }, pod, cache)
        for node in rejected { cache.feasible[node] = 0 }
        cache.recountNarrowed(table)
        return cache.feasibleCount > 0
    }

    /// Whether the strategy's filter accepts a trial's node, both without and with the pods that are nominated to it.
    mutating func strategyAccepts(_ trial: NodeTrial, for entry: PodEntry, _ cache: ClassCache) -> Bool {
        guard nodesRejectedByStrategy(in: [trial], entry.podClass, cache).isEmpty else { return false }
        let nominated: [PodEntry] = podsNominated(to: trial.node, for: entry)
        if nominated.isEmpty { return true }
        return nodesRejectedByStrategy(in: [trial.adding(nominated)], entry.podClass, cache).isEmpty
    }

    /// Returns the nodes that the strategy's filter rejects with the pods of their trials. Sets
    /// ``ClassCache/hasStrategyFailed`` if it gives no answer.
    private mutating func nodesRejectedByStrategy(
        in trials: [NodeTrial], _ pod: PodClass, _ cache: ClassCache
    ) -> Set<Int> {
        let strategy = strategy
        guard strategy.narrows || strategy.observes, hasStrategyProfile(pod), !trials.isEmpty else { return [] }
        return cache.excluded(among: trials.map(\.node), slotCount: table.slotCount) {
            // Creates the input's counters, which would not count the changes below if they were created later.
            _ = strategyInput(pod, cache)
            let actual: [[PodEntry]] = trials.map { table.nodes[$0.node]?.pods ?? [] }
            for (trial, pods) in zip(trials, actual) {
                let gone: Set<UInt64> = Set(trial.removed.map(\.number))
                table.replacePods(on: trial.node, with: pods.filter { !gone.contains($0.number) } + trial.added)
                count(trial.added, insteadOf: trial.removed, on: trial.node)
            }
            let input = strategyInput(pod, cache)
            strategy.observeFilter(input)
            if isFiltered(pod) {
                let isSuccess = unsafe strategy.narrow(input, feasible: cache.feasible.mutableBase)
                if !isSuccess { cache.hasStrategyFailed = true }
            }
            for (trial, pods) in zip(trials, actual) {
                table.replacePods(on: trial.node, with: pods)
                count(trial.removed, insteadOf: trial.added, on: trial.node)
            }
        }
    }

    private func count(_ added: [PodEntry], insteadOf removed: [PodEntry], on node: Int) {
        for pod in added { counters.add(pod.description, on: node) }
        for pod in removed { counters.remove(pod.description, from: node) }
    }

    /// Returns the strategy's scores with the soft rules that it leaves to the engine.
    mutating func strategyTotals(_ pod: PodClass, _ cache: ClassCache) -> Column<Int32>? {
        let strategy = strategy
        let input = strategyInput(pod, cache, isIncremental: !strategy.narrows)
        let own = cache.strategyScores(table)
        let isScored: Bool = strategy.score(input)
        finishScoring(own, isScored: isScored)
        guard isScored else { return kubernetesTotals(pod, cache, ScoreWeights()) }
        let added = AddedRules(to: input, reads: strategy.decidesWith)
        let avoided: Set<Int> = nodesWithMajority(after: pod, cache)
        guard added != nil || !avoided.isEmpty else { return own.scores }
        let totals = softRules.totals
        for node in 0..<table.slotCount where cache.feasible[node] != 0 {
            totals[node] = own.scores[node] &+ (added?.score(of: node) ?? 0)
            if !avoided.isEmpty { totals[node] = avoided.contains(node) ? 0 : max(1, totals[node]) }
        }
        return totals
    }

    /// A call that has failed may have written anything.
    private func finishScoring(_ scores: StrategyScores, isScored: Bool) {
        guard isScored else { return scores.invalidate() }
        scores.markCurrent(scoresBasis, DeviceChanges.Position(deviceChanges, table))
    }

    /// The nodes that would have more than half of a quorum with this pod; none if the pod fits on no other node.
    mutating func nodesWithMajority(after pod: PodClass, _ cache: ClassCache) -> Set<Int> {
        guard strategy.separatesQuorums else { return [] }
        var found: Set<Int> = []
        for workload in interPod.workloads(of: pod) {
            let replicas: PodCounter = counters.counter(workload, table)
            let count: Int = Int(replicas.total) + 1
            // Such a node has half of them already, so there are few others.
            guard replicas.nodeCount <= count / 2 + 1 else { continue }
            var nodes: [Int] = []
            replicas.forEachNode {
                if replicas.count(on: $0) >= count / 2, cache.feasible[$0] != 0 { nodes.append($0) }
            }
            if !nodes.isEmpty, hasQuorum(workload, count: count) { found.formUnion(nodes) }
        }
        return found.count < cache.feasibleCount ? found : []
    }

    private func hasQuorum(_ workload: PodCounter.Key, count: Int) -> Bool {
        switch workload {
        case .owner(let uid, _):
            let kinds: [String] = (table.podsByOwner[uid] ?? []).prefix(1).map(\.description.mobility.ownerKind)
            return Workload.hasQuorum(count: count, ownerKinds: kinds, needed: 0)
        case .spread(let selector, let namespace):
            let own = budgets.values.filter { $0.namespace == namespace && $0.selector == selector }
            return Workload.hasQuorum(count: count, ownerKinds: [], needed: own.map(\.desiredHealthy).max() ?? 0)
        case .selected: return false
        }
    }

    /// Gives the shadow the calls that it would get as the strategy. Returns false if it would get none.
    mutating func consultShadow(about pod: PodClass) -> Bool {
        guard strategy.observes, hasStrategyProfile(pod) else { return false }
        let cache = evaluate(pod)
        guard cache.feasibleCount > 0 else { return false }
        let scores = cache.shadowScores(table)
        let input = strategyInput(pod, cache, isIncremental: true, shadowScores: scores)
        finishScoring(scores, isScored: strategy.observe(input))
        return true
    }

    // MARK: Devices

    /// Returns the strategy's scores for the devices of the node that a pod gets; none if it has no preference.
    mutating func deviceScores(for pod: PodClass, on node: Int) -> [DeviceID: Int32] {
        guard strategy.scoresDevices, hasStrategyProfile(pod), pod.key.devices?.needsNewDevices == true,
            let description = table.nodes[node]?.description
        else { return [:] }
        let listed = devices.listedDevices(on: description)
        let cache = evaluate(pod)
        guard listed.count > 1, cache.feasible[node] != 0 else { return [:] }
        let input = strategyInput(pod, cache)
        let scores = strategy.scoreDevices(on: node, count: listed.count, input) ?? []
        return Dictionary(zip(listed.map(\.id), scores), uniquingKeysWith: max)
    }

    // MARK: The queue

    /// Lets the strategy order the next waiting pods, unless it has done so.
    mutating func orderWaitingPods() {
        let profile = configuration.strategyProfile
        guard queue.activeCount > 1, let first = queue.firstActive, !first.isOrdered,
            first.description.schedulerName == profile, table.nodeCount > 0
        else { return }
        let strategy = strategy
        let nodes = unsafe CArray([strategyNodes(reads: strategy.reads)])
        let feasible = Column<UInt8>(count: table.stride)
        let notes = Column<Int32>(count: table.stride)
        for node in table.indexByName.values { feasible[node] = 1 }
        let window = queue.takeWindow(countMax: Self.orderedPodsMax) { $0.description.schedulerName == profile }
        var requests: [RequestColumns] = []
        var descriptions: [martlet_pod] = unsafe []
        for entry in window.entries {
            let columns = RequestColumns(rows: table.rowCount)
            var description = unsafe columns.describe(entry.podClass, table)
            unsafe description.feasible = feasible.base
            unsafe description.feasible_count = UInt32(table.nodeCount)
            unsafe description.notes = notes.mutableBase
            requests.append(columns)
            unsafe descriptions.append(description)
        }
        let pods = unsafe CPointers(descriptions)
        let waiting = unsafe WaitingPods(
            nodes: nodes.base, pods: pods.base, count: pods.count, changes: clusterInputs.nodeChanges)
        queue.putBack(window, in: waiting.count > 1 ? strategy.order(waiting) : nil)
        // The C structs point to the memory of these.
        unsafe withExtendedLifetime((nodes, pods, requests, feasible, notes)) {}
    }
}
