internal import CSchedulerABI

/// The requests of a pod in the rows of ``NodeTable``.
struct RequestColumns {
    let exact: AmountColumn
    private let scoring = AmountColumn(count: 2)

    init(rows: Int) { exact = AmountColumn(count: rows) }

    /// Returns what a strategy can know about a class before the nodes are filtered. Valid until the next call.
    func describe(_ pod: PodClass, _ table: borrowing NodeTable) -> martlet_pod {
        exact.fill(with: 0)
        table.forEachRow(of: pod.key.requests.exact) { exact[$0] = $1 }
        scoring[NodeTable.cpuRow] = pod.key.requests.scoringMilliCPU
        scoring[NodeTable.memoryRow] = pod.key.requests.scoringMemoryBytes
        var result = unsafe martlet_pod()
        unsafe result.size = UInt32(MemoryLayout<martlet_pod>.size)
        unsafe result.priority = pod.key.priority
        unsafe result.requests = exact.base
        unsafe result.scoring_requests = scoring.base
        unsafe result.is_replica = pod.key.isReplica ? 1 : 0
        unsafe result.crowded_node = -1
        return unsafe result
    }
}

extension NodeTable {
    /// Calls `body` with the row and the amount of each request of a pod that has a row.
    func forEachRow(of requests: ResourceAmounts, _ body: (_ row: Int, _ amount: SaturatingInt) -> Void) {
        body(Self.cpuRow, requests.milliCPU)
        body(Self.memoryRow, requests.memoryBytes)
        body(Self.ephemeralStorageRow, requests.ephemeralStorageBytes)
        body(Self.podsRow, 1)
        for resource in requests.extended {
            if let row = row(of: resource.name) { body(row, resource.amount) }
        }
    }
}
