/// The state of the cluster for which the rules between pods were evaluated.
struct InterPodStamp: Equatable {
    /// Position of ``NodeTable/changes``.
    var position: UInt64
    /// Version of ``InterPodIndex``.
    var version: UInt64
}

/// Results of all filters for one class of pods on every node. Only nodes that changed are evaluated again.
final class ClassCache {
    /// The result without the filters of domains: a code of ``RequestCache``, which includes those of ``FilterStatus``.
    private let codes: Column<UInt8>
    /// The result of all filters, if there are ``domainFilters``.
    private var finalCodes: Column<UInt8>?
    /// Number of nodes with each code, counted when a pod is rejected, and the length of the columns in use then.
    private var counts: (byCode: [Int], slots: Int)?
    /// The filters that compare domains; nil if none applies to this class.
    private(set) var domainFilters: DomainFilters?
    /// Whether nodes have the devices that pods of this class claim; nil if they claim none.
    private(set) var devices: DeviceCache?
    /// The state for which both were evaluated; nil if they must be.
    private(set) var interPodStamp: InterPodStamp?
    /// 1 for each feasible node, after the strategy has excluded nodes.
    let feasible: Column<UInt8>
    private(set) var feasibleCount = 0
    /// Whether the strategy has excluded all nodes because its filter gave no answer.
    var hasStrategyFailed: Bool = false
    /// Nodes that only nominated pods make infeasible.
    private var reserved = ReservedNodes()
    /// Nodes that have changed since nominated pods were considered; nil for all.
    private(set) var unreserved: [Int]?

    /// The scores of a strategy; nil if none was called.
    private(set) var strategyScores: StrategyScores?
    private var shadowScores: StrategyScores?
    /// The message for a pod that fits on no node. Valid while the stamp is unchanged.
    var rejection: (stamp: InterPodStamp, reasons: String, preemption: String?, plugins: Set<String>)?

    /// The class that the cache is used for at present.
    fileprivate(set) weak var owner: PodClass?
    fileprivate(set) var demand: DemandCache?
    fileprivate(set) var requests: RequestCache?
    /// Its index in ``ClassCaches``.
    fileprivate let place: Int
    private let shape: Int
    /// Position in the table's changes up to which the cache is valid; nil if nothing was evaluated.
    private var position: UInt64?

    fileprivate init(_ table: borrowing NodeTable, place: Int) {
        self.place = place
        shape = table.shape
        codes = Column(count: table.stride)
        feasible = Column(count: table.stride)
    }

    fileprivate func fits(_ table: borrowing NodeTable) -> Bool { shape == table.shape }

    /// Assigns the cache to another class.
    fileprivate func assign(to pod: PodClass) {
        owner?.cache = nil
        owner = pod
        pod.cache = self
        clear()
    }

    /// Drops all results, and with them what it has kept of the class's description.
    func clear() {
        (demand, requests, position, rejection) = (nil, nil, nil, nil)
        strategyScores?.invalidate()
        shadowScores?.invalidate()
        (domainFilters, finalCodes, interPodStamp, reserved, unreserved) = (nil, nil, nil, ReservedNodes(), nil)
        devices = nil
    }

    // MARK: Evaluation

    fileprivate func synchronize(
        _ demand: DemandCache, _ requests: RequestCache, _ table: borrowing NodeTable
    ) {
        let isKnown =
            self.demand === demand && self.requests === requests && requests.key.volumes.exclusiveClaims.isEmpty
        (self.demand, self.requests) = (demand, requests)
        // A pass over all nodes is vectorized, and faster than following many changes.
        guard isKnown, let position, let changes = table.changes.positions(since: position),
            changes.count <= max(64, table.slotCount / 4)
        else {
            return evaluateAll(demand, requests, table)
        }
        if !changes.isEmpty, finalCodes != nil || counts?.slots != table.slotCount { counts = nil }
        for number in changes {
            let node = table.changes[number]
            let (old, code) = (codes[node], Self.merged(demand.statuses[node], requests.codes[node]))
            changed(node)
            unreserved?.append(node)
            if code != old {
                codes[node] = code
                counts?.byCode[Int(old)] -= 1
                counts?.byCode[Int(code)] += 1
            }
            guard finalCodes == nil else { continue }
            reserved[node] = nil
            setFeasible(node, code == FilterStatus.feasible.rawValue)
        }
        self.position = table.changes.position
    }

    private func evaluateAll(_ demand: DemandCache, _ requests: RequestCache, _ table: borrowing NodeTable) {
        let count: Int = table.slotCount
        precondition(count <= codes.count && count <= demand.statuses.count && count <= requests.codes.count)
        let (merged, one, other) = unsafe (codes.mutableBase, demand.statuses.base, requests.codes.base)
        // The indices are within bounds, as checked above.
        for node in 0..<count { unsafe merged[node] = Self.merged(one[node], other[node]) }
        strategyScores?.invalidate()
        shadowScores?.invalidate()
        interPodStamp = nil
        adopt(codes, table)
        position = table.changes.position
    }

    /// The filter that runs first decides.
    @inline(__always)
    private static func merged(_ one: UInt8, _ other: UInt8) -> UInt8 { order(one) <= order(other) ? one : other }

    /// A feasible node comes last.
    @inline(__always)
    private static func order(_ code: UInt8) -> UInt8 {
        (code < RequestCache.shortageMin ? code : FilterStatus.resources.rawValue) &- 1
    }

    /// Applies the filters of domains, and then that of devices.
    func apply(
        _ filters: DomainFilters?, _ devices: DeviceCache?, in deviceTable: borrowing DeviceTable,
        _ stamp: InterPodStamp, _ table: borrowing NodeTable
    ) {
        interPodStamp = stamp
        // Earlier filters may have excluded nodes that are feasible without them.
        guard filters != nil || domainFilters != nil || devices != nil else { return }
        (domainFilters, self.devices) = (filters, devices)
        guard filters != nil || devices != nil else {
            finalCodes = nil
            return adopt(codes, table)
        }
        let final = finalCodes ?? Column(count: table.stride)
        final.copy(from: codes)
        for statuses in filters?.statuses ?? [] { statuses.apply(to: final, count: table.slotCount) }
        devices?.apply(to: final, deviceTable, table)
        finalCodes = final
        adopt(final, table)
    }

    /// Updates the feasible nodes.
    private func adopt(_ codes: Column<UInt8>, _ table: borrowing NodeTable) {
        let (feasible, count) = (feasible, table.slotCount)
        precondition(count <= codes.count && count <= feasible.count)
        (counts, reserved, unreserved) = (nil, ReservedNodes(), nil)
        guard strategyScores?.isValid == true || shadowScores?.isValid == true else {
            let (flags, codes) = unsafe (feasible.mutableBase, codes.base)
            var sum: UInt32 = 0
            for node in 0..<count {
                let flag: UInt8 = unsafe codes[node] == FilterStatus.feasible.rawValue ? 1 : 0
                unsafe flags[node] = flag
                sum &+= UInt32(flag)
            }
            return feasibleCount = Int(sum)
        }
        for node in 0..<count {
            // The indices are within bounds, as checked above.
            let isFeasible = unsafe codes.unchecked(node) == FilterStatus.feasible.rawValue
            if unsafe isFeasible != (feasible.unchecked(node) != 0) { setFeasible(node, isFeasible) }
        }
    }

    /// A node must be scored again.
    private func changed(_ node: Int) {
        strategyScores?.dirty.insert(node)
        shadowScores?.dirty.insert(node)
    }

    /// Excludes a feasible node until it changes.
    ///
    /// - Parameter shortage: What the node has too little of, if that is why.
    func reserve(_ node: Int, because status: FilterStatus, _ shortage: RequestCache.Shortage?) {
        reserved[node] = ReservedNodes.Reason(status: status, shortage: shortage)
        setFeasible(node, false)
    }

    /// Call when the nominated pods of all nodes were considered.
    func endReserving() { unreserved = [] }

    var reservedNodes: some Sequence<Int> { reserved.byNode.keys }

    private func setFeasible(_ node: Int, _ isFeasible: Bool) {
        guard (feasible[node] != 0) != isFeasible else { return }
        feasible[node] = isFeasible ? 1 : 0
        feasibleCount += isFeasible ? 1 : -1
        changed(node)
    }

    // MARK: Results

    private func code(_ node: Int) -> UInt8 { (finalCodes ?? codes)[node] }

    func status(of node: Int) -> FilterStatus {
        if let reason = reserved[node] { return reason.status }
        let code = code(node)
        return Int(code) < RequestCache.shortageMin ? FilterStatus(rawValue: code) ?? .absent : .resources
    }

    func shortage(of node: Int) -> RequestCache.Shortage? { requests?.shortage(code(node)) }

    /// Whether removing pods from a node may make it feasible.
    func isResolvable(_ node: Int) -> Bool {
        let code = code(node)
        if Int(code) >= RequestCache.shortageMin { return !(requests?.shortage(code)?.isForGood ?? false) }
        return status(of: node).isResolvable
    }

    /// The number of nodes for each result.
    func totals(
        _ table: borrowing NodeTable
    ) -> [(status: FilterStatus, shortage: RequestCache.Shortage?, nodes: Int)] {
        let counts = counts ?? (count(table), table.slotCount)
        self.counts = counts
        var totals = counts.byCode.enumerated().compactMap {
            code, nodes -> (FilterStatus, RequestCache.Shortage?, Int)? in
            guard nodes > 0 else { return nil }
            if code >= RequestCache.shortageMin { return (.resources, requests?.shortage(UInt8(code)), nodes) }
            return (FilterStatus(rawValue: UInt8(code)) ?? .absent, nil, nodes)
        }
        for (reason, nodes) in reserved.counts where nodes > 0 {
            if let index = totals.firstIndex(where: { $0.0 == .feasible }) { totals[index].2 -= nodes }
            totals.append((reason.status, reason.shortage, nodes))
        }
        return totals
    }

    private func count(_ table: borrowing NodeTable) -> [Int] {
        var counts = [Int](repeating: 0, count: 256)
        let codes = finalCodes ?? codes
        for node in 0..<table.slotCount { counts[Int(codes[node])] += 1 }
        return counts
    }

    /// Whether pods on nodes exclude a node because of their number in a domain, their absence, or a claim.
    func isBlockedByPods(_ table: borrowing NodeTable) -> Bool {
        totals(table).contains { $0.nodes > 0 && $0.status.dependsOnOtherNodes }
    }

    /// Calls `body` while exactly these nodes count as feasible. Returns those of them that it has excluded.
    func excluded(among nodes: [Int], slotCount: Int, by body: () -> Void) -> Set<Int> {
        let saved = (0..<slotCount).map { feasible[$0] }
        let savedCount = exchange(&feasibleCount, with: nodes.count)
        defer {
            for node in saved.indices { feasible[node] = saved[node] }
            feasibleCount = savedCount
        }
        for node in saved.indices { feasible[node] = 0 }
        for node in nodes { feasible[node] = 1 }
        body()
        return Set(nodes.filter { feasible[$0] == 0 })
    }

    /// Counts the feasible nodes after the strategy has excluded some, and invalidates the cache.
    func recountNarrowed(_ table: borrowing NodeTable) {
        feasibleCount = 0
        for node in 0..<table.slotCount {
            if status(of: node) != .feasible { feasible[node] = 0 }
            if feasible[node] != 0 {
                feasible[node] = 1
                feasibleCount += 1
            }
        }
        position = nil
    }

    /// Returns the memory for the scores of a strategy.
    func strategyScores(_ table: borrowing NodeTable) -> StrategyScores {
        let strategyScores = strategyScores ?? StrategyScores(count: table.stride)
        self.strategyScores = strategyScores
        return strategyScores
    }

    func shadowScores(_ table: borrowing NodeTable) -> StrategyScores {
        let scores = shadowScores ?? StrategyScores(count: table.stride)
        shadowScores = scores
        return scores
    }
}

/// Nodes that only nominated pods make infeasible for a class.
private struct ReservedNodes {
    struct Reason: Hashable {
        var status: FilterStatus
        var shortage: RequestCache.Shortage?
    }

    private(set) var byNode: [Int: Reason] = [:]
    /// Their number by the reason.
    private(set) var counts: [Reason: Int] = [:]

    subscript(node: Int) -> Reason? {
        get { byNode.isEmpty ? nil : byNode[node] }
        set {
            guard newValue != nil || !byNode.isEmpty else { return }
            if let old = byNode[node] { counts[old, default: 0] -= 1 }
            if let newValue { counts[newValue, default: 0] += 1 }
            byNode[node] = newValue
        }
    }
}

/// The scores of a strategy for one class of pods.
final class StrategyScores {
    /// If this changes, all nodes must be scored again.
    struct Basis: Equatable {
        /// ``SchedulingStrategy/epoch``.
        var epoch: UInt64
        /// ``ClusterInputs/version``.
        var inputs: UInt64
    }

    let scores: Column<Int32>
    /// The strategy's notes for its last scores.
    let notes: Column<Int32>
    /// What the last scores were computed for; nil if there are none.
    private var basis: Basis?
    /// The state of the devices at that time.
    private var devices = DeviceChanges.Position()
    /// Nodes evaluated again since the last scores.
    fileprivate(set) var dirty: NodeSet

    fileprivate init(count: Int) {
        scores = Column(count: count)
        notes = Column(count: count)
        dirty = NodeSet(count: count)
    }

    fileprivate var isValid: Bool { basis != nil }

    /// Makes it as new, so that a strategy finds nothing of another class in it.
    func invalidate() {
        basis = nil
        dirty.removeAll()
        scores.fill(with: 0)
        notes.fill(with: 0)
    }

    /// Returns the nodes that must be scored again; nil for all.
    func outdatedNodes(_ basis: Basis, _ changes: DeviceChanges) -> [UInt32]? {
        guard basis == self.basis, let changed = changes.nodes(since: devices) else { return nil }
        for node in changed { dirty.insert(node) }
        return dirty.nodes
    }

    /// Call after the strategy has computed the scores.
    func markCurrent(_ basis: Basis, _ devices: DeviceChanges.Position) {
        self.basis = basis
        self.devices = devices
        dirty.removeAll()
    }
}

/// The caches of recently scheduled classes.
struct ClassCaches {
    /// Largest number of caches. A new class then reuses the least recently used one.
    static let cachesMax = 1024

    private var caches: [ClassCache] = []
    /// By cache. Reading it from each cache would take longer than to evaluate the nodes.
    private var lastUses: [UInt64] = []
    private var demands = DemandCaches()
    private var requests = RequestCaches()
    private var uses: UInt64 = 0
    /// The cache that the next new class gets.
    private var released: ClassCache?

    /// Returns the cache of a class, after updating it.
    mutating func current(
        for pod: PodClass, _ weights: ScoreWeights, _ table: borrowing NodeTable
    ) -> ClassCache {
        let (demand, requests) = shared(by: pod, weights, table)
        let cache = find(pod, table)
        uses += 1
        lastUses[cache.place] = uses
        cache.synchronize(demand, requests, table)
        return cache
    }

    /// Returns the results that do not depend on other nodes, after updating them. Classes share them.
    mutating func shared(
        by pod: PodClass, _ weights: ScoreWeights, _ table: borrowing NodeTable
    ) -> (demand: DemandCache, requests: RequestCache) {
        (demands.current(for: pod, table), requests.current(for: pod, weights, table))
    }

    /// Takes the cache from a class that has no further pods. Pods that are all different then use the same memory.
    mutating func release(_ pod: PodClass) {
        guard let cache = pod.cache.take() else { return }
        cache.owner = nil
        released = cache
    }

    private mutating func find(_ pod: PodClass, _ table: borrowing NodeTable) -> ClassCache {
        if let cache = pod.cache, cache.fits(table) { return cache }
        if let cache = released.take(), cache.fits(table) {
            cache.assign(to: pod)
            return cache
        }
        // All have the same shape.
        if caches.first?.fits(table) == false {
            caches.removeAll()
            lastUses.removeAll()
        }
        let cache: ClassCache
        // Reading the owners is slow, and an unused cache soon is the least recently used one.
        if caches.count < Self.cachesMax, let unused = caches.first(where: { $0.owner == nil }) {
            cache = unused
        } else if caches.count < Self.cachesMax {
            cache = ClassCache(table, place: caches.count)
            caches.append(cache)
            lastUses.append(0)
        } else {
            cache = caches[lastUses.min().flatMap(lastUses.firstIndex) ?? 0]
        }
        cache.assign(to: pod)
        return cache
    }
}
