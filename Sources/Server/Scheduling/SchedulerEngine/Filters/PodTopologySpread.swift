extension SpreadConstraint {
    /// - Parameter peers: The pods of the same controller and services; nil for none.
    /// - Returns: nil if no pod on a node counts.
    func countedPods(in namespace: String, _ peers: PodCounter.Key?) -> PodCounter.Key? {
        if countsPeers { return peers }
        // As in Kubernetes, a selector without conditions counts only the pod to be placed.
        guard let selector, !selector.requirements.isEmpty else { return nil }
        return .spread(selector, namespace: namespace)
    }
}

/// PodTopologySpread: one constraint that must hold, for a class of pods.
struct SpreadRule {
    private static let notEligible: Int32 = -1

    private let constraint: SpreadConstraint
    private let topology: Topology
    /// nil if no pod on a node counts.
    private let counter: PodCounter?
    /// nil if all nodes in a domain are eligible.
    private let eligible: Column<UInt8>?
    /// Matching pods in each domain; ``notEligible`` for one without an eligible node.
    private let pods: [Int32]
    /// 1 if the pod to be placed counts too.
    private let own: Int32

    /// - Parameters:
    ///   - topologies: Those of all constraints of the class. Nodes must be in a domain of each.
    ///   - peers: The pods of the same controller and services; nil for none.
    init(
        _ constraint: SpreadConstraint, _ topology: Topology, among topologies: [Topology], _ podClass: PodClass,
        _ peers: PodCounter.Key?, _ demand: DemandCache?, _ table: borrowing NodeTable, _ counters: inout PodCounters
    ) {
        let key = podClass.key
        (self.constraint, self.topology) = (constraint, topology)
        own = constraint.countsPeers || constraint.selector?.accepts(key.labels) ?? false ? 1 : 0
        let counter = constraint.countedPods(in: key.namespace, peers).map { counters.counter($0, table) }
        self.counter = counter
        let matchesAffinity = constraint.honorsNodeAffinity ? demand?.matchesAffinity : nil
        if matchesAffinity == nil, !constraint.honorsNodeTaints,
            topologies.count == 1 || topologies.allSatisfy({ $0.nodesInDomain[Topology.none] == 0 })
        {
            eligible = nil
            pods = counter?.inDomains(of: topology) ?? [Int32](repeating: 0, count: topology.domainCount)
            return
        }
        let eligible = Column<UInt8>(count: table.stride)
        var pods = [Int32](repeating: Self.notEligible, count: topology.domainCount)
        for node in 0..<table.slotCount {
            guard let info = table.nodes[node],
                topologies.allSatisfy({ $0.domain(of: node) != Topology.none }), matchesAffinity?[node] != 0,
                !constraint.honorsNodeTaints || !key.demand.hasUntoleratedTaint(in: info.description.taints)
            else { continue }
            let domain = topology.domain(of: node)
            eligible[node] = 1
            pods[domain] = max(pods[domain], 0) + (counter?.onNode[node] ?? 0)
        }
        (self.eligible, self.pods) = (eligible, pods)
    }

    /// The smallest number of pods in a domain, if `domain` had `count`.
    private func least(_ domain: Int = Topology.none, has count: Int32 = 0) -> Int32 {
        var (domains, least) = (0 as Int32, Int32.max)
        for index in pods.indices where index != Topology.none && pods[index] != Self.notEligible {
            domains += 1
            least = min(least, index == domain ? count : pods[index])
        }
        return domains == 0 || domains < constraint.domainsMin ? 0 : least
    }

    private func status(_ domain: Int, pods: Int32, least: Int32) -> FilterStatus {
        if domain == Topology.none { return .noSpreadTopology }
        return max(pods, 0) + own - least > constraint.skewMax ? .spread : .feasible
    }

    /// The domain with the fewest pods, which could take the next one; nil if there is none.
    var emptiestDomain: (topology: Topology, domain: Int)? {
        pods.indices.filter { $0 != Topology.none && pods[$0] != Self.notEligible }.min { pods[$0] < pods[$1] }
            .map { (topology, $0) }
    }

    var statuses: DomainStatuses {
        let least = least()
        return DomainStatuses(topology) { status($0, pods: pods[$0], least: least) }
    }

    func status(_ trial: NodeTrial) -> FilterStatus {
        let domain = topology.domain(of: trial.node)
        var difference = 0
        if let counter, eligible?[trial.node] != 0 {
            difference = trial.difference { counter.counts($0) ? 1 : 0 }
        }
        let count = max(pods[domain], 0) + Int32(difference)
        return status(domain, pods: count, least: difference == 0 ? least() : least(domain, has: count))
    }
}
