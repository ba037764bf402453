import Caching

/// Results of one ``NodeDemand`` for every node. Valid while the nodes' descriptions and free volumes are unchanged.
final class DemandCache {
    let statuses: Column<UInt8>
    /// 1 for nodes that match the node selector and the required affinity, even if another filter excludes
    /// them. nil if the demand has neither.
    private(set) var matchesAffinity: Column<UInt8>?
    /// nil if the demand has no preferences.
    private(set) var preferences: Column<Int32>?
    /// nil if no node had a PreferNoSchedule taint.
    private(set) var avoidedTaints: Column<Int32>?

    let demand: NodeDemand
    private let names: Set<String>?
    private let shape: Int
    private var position: UInt64 = 0
    private var isNew = true

    fileprivate init(_ demand: NodeDemand, names: Set<String>?, _ table: borrowing NodeTable) {
        self.demand = demand
        self.names = names
        shape = table.shape
        statuses = Column(count: table.stride)
        let hasAffinity = demand.required != nil || !demand.nodeSelector.isEmpty
        if hasAffinity { matchesAffinity = Column(count: table.stride) }
        if demand.hasPreferences { preferences = Column(count: table.stride) }
    }

    /// Whether the arrays have the current shape of the table.
    fileprivate func fits(_ table: borrowing NodeTable) -> Bool { shape == table.shape }

    fileprivate func synchronize(with table: borrowing NodeTable) {
        guard isNew || position != table.descriptionChanges.position else { return }
        if avoidedTaints == nil, table.nodesWithAvoidedTaint > 0 {
            avoidedTaints = Column(count: table.stride)
            isNew = true
        }
        if !isNew, let changes = table.descriptionChanges.positions(since: position) {
            for number in changes {
                let node = table.descriptionChanges[number]
                evaluate(node, table)
            }
        } else {
            evaluateAll(table)
        }
        isNew = false
        position = table.descriptionChanges.position
    }

    /// Nodes with equal restrictions have the same status if they agree in their affinity, so one stands for the others.
    private func evaluateAll(_ table: borrowing NodeTable) {
        let affine: NodeMask = table.mask(ofAffinity: demand)
        var allowed: NodeMask = table.mask(ofAny: demand.profile.required)
        allowed.formIntersection(affine)
        if demand.profile.unusedFilters.contains(.nodeAffinity) { allowed = NodeMask(repeating: true, table) }
        var singular: NodeMask = demand.volumes == nil ? NodeMask(repeating: false, table) : allowed
        for name in (names ?? []).union(demand.nodeName.map { [$0] } ?? []) {
            if let node = table.indexByName[name] { singular[node] = true }
        }
        let (statuses, matches, avoided) = (statuses, matchesAffinity, avoidedTaints)
        statuses.fill(with: FilterStatus.absent.rawValue)
        matches?.fill(with: 0)
        for group in table.nodeIndex.byRestrictions.values {
            var known: (ofAllowed: UInt8?, ofOthers: UInt8?) = (nil, nil)
            var taintCount: Int32 = 0
            for node in group.lazy.map(Int.init) {
                if !singular[node], let status = allowed[node] ? known.ofAllowed : known.ofOthers {
                    statuses[node] = status
                    matches?[node] = affine[node] ? 1 : 0
                    avoided?[node] = taintCount
                    continue
                }
                evaluate(node, table)
                taintCount = avoided?[node] ?? 0
                guard !singular[node] else { continue }
                if allowed[node] { known.ofAllowed = statuses[node] } else { known.ofOthers = statuses[node] }
            }
        }
        guard let preferences else { return }
        preferences.fill(with: 0)
        for wish in demand.preferred + demand.profile.preferred {
            table.mask(of: wish.term).forEachNode { node in
                if statuses[node] != FilterStatus.absent.rawValue { preferences[node] &+= wish.weight }
            }
        }
    }

    private func evaluate(_ node: Int, _ table: borrowing NodeTable) {
        guard let description = table.nodes[node]?.description else {
            statuses[node] = FilterStatus.absent.rawValue
            matchesAffinity?[node] = 0
            return
        }
        statuses[node] = demand.status(of: description, names: names, table).rawValue
        matchesAffinity?[node] = demand.matchesAffinity(of: description) ? 1 : 0
        preferences?[node] = demand.preference(for: description)
        avoidedTaints?[node] = demand.avoidedTaintCount(of: description)
    }
}

/// The caches of recently used demands.
struct DemandCaches {
    private static let cachesMax: Int = 256

    private var byDemand: BoundedCache<NodeDemand, DemandCache> = BoundedCache(bytesMax: 64 << 20)

    /// Returns the cache of a class's demand, after updating it.
    mutating func current(for pod: PodClass, _ table: borrowing NodeTable) -> DemandCache {
        let cache = find(pod, table)
        cache.synchronize(with: table)
        return cache
    }

    private mutating func find(_ pod: PodClass, _ table: borrowing NodeTable) -> DemandCache {
        if let cache = pod.demandCache, cache.fits(table) { return cache }
        let cache = byDemand.value(for: pod.key.demand).flatMap { $0.fits(table) ? $0 : nil } ?? make(pod, table)
        pod.demandCache = cache
        return cache
    }

    private mutating func make(_ pod: PodClass, _ table: borrowing NodeTable) -> DemandCache {
        let cache = DemandCache(pod.key.demand, names: pod.nodeNames, table)
        byDemand.insert(cache, for: cache.demand, bytes: cache.demand.byteCount, countMax: Self.cachesMax)
        return cache
    }
}
