/// PodTopologySpread: fewer pods of the same group in the domains of a node are better.
struct PodTopologySpreadScore {
    private struct Part {
        /// nil if every node is a domain of its own.
        let topology: Topology?
        let counter: PodCounter?
        let skewMax: Int32
        /// What the pods of each domain add to the number.
        var numbers: [Double]
        /// What one pod adds.
        let podWeight: Double
    }

    private var parts: [Part] = []
    /// Nodes in a domain of every constraint; nil for all.
    private var eligible: Column<UInt8>?

    /// - Returns: nil if no constraint applies to the class.
    init?(
        _ podClass: PodClass, _ cache: ClassCache, _ table: borrowing NodeTable, _ counters: inout PodCounters,
        _ index: inout InterPodIndex
    ) {
        let peers = index.group(of: podClass)
        if podClass.isSpreadByDefault {
            guard let group = peers else { return nil }
            let counter = counters.counter(group, table)
            let zones = index.topologies.current(NodeDescription.zoneLabel, table)
            let matches = cache.demand?.matchesAffinity
            // Nodes without a zone count too.
            parts = [
                Self.byNode(counter, skewMax: Self.hostSkewMax, nodes: cache.feasibleCount),
                Self.byDomain(zones, counter, skewMax: Self.zoneSkewMax, eligible: nil, cache, table) {
                    matches?[$0] != 0
                },
            ]
            return
        }
        let constraints = podClass.rules.preferredSpread.filter { !$0.countsPeers || peers != nil }
        guard !constraints.isEmpty else { return nil }
        let topologies = constraints.map { index.topologies.current($0.topologyKey, table) }
        let eligible = Column<UInt8>(count: table.stride)
        var feasibleCount = 0
        for node in 0..<table.slotCount where topologies.allSatisfy({ $0.domain(of: node) != Topology.none }) {
            eligible[node] = 1
            feasibleCount += Int(cache.feasible[node])
        }
        self.eligible = eligible
        for (constraint, topology) in zip(constraints, topologies) {
            let counter = constraint.countedPods(in: podClass.key.namespace, peers).map { counters.counter($0, table) }
            if constraint.topologyKey == NodeDescription.hostnameLabel {
                parts.append(Self.byNode(counter, skewMax: constraint.skewMax, nodes: feasibleCount))
                continue
            }
            let matches = constraint.honorsNodeAffinity ? cache.demand?.matchesAffinity : nil
            let (demand, honorsTaints) = (podClass.key.demand, constraint.honorsNodeTaints)
            let nodes = table.nodes
            parts.append(
                Self.byDomain(topology, counter, skewMax: constraint.skewMax, eligible: eligible, cache, table) {
                    node in
                    eligible[node] != 0 && matches?[node] != 0
                        && !(honorsTaints
                            && nodes[node].map { demand.hasUntoleratedTaint(in: $0.description.taints) } ?? false)
                })
        }
    }

    private static func byNode(_ counter: PodCounter?, skewMax: Int32, nodes: Int) -> Part {
        Part(
            topology: nil, counter: counter, skewMax: skewMax, numbers: [],
            podWeight: NaturalLogarithm.of(nodes + 2))
    }

    /// - Parameters:
    ///   - eligible: The nodes that are scored; nil for all.
    ///   - counts: Whether the pods of a node count.
    private static func byDomain(
        _ topology: Topology, _ counter: PodCounter?, skewMax: Int32, eligible: Column<UInt8>?, _ cache: ClassCache,
        _ table: borrowing NodeTable, _ counts: (Int) -> Bool
    ) -> Part {
        let podWeight = NaturalLogarithm.of(feasibleDomains(of: topology, eligible, cache, table) + 2)
        var pods: [Int32]
        if cache.demand?.matchesAffinity == nil, eligible == nil, let counter {
            pods = counter.inDomains(of: topology)
        } else {
            pods = [Int32](repeating: 0, count: topology.domainCount)
            for node in 0..<table.slotCount where (counter?.onNode[node] ?? 0) != 0 && counts(node) {
                pods[topology.domain(of: node)] += counter?.onNode[node] ?? 0
            }
        }
        var numbers = pods.map { Double($0) * podWeight + Double(skewMax - 1) }
        numbers[Topology.none] = 0
        return Part(topology: topology, counter: counter, skewMax: skewMax, numbers: numbers, podWeight: podWeight)
    }

    /// Number of domains that have a feasible node.
    static func feasibleDomains(
        of topology: Topology, _ eligible: Column<UInt8>?, _ cache: ClassCache, _ table: borrowing NodeTable
    ) -> Int {
        let all = topology.nodesInDomain.count { $0 > 0 }
        if eligible == nil, cache.feasibleCount == table.nodeCount { return all }
        let isFound = Column<UInt8>(count: topology.domainCount)
        var found = 0
        for node in 0..<table.slotCount where cache.feasible[node] != 0 && eligible?[node] != 0 {
            let domain = topology.domain(of: node)
            guard isFound[domain] == 0 else { continue }
            isFound[domain] = 1
            found += 1
            if found == all { break }
        }
        return found
    }

    /// Writes the number of each node.
    func write(to column: Column<Int32>, count: Int) {
        if parts.count == 2, parts[0].topology == nil, let zones = parts[1].topology, eligible == nil {
            return write(byNode: parts[0], zones, parts[1].numbers, to: column, count: count)
        }
        for node in 0..<count {
            if eligible?[node] == 0 {
                column[node] = ComparedScore.ignored
                continue
            }
            var sum = 0.0
            for part in parts {
                if let topology = part.topology {
                    sum += part.numbers[topology.domain(of: node)]
                } else {
                    sum += Double(part.counter?.onNode[node] ?? 0) * part.podWeight + Double(part.skewMax - 1)
                }
            }
            column[node] = Self.rounded(sum)
        }
    }

    /// The usual case: hosts and zones.
    private func write(
        byNode hosts: Part, _ zones: Topology, _ numbers: [Double], to column: Column<Int32>, count: Int
    ) {
        guard let pods = hosts.counter?.onNode else { return }
        let own = Double(hosts.skewMax - 1)
        let empty = Column<Int32>(count: numbers.count)
        for domain in numbers.indices { empty[domain] = Self.rounded(numbers[domain] + own) }
        let domains = zones.domainOfNode
        precondition(count <= column.count && count <= pods.count && count <= domains.count)
        for node in 0..<count {
            // The indices are within bounds, as checked above; a domain's number is less than domainCount.
            let (domain, own) = unsafe (Int(domains.unchecked(node)), pods.unchecked(node))
            column[node] =
                own == 0
                ? unsafe empty.unchecked(domain)
                : Self.rounded(Double(own) * hosts.podWeight + Double(hosts.skewMax - 1) + numbers[domain])
        }
    }

    /// The number of a node for the default constraints.
    ///
    /// - Parameters:
    ///   - pods: Pods of the group on the node.
    ///   - zone: Pods of the group in the node's zone; nil if it has none.
    static func defaultNumber(pods: Int32, _ hostWeight: Double, zone: Int32?, _ zoneWeight: Double) -> Int32 {
        var sum = Double(pods) * hostWeight + Double(hostSkewMax - 1)
        if let zone { sum += Double(zone) * zoneWeight + Double(zoneSkewMax - 1) }
        return rounded(sum)
    }

    /// Kubernetes' defaults.
    private static let (hostSkewMax, zoneSkewMax): (Int32, Int32) = (3, 5)

    /// Rounds half up; at most ten million.
    private static func rounded(_ number: Double) -> Int32 { number < 1e7 ? Int32(number + 0.5) : 10_000_000 }
}
