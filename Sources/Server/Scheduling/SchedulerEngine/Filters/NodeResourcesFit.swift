/// NodeResourcesFit: the node has what the pod requests left.
extension NodeTable {
    func hasCapacity(_ trial: NodeTrial, for pod: PodClass) -> Bool {
        let (node, freed) = (trial.node, trial.freed(in: self))
        func isEnough(_ request: SaturatingInt, _ row: Int, _ freed: SaturatingInt) -> Bool {
            request <= 0 || request <= free(row, node) + freed
        }
        let requests = pod.key.requests.exact
        return isEnough(1, Self.podsRow, freed.pods) && isEnough(requests.milliCPU, Self.cpuRow, freed.milliCPU)
            && isEnough(requests.memoryBytes, Self.memoryRow, freed.memoryBytes)
            && isEnough(requests.ephemeralStorageBytes, Self.ephemeralStorageRow, freed.ephemeralStorageBytes)
            && requests.extended.allSatisfy {
                $0.amount <= 0 || isDelegated($0.name, node, pod)
                    || $0.amount <= amounts(of: $0.name, node).free + freed[$0.name]
            }
    }

    /// Writes for each node a number that is 0 if it has the capacity, and is otherwise equal for nodes with the same
    /// ``shortages(_:for:)``. It has a bit for each requested resource, and the highest for a shortage that is for good.
    /// Not valid for ``NodeLoads/exceptions``.
    ///
    /// - Returns: false, without writing, for a pod with unusual requests.
    func writeShortageMasks(for pod: PodClass, to masks: Column<UInt8>) -> Bool {
        let requests: ResourceAmounts = pod.key.requests.exact
        var rows: [(row: Int, request: SaturatingInt)] = []
        forEachRow(of: requests) { if $1 > 0 { rows.append(($0, $1)) } }
        guard rows.count < UInt8.bitWidth, rows.allSatisfy({ $0.request < NodeLoads.comparedMax }),
            pod.delegatedResources.isEmpty, requests.extended.allSatisfy({ row(of: $0.name) != nil })
        else { return false }
        precondition(stride <= masks.count && stride.isMultiple(of: Self.blockCount))
        // Narrowing to bytes costs more than comparing, so it is done once for all rows. The stride is a multiple of
        // the block, and all columns have the stride. Differences wrap only for exceptions.
        for start in Swift.stride(from: 0, to: slotCount, by: Self.blockCount) {
            var wide = InlineArray<64, UInt64>(repeating: 0)
            for bit in rows.indices {
                let (row, request) = (rows[bit].row, rows[bit].request.value)
                let forGood: UInt64 = row == Self.podsRow ? 0 : 0x80
                let first: Int = row * stride + start
                let (offered, used) = unsafe (allocatable.base + first, requested.base + first)
                for node in wide.indices {
                    let left: Int64 = unsafe offered[node] &- request
                    let isShort: UInt64 = unsafe UInt64(bitPattern: left &- used[node]) &>> 63
                    wide[node] |=
                        isShort &<< UInt64(truncatingIfNeeded: bit) | UInt64(bitPattern: left) &>> 56 & forGood
                }
            }
            let narrow = unsafe masks.mutableBase + start
            for node in wide.indices { unsafe narrow[node] = UInt8(truncatingIfNeeded: wide[node]) }
        }
        return true
    }

    private static var blockCount: Int { 64 }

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
        let (node, freed) = (trial.node, trial.freed(in: self))
        var shortages: [InsufficientResource] = []
        if free(Self.podsRow, node) + freed.pods < 1 {
            shortages.append(InsufficientResource(reason: "Too many pods", isForGood: false))
        }
        func check(
            _ name: String, _ amounts: (offered: SaturatingInt, free: SaturatingInt), _ request: SaturatingInt,
            _ freed: SaturatingInt
        ) {
            guard request > 0, request > amounts.free + freed else { return }
            shortages.append(
                InsufficientResource(reason: "Insufficient \(name)", isForGood: request > amounts.offered))
        }
        func amounts(_ row: Int) -> (offered: SaturatingInt, free: SaturatingInt) {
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
