/// The usage of every pod: measured, or else estimated from the pods that are.
struct UsageEstimates {
    private struct Mean {
        var sum: UsedAmounts = .zero
        var count: Double = 0

        var value: UsedAmounts { sum / count }

        mutating func add(_ other: Mean) {
            sum += other.sum
            count += other.count
        }
    }

    /// A few pods with tiny requests must not make all new ones look huge.
    private static let ratioMax: Double = 2

    private let usage: ClusterUsage
    /// By the UID of the controller.
    private var byOwner: [String: Mean] = [:]
    /// The ReplicaSets of a Deployment are one workload.
    private var byWorkload: [PodName: Mean] = [:]
    /// For the pods that only their node's sample includes: an equal part of what its other pods do not explain.
    private var unexplained: [PodName: UsedAmounts] = [:]
    /// The part of their requests that the measured pods use.
    private var ratio: UsedAmounts = .one

    /// - Complexity: O(pods).
    init(_ usage: ClusterUsage, _ table: borrowing NodeTable) {
        self.usage = usage
        for (node, pods) in usage.podsInOverhead {
            for pod in pods { unexplained[pod] = usage.overhead[node, default: .zero] / Double(pods.count) }
        }
        guard !usage.pods.isEmpty else { return }
        var used: UsedAmounts = .zero
        var requested: UsedAmounts = .zero
        for group in table.podsByClass {
            var mean: Mean = Mean()
            for pod in group.pods {
                if let amounts = usage.pods[pod.description.name] { mean.add(Mean(sum: amounts, count: 1)) }
            }
            guard mean.count > 0 else { continue }
            used += mean.sum
            requested += mean.count * group.podClass.scoringRequests
            guard let owner = group.podClass.key.owner else { continue }
            byOwner[owner, default: Mean()].add(mean)
            if let name = group.podClass.workloadName { byWorkload[name, default: Mean()].add(mean) }
        }
        for row in 0..<2 where requested[row] > 0 { ratio[row] = min(used[row] / requested[row], Self.ratioMax) }
    }

    /// What a new pod of the class will probably use.
    func expected(of podClass: PodClass) -> UsedAmounts {
        guard let owner = podClass.key.owner, !byOwner.isEmpty,
            let mean = byOwner[owner] ?? podClass.workloadName.flatMap({ byWorkload[$0] })
        else { return ratio * podClass.scoringRequests }
        return mean.value
    }

    func used(by pod: PodEntry) -> UsedAmounts {
        usage.pods[pod.description.name]
            ?? pointwiseMax(expected(of: pod.podClass), unexplained[pod.description.name] ?? .zero)
    }

    /// What a pod adds to the ``overhead(of:)`` a node.
    func used(by pod: PodEntry, on node: NodeDescription) -> UsedAmounts {
        usage.podsInOverhead[node.name]?.contains(pod.description.name) == true ? .zero : used(by: pod)
    }

    func overhead(of node: NodeDescription) -> UsedAmounts { usage.overhead[node.name] ?? .zero }
}

extension PodClass {
    fileprivate var scoringRequests: UsedAmounts {
        UsedAmounts(Double(key.requests.scoringMilliCPU), Double(key.requests.scoringMemoryBytes))
    }
}
