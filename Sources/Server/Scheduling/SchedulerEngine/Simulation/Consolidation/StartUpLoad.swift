/// The part of each node's usage that may end by itself, because pods have just started or restarted.
struct StartUpLoad {
    private static let seconds: Int64 = 300

    /// The numbers of those pods.
    private(set) var pods: Set<UInt64> = []
    private(set) var byNode: [UsedAmounts]

    /// A new pod is expected to settle at the usage of its older replicas, or else at its requests.
    init(_ table: borrowing NodeTable, _ facts: PlanFacts, _ estimates: UsageEstimates) {
        byNode = Array(repeating: .zero, count: table.slotCount)
        var settled: [String: (sum: UsedAmounts, count: Double)] = [:]
        for entry in table.nodes.flatMap({ $0?.pods ?? [] }) where !entry.description.isBeingDeleted {
            let pod: PodDescription = entry.description
            let measured: UsedAmounts? = facts.usage.pods[pod.name]
            let startedAt: Int64? = pod.mobility.runningSinceSeconds ?? pod.startedAtSeconds
            if startedAt.map({ $0 > facts.nowSeconds - Self.seconds }) ?? (measured == nil) {
                pods.insert(entry.number)
            } else if let owner = pod.owner, let measured {
                let known: (sum: UsedAmounts, count: Double) = settled[owner] ?? (.zero, 0)
                settled[owner] = (known.sum + measured, known.count + 1)
            }
        }
        for case (let node, let info?) in table.nodes.enumerated() {
            var isInOverhead: Bool = false
            for entry in info.pods where pods.contains(entry.number) {
                let pod: PodDescription = entry.description
                guard let measured = facts.usage.pods[pod.name] else {
                    byNode[node] += estimates.used(by: entry, on: info.description)
                    if facts.usage.podsInOverhead[info.description.name]?.contains(pod.name) == true {
                        isInOverhead = true
                    }
                    continue
                }
                let usual: UsedAmounts? = pod.owner.flatMap { settled[$0] }.map { $0.sum / $0.count }
                byNode[node] += pointwiseMax(measured - (usual ?? pod.requests.exact.cpuAndMemory), .zero)
            }
            if isInOverhead { byNode[node] += pointwiseMax(estimates.overhead(of: info.description), .zero) }
        }
    }
}
