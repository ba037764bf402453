/// The status of a filter for each domain of a topology.
struct DomainStatuses {
    let topology: Topology
    /// ``FilterStatus`` by domain.
    private let statuses: Column<UInt8>

    init(_ topology: Topology, _ status: (Int) -> FilterStatus) {
        self.topology = topology
        statuses = Column(count: topology.domainCount)
        for domain in 0..<topology.domainCount { statuses[domain] = status(domain).rawValue }
    }

    func status(of node: Int) -> FilterStatus { FilterStatus(rawValue: statuses[topology.domain(of: node)]) ?? .absent }

    /// Replaces the codes of feasible nodes that the filter excludes.
    func apply(to codes: Column<UInt8>, count: Int) {
        let (domains, statuses) = (topology.domainOfNode, statuses)
        precondition(count <= codes.count && count <= domains.count)
        for node in 0..<count {
            // The indices are within bounds, as checked above; a domain's number is less than domainCount.
            let code = unsafe codes.unchecked(node)
            if code == FilterStatus.feasible.rawValue {
                codes[node] = unsafe statuses.unchecked(Int(domains.unchecked(node)))
            }
        }
    }

    func allows(_ domain: Int) -> Bool { statuses[domain] == FilterStatus.feasible.rawValue }
}

/// The filters that compare the numbers of pods in domains, in Kubernetes' order, for one class of pods. Valid until a
/// pod, a node or a namespace changes.
struct DomainFilters {
    private var spread: [SpreadRule] = []
    private var affinity: AffinityRule?
    private var antiAffinity: [AntiAffinityRule] = []

    init(
        _ podClass: PodClass, against: [TermCarriers], _ demand: DemandCache?, _ table: borrowing NodeTable,
        _ counters: inout PodCounters, _ index: inout InterPodIndex
    ) {
        let (rules, peers) = (podClass.rules, index.group(of: podClass))
        let constraints = rules.spread.filter { !$0.countsPeers || peers != nil }
        let topologies = constraints.map { index.topologies.current($0.topologyKey, table) }
        for (constraint, topology) in zip(constraints, topologies) {
            spread.append(
                SpreadRule(constraint, topology, among: topologies, podClass, peers, demand, table, &counters))
        }
        if !rules.affinity.isEmpty { affinity = AffinityRule(podClass, table, &counters, &index) }
        for term in rules.antiAffinity { antiAffinity.append(AntiAffinityRule(of: term, table, &counters, &index)) }
        for carriers in against { antiAffinity.append(AntiAffinityRule(against: carriers, table, &index)) }
    }

    /// For each spread constraint, the domain with the fewest pods.
    var emptiestDomains: [(topology: Topology, domain: Int)] { spread.compactMap(\.emptiestDomain) }

    var statuses: [DomainStatuses] {
        spread.map(\.statuses) + (affinity?.statuses ?? []) + antiAffinity.map(\.statuses)
    }

    func status(_ trial: NodeTrial) -> FilterStatus {
        for rule in spread {
            let status = rule.status(trial)
            if status != .feasible { return status }
        }
        if let status = affinity?.status(trial), status != .feasible { return status }
        for rule in antiAffinity {
            let status = rule.status(trial)
            if status != .feasible { return status }
        }
        return .feasible
    }
}
