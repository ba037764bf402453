/// NodeResourcesFit: the node has what the pod requests left.
extension NodeTable {
    func hasCapacity(_ trial: NodeTrial, for pod: PodClass) -> Bool {
        let (node, freed) = (trial.node, trial.freed)
        func isEnough(_ request: Int64, _ row: Int, _ freed: Int64) -> Bool {
            request <= 0 || request <= free(row, node).addingSaturating(freed)
        }
        let requests = pod.key.requests.exact
        return isEnough(1, Self.podsRow, freed.pods) && isEnough(requests.milliCPU, Self.cpuRow, freed.milliCPU)
            && isEnough(requests.memoryBytes, Self.memoryRow, freed.memoryBytes)
            && isEnough(requests.ephemeralStorageBytes, Self.ephemeralStorageRow, freed.ephemeralStorageBytes)
            && requests.extended.allSatisfy {
                $0.amount <= 0 || isDelegated($0.name, node, pod)
                    || $0.amount <= amounts(of: $0.name, node).free.addingSaturating(freed[$0.name])
            }
    }

    /// Whether the filter of devices decides about a resource.
    private func isDelegated(_ resource: String, _ node: Int, _ pod: PodClass) -> Bool {
        !pod.delegatedResources.isEmpty && pod.delegatedResources.contains(resource)
            && amounts(of: resource, node).offered <= 0
    }

    /// A resource of which a node has too little for a pod.
    struct InsufficientResource {
        var reason: String
        /// Whether the resource would be insufficient on the empty node too.
        var isForGood: Bool
    }

    /// Returns all insufficient resources of the node.
    func shortages(_ trial: NodeTrial, for pod: PodClass) -> [InsufficientResource] {
        let (node, freed) = (trial.node, trial.freed)
        var shortages: [InsufficientResource] = []
        if free(Self.podsRow, node).addingSaturating(freed.pods) < 1 {
            shortages.append(InsufficientResource(reason: "Too many pods", isForGood: false))
        }
        func check(_ name: String, _ amounts: (offered: Int64, free: Int64), _ request: Int64, _ freed: Int64) {
            guard request > 0, request > amounts.free.addingSaturating(freed) else { return }
            shortages.append(
                InsufficientResource(reason: "Insufficient \(name)", isForGood: request > amounts.offered))
        }
        func amounts(_ row: Int) -> (offered: Int64, free: Int64) {
            (allocatable[row * stride + node], free(row, node))
        }
        let requests = pod.key.requests.exact
        check("cpu", amounts(Self.cpuRow), requests.milliCPU, freed.milliCPU)
        check("memory", amounts(Self.memoryRow), requests.memoryBytes, freed.memoryBytes)
        check(
            "ephemeral-storage", amounts(Self.ephemeralStorageRow), requests.ephemeralStorageBytes,
            freed.ephemeralStorageBytes)
        for resource in requests.extended where !isDelegated(resource.name, node, pod) {
            check(resource.name, self.amounts(of: resource.name, node), resource.amount, freed[resource.name])
        }
        return shortages
    }
}
