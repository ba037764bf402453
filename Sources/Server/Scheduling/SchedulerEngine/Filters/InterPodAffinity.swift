/// InterPodAffinity: the required affinity of a class of pods.
struct AffinityRule {
    private let counter: PodCounter
    private let terms: [(topology: Topology, pods: [Int32])]
    private let matchesItself: Bool

    init(
        _ podClass: PodClass, _ table: borrowing NodeTable, _ counters: inout PodCounters,
        _ index: inout InterPodIndex
    ) {
        let (key, rules) = (podClass.key, podClass.rules.affinity)
        let selections = rules.map { index.selection(of: $0) }
        let counter = counters.counter(.selected(selections), table)
        self.counter = counter
        terms = rules.map {
            let topology = index.topologies.current($0.topologyKey, table)
            return (topology, counter.inDomains(of: topology))
        }
        matchesItself = selections.allSatisfy { $0.accepts(namespace: key.namespace, key.labels) }
    }

    /// The first pod of a group with affinity to itself has no other pod to match.
    private func isFirstOfGroup(_ trial: NodeTrial? = nil, _ difference: Int = 0) -> Bool {
        guard matchesItself else { return false }
        return terms.allSatisfy { term in
            var pods = term.pods.reduce(0) { $0 + Int($1) } - Int(term.pods[Topology.none])
            if let trial, term.topology.domain(of: trial.node) != Topology.none { pods += difference }
            return pods == 0
        }
    }

    var statuses: [DomainStatuses] {
        let isFirst = isFirstOfGroup()
        return terms.map { term in
            DomainStatuses(term.topology) {
                $0 != Topology.none && (isFirst || term.pods[$0] > 0) ? .feasible : .affinityToPods
            }
        }
    }

    func status(_ trial: NodeTrial) -> FilterStatus {
        let difference = trial.difference { counter.counts($0) ? 1 : 0 }
        let domains = terms.map { $0.topology.domain(of: trial.node) }
        if domains.contains(Topology.none) { return .affinityToPods }
        let havePods = zip(terms, domains).allSatisfy { Int($0.pods[$1]) + difference > 0 }
        return havePods || isFirstOfGroup(trial, difference) ? .feasible : .affinityToPods
    }
}

/// InterPodAffinity: a term of anti-affinity, either of the class itself or of pods on nodes that it matches.
struct AntiAffinityRule {
    private let topology: Topology
    private let pods: [Int32]
    private let counts: (PodDescription) -> Bool
    private let rejection: FilterStatus

    init(
        of term: PodAffinityTerm, _ table: borrowing NodeTable, _ counters: inout PodCounters,
        _ index: inout InterPodIndex
    ) {
        let counter = counters.counter(.selected([index.selection(of: term)]), table)
        topology = index.topologies.current(term.topologyKey, table)
        pods = counter.inDomains(of: topology)
        counts = { counter.counts($0) }
        rejection = .antiAffinityToPods
    }

    init(against carriers: TermCarriers, _ table: borrowing NodeTable, _ index: inout InterPodIndex) {
        let term = carriers.term
        topology = index.topologies.current(term.topologyKey, table)
        pods = carriers.inDomains(of: topology)
        counts = { $0.interPodRules.antiAffinity.contains(term) }
        rejection = .antiAffinityOfPods
    }

    var statuses: DomainStatuses {
        DomainStatuses(topology) { $0 != Topology.none && pods[$0] > 0 ? rejection : .feasible }
    }

    func status(_ trial: NodeTrial) -> FilterStatus {
        let domain = topology.domain(of: trial.node)
        guard domain != Topology.none else { return .feasible }
        return Int(pods[domain]) + trial.difference { counts($0) ? 1 : 0 } > 0 ? rejection : .feasible
    }
}
