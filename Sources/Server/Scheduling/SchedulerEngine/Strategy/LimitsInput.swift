/// The limits of the nodes' pods, for a strategy. Valid for one shape of the table.
final class LimitsInput {
    /// For cpu, memory and ephemeral storage.
    private static let rowCount: Int = 3

    /// Element [row * stride + node].
    let sums: AmountColumn
    private let ofPod: AmountColumn = AmountColumn(count: LimitsInput.rowCount)
    private let shape: Int
    private var position: UInt64?

    init(_ table: borrowing NodeTable) {
        sums = AmountColumn(count: Self.rowCount * table.stride)
        shape = table.shape
    }

    func fits(_ table: borrowing NodeTable) -> Bool { shape == table.shape }

    /// Adds up the pods of the nodes that have changed.
    func synchronize(with table: borrowing NodeTable) {
        let nodes: [Int] = table.changes.nodes(since: position) ?? Array(0..<table.slotCount)
        position = table.changes.position
        for node in nodes {
            var sum = ResourceAmounts()
            for pod in table.nodes[node]?.pods ?? [] {
                if let limits = pod.description.details?.limits { sum.add(limits) }
            }
            Self.write(sum, to: sums, at: node, stride: table.stride)
        }
    }

    /// Valid until the next call.
    func limits(of podClass: PodClass) -> AmountColumn {
        Self.write(podClass.key.details?.limits ?? ResourceAmounts(), to: ofPod, at: 0, stride: 1)
        return ofPod
    }

    private static func write(_ limits: ResourceAmounts, to column: AmountColumn, at index: Int, stride: Int) {
        // Nothing restricts a limit, and strategies must be able to add a few without an overflow.
        let amountMax: SaturatingInt = 1 << 60
        column[NodeTable.cpuRow * stride + index] = min(limits.milliCPU, amountMax)
        column[NodeTable.memoryRow * stride + index] = min(limits.memoryBytes, amountMax)
        column[NodeTable.ephemeralStorageRow * stride + index] = min(limits.ephemeralStorageBytes, amountMax)
    }
}
