/// NodeResourcesFit and NodeResourcesBalancedAllocation. They depend only on the node and the pod's
/// requests.
extension NodeTable {
    func resourceScore(_ node: Int, _ requests: PodRequests, _ weights: ScoreWeights) -> Int32 {
        var score = weights.leastAllocated * fit(node, requests, weights.resources)
        if let balanced = balancedAllocation(node, requests) { score += weights.balancedAllocation * balanced }
        return score
    }

    /// How good it is to have the pod on the node, by the resources that are in use then. Containers without a request
    /// for cpu or memory count with a default.
    func fit(_ node: Int, _ requests: PodRequests, _ scoring: ResourceScoring) -> Int32 {
        var mean = ResourceScoring.Mean(scoring.strategy)
        for resource in scoring.resources {
            let (capacity, used) = use(of: resource.name, node, requests)
            if capacity > 0 { mean.add(scoring.score(used, of: capacity), weight: resource.weight) }
        }
        return mean.value
    }

    /// Returns what a node has of a resource, and what is in use with the pod. No capacity: the resource doesn't count.
    private func use(of resource: String, _ node: Int, _ requests: PodRequests) -> (
        capacity: SaturatingInt, used: SaturatingInt
    ) {
        func sum(_ column: AmountColumn, _ row: Int, _ own: SaturatingInt) -> (SaturatingInt, SaturatingInt) {
            (allocatable[row * stride + node], column[row * stride + node] + own)
        }
        switch resource {
        case "cpu": return sum(scoringRequested, Self.cpuRow, requests.scoringMilliCPU)
        case "memory": return sum(scoringRequested, Self.memoryRow, requests.scoringMemoryBytes)
        case "ephemeral-storage":
            return sum(requested, Self.ephemeralStorageRow, requests.exact.ephemeralStorageBytes)
        default:
            let own = requests.exact[resource]
            guard own > 0 else { return (0, 0) }
            let (offered, free) = amounts(of: resource, node)
            return (offered, offered - free + own)
        }
    }

    /// Whether the pod makes the use of cpu and memory more equal: 75 if nothing changes. nil for a pod that requests
    /// neither.
    func balancedAllocation(_ node: Int, _ requests: PodRequests) -> Int32? {
        let (cpu, memory) = (requests.exact.milliCPU, requests.exact.memoryBytes)
        guard cpu != 0 || memory != 0 else { return nil }
        let difference = balance(node, cpu, memory) - balance(node, 0, 0)
        return 50 + (50 + difference) / 2
    }

    func balance(_ node: Int, _ cpu: SaturatingInt, _ memory: SaturatingInt) -> Int32 {
        func fraction(_ row: Int, _ own: SaturatingInt) -> Double? {
            let capacity = allocatable[row * stride + node]
            guard capacity > 0 else { return nil }
            return min(Double(requested[row * stride + node] + own) / Double(capacity), 1)
        }
        guard let first = fraction(Self.cpuRow, cpu), let second = fraction(Self.memoryRow, memory) else { return 100 }
        return Int32((1 - abs(first - second) / 2) * 100)
    }
}
