/// InterPodAffinity: the preferred terms of the pod, and the terms of pods on nodes that match it.
struct InterPodAffinityScore {
    private var parts: [(topology: Topology, numbers: [Int64])] = []

    /// - Returns: nil if no pod on a node matters to the class.
    init?(
        _ podClass: PodClass, _ weights: ScoreWeights, _ table: borrowing NodeTable, _ counters: inout PodCounters,
        _ index: inout InterPodIndex
    ) {
        for preferred in podClass.rules.preferred {
            let counter = counters.counter(.selected([index.selection(of: preferred.term)]), table)
            let topology = index.topologies.current(preferred.term.topologyKey, table)
            let pods = counter.inDomains(of: topology)
            add(topology) { numbers in
                for domain in pods.indices { numbers[domain] += Int64(preferred.weight) * Int64(pods[domain]) }
            }
        }
        for carriers in index.termsScoring(podClass) {
            let topology = index.topologies.current(carriers.term.topologyKey, table)
            add(topology) { numbers in
                for (domain, pods) in carriers.inDomains(of: topology).enumerated() {
                    numbers[domain] += Int64(carriers.weight(weights)) * Int64(pods)
                }
            }
        }
        for part in parts.indices { parts[part].numbers[Topology.none] = 0 }
        if parts.allSatisfy({ $0.numbers.allSatisfy { $0 == 0 } }) { return nil }
    }

    private mutating func add(_ topology: Topology, _ body: (inout [Int64]) -> Void) {
        let part = parts.firstIndex { $0.topology === topology } ?? parts.count
        if part == parts.count { parts.append((topology, [Int64](repeating: 0, count: topology.domainCount))) }
        body(&parts[part].numbers)
    }

    /// Writes the number of each node.
    func write(to column: Column<Int32>, count: Int) {
        for node in 0..<count {
            let sum = parts.reduce(0) { $0 + $1.numbers[$1.topology.domain(of: node)] }
            column[node] = Int32(clamping: max(sum, Int64(ComparedScore.ignored) + 1))
        }
    }
}
