internal import CSchedulerABI

/// Builds the input of a strategy. Reuses its memory for each decision.
struct StrategyInputBuilder {
    private let structs = StrategyInputStructs()
    private var names = CStrings([])
    private var namesShape = -1
    private var requests = RequestColumns(rows: NodeTable.podsRow + 1)
    private var podsInZone = Column<Int32>(count: 0)
    private var isZoneFeasible = Column<UInt8>(count: 0)
    /// The input contains pointers to the memory of these.
    private var owner: PodCounter?
    private var group: PodCounter?
    private var spreadCounters: [PodCounter] = []
    private var spreadColumns: [Column<Int32>] = []

    /// Returns an input that is valid until the next one is built, or the table, the cache or the counters change.
    func input(_ nodes: martlet_nodes, _ pod: martlet_pod, scores: Column<Int32>, dirty: [UInt32]?) -> StrategyInput {
        unsafe structs.nodes.pointee = nodes
        unsafe structs.pod.pointee = pod
        return unsafe StrategyInput(
            nodes: UnsafePointer(structs.nodes), pod: UnsafePointer(structs.pod), nodeCount: Int(nodes.node_count),
            scores: scores.mutableBase, dirty: dirty)
    }

    /// Describes a class of pods whose cache is up to date, without its labels, devices and soft rules.
    mutating func pod(
        _ pod: PodClass, _ cache: ClassCache, _ table: borrowing NodeTable,
        _ counters: inout PodCounters, _ index: inout InterPodIndex, reads: UInt64
    ) -> martlet_pod {
        if requests.exact.count != table.rowCount { requests = RequestColumns(rows: table.rowCount) }
        var result = unsafe requests.describe(pod, table)
        unsafe result.feasible = cache.feasible.base
        unsafe result.feasible_count = UInt32(cache.feasibleCount)
        unsafe result.notes = cache.strategyScores(table).notes.mutableBase
        if reads & MARTLET_READS_PREFERRED_AFFINITY != 0 {
            unsafe result.preferred_affinity = cache.demand?.preferences?.base
        }
        if reads & MARTLET_READS_TAINTS != 0 { unsafe result.avoided_taints = cache.demand?.avoidedTaints?.base }
        let (peers, spread) = (reads & MARTLET_READS_PEERS != 0, reads & MARTLET_READS_SPREAD != 0)
        owner =
            peers
            ? pod.key.owner.map {
                counters.counter(.owner($0, namespace: pod.key.namespace), table)
            } : nil
        group =
            peers || spread
            ? index.group(of: pod).map { counters.counter($0, table) } : nil
        if peers {
            unsafe result.owner_pods = owner.map { unsafe $0.onNode.base }
            unsafe result.group_pods = group.map { unsafe $0.onNode.base }
        }
        let constraints = spread ? pod.rules.preferredSpread.prefix(StrategyInputStructs.spreadsMax) : []
        var spreadCount = 0
        if spread, pod.isSpreadByDefault, let group {
            unsafe structs.spreads[0] = spreadOverNodes(group, cache)
            unsafe structs.spreads[1] = spreadOverZones(group, cache, table)
            spreadCount = 2
        }
        (spreadCounters, spreadColumns) = ([], [])
        for constraint in constraints {
            guard let key = constraint.countedPods(in: pod.key.namespace, index.group(of: pod)) else { continue }
            let counter = counters.counter(key, table)
            let topology = index.topologies.current(constraint.topologyKey, table)
            unsafe structs.spreads[spreadCount] = self.spread(constraint, counter, topology, cache, table)
            spreadCount += 1
        }
        if spreadCount > 0 {
            unsafe result.spreads = UnsafePointer(structs.spreadPointers)
            unsafe result.spread_count = UInt32(spreadCount)
        }
        return unsafe result
    }

    /// Returns the nodes without the parts that came with version 1.3.
    mutating func nodes(_ table: borrowing NodeTable) -> martlet_nodes {
        if namesShape != table.shape {
            names = CStrings(table.resourceNames)
            namesShape = table.shape
        }
        var nodes = unsafe martlet_nodes()
        unsafe nodes.size = UInt32(MemoryLayout<martlet_nodes>.size)
        unsafe nodes.node_count = UInt32(table.slotCount)
        unsafe nodes.node_stride = UInt32(table.stride)
        unsafe nodes.resource_count = UInt32(table.rowCount)
        unsafe nodes.resource_names = names.base
        unsafe nodes.allocatable = table.allocatable.base
        unsafe nodes.requested = table.requested.base
        unsafe nodes.scoring_requested = table.scoringRequested.base
        unsafe nodes.zone_of_node = table.zoneOfNode.base
        unsafe nodes.zone_count = UInt32(table.zoneCount)
        unsafe nodes.tied_pods = table.tiedPods.base
        return unsafe nodes
    }

    /// A constraint of the pod itself, which only affects scores.
    private mutating func spread(
        _ constraint: SpreadConstraint, _ counter: PodCounter, _ topology: Topology, _ cache: ClassCache,
        _ table: borrowing NodeTable
    ) -> martlet_spread {
        spreadCounters.append(counter)
        let size = unsafe UInt32(MemoryLayout<martlet_spread>.size)
        if constraint.topologyKey == NodeDescription.hostnameLabel {
            return unsafe martlet_spread(
                size: size, skew_max: constraint.skewMax, domain_count: 0,
                feasible_domain_count: UInt32(cache.feasibleCount),
                pod_weight: NaturalLogarithm.of(cache.feasibleCount + 2), domain_of_node: nil,
                pods_in_domain: counter.onNode.base)
        }
        let matches = constraint.honorsNodeAffinity ? cache.demand?.matchesAffinity : nil
        let pods = counter.inDomains(of: topology, where: matches).dropFirst()
        let column = Column<Int32>(count: pods.count)
        for (domain, count) in pods.enumerated() { column[domain] = count }
        spreadColumns += [column, topology.domainsFromZero]
        let domains = PodTopologySpreadScore.feasibleDomains(of: topology, nil, cache, table)
        return unsafe martlet_spread(
            size: size, skew_max: constraint.skewMax, domain_count: UInt32(pods.count),
            feasible_domain_count: UInt32(domains), pod_weight: NaturalLogarithm.of(domains + 2),
            domain_of_node: topology.domainsFromZero.base, pods_in_domain: column.base)
    }

    /// Kubernetes' default for hosts: a maximum skew of 3.
    private func spreadOverNodes(_ group: PodCounter, _ cache: ClassCache) -> martlet_spread {
        unsafe martlet_spread(
            size: UInt32(MemoryLayout<martlet_spread>.size), skew_max: 3, domain_count: 0,
            feasible_domain_count: UInt32(cache.feasibleCount),
            pod_weight: NaturalLogarithm.of(cache.feasibleCount + 2), domain_of_node: nil,
            pods_in_domain: group.onNode.base)
    }

    /// Kubernetes' default for zones: a maximum skew of 5. Counts the pods on nodes that match the pod's node
    /// affinity. Nodes without a zone count as one additional domain.
    private mutating func spreadOverZones(
        _ group: PodCounter, _ cache: ClassCache,
        _ table: borrowing NodeTable
    ) -> martlet_spread {
        let zoneCount = table.zoneCount
        if podsInZone.count < zoneCount {
            podsInZone = Column(count: zoneCount)
            isZoneFeasible = Column(count: zoneCount)
        }
        podsInZone.fill(with: 0)
        isZoneFeasible.fill(with: 0)
        var isAnyOutside = false
        let (zones, feasible, pods) = (table.zoneOfNode, cache.feasible, group.onNode)
        let matches = cache.demand?.matchesAffinity
        let count = table.slotCount
        precondition(count <= zones.count && count <= feasible.count && count <= pods.count)
        for node in 0..<count {
            // The indices are within bounds, as checked above; a zone's number is less than zoneCount.
            let (zone, isFeasible) = unsafe (Int(zones.unchecked(node)), feasible.unchecked(node))
            if zone < 0 {
                isAnyOutside = isAnyOutside || isFeasible != 0
                continue
            }
            isZoneFeasible[zone] |= isFeasible
            if matches?[node] ?? 1 != 0 { unsafe podsInZone[zone] &+= pods.unchecked(node) }
        }
        var domains = isAnyOutside ? 1 : 0
        for zone in 0..<zoneCount where isZoneFeasible[zone] != 0 { domains += 1 }
        return unsafe martlet_spread(
            size: UInt32(MemoryLayout<martlet_spread>.size), skew_max: 5,
            domain_count: UInt32(zoneCount), feasible_domain_count: UInt32(domains),
            pod_weight: NaturalLogarithm.of(domains + 2), domain_of_node: table.zoneOfNode.base,
            pods_in_domain: podsInZone.base)
    }
}

/// The C structs of one input. Owns their memory.
@safe private final class StrategyInputStructs {
    /// Strategies do not see further constraints of a pod.
    static let spreadsMax = 16

    let nodes: UnsafeMutablePointer<martlet_nodes>
    let pod: UnsafeMutablePointer<martlet_pod>
    let spreads: UnsafeMutablePointer<martlet_spread>
    let spreadPointers: UnsafeMutablePointer<UnsafePointer<martlet_spread>?>

    init() {
        unsafe nodes = .allocate(capacity: 1)
        unsafe nodes.initialize(to: martlet_nodes())
        unsafe pod = .allocate(capacity: 1)
        unsafe pod.initialize(to: martlet_pod())
        unsafe spreads = .allocate(capacity: Self.spreadsMax)
        unsafe spreads.initialize(repeating: martlet_spread(), count: Self.spreadsMax)
        unsafe spreadPointers = .allocate(capacity: Self.spreadsMax)
        for index in 0..<Self.spreadsMax {
            unsafe (spreadPointers + index).initialize(to: UnsafePointer(spreads + index))
        }
    }

    deinit {
        unsafe nodes.deallocate()
        unsafe pod.deallocate()
        unsafe spreads.deallocate()
        unsafe spreadPointers.deallocate()
    }
}
