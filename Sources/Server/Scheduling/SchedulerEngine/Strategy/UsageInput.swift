/// The usage of the nodes, for a strategy. Valid for one ``ClusterUsage`` and one shape of the table.
final class UsageInput {
    /// Element [row * stride + node], for cpu and memory.
    let used: AmountColumn
    private let expected: AmountColumn = AmountColumn(count: 2)
    private let estimates: UsageEstimates
    private let shape: Int
    private var position: UInt64?

    init(_ usage: ClusterUsage, _ table: borrowing NodeTable) {
        used = AmountColumn(count: 2 * table.stride)
        estimates = UsageEstimates(usage, table)
        shape = table.shape
    }

    func fits(_ table: borrowing NodeTable) -> Bool { shape == table.shape }

    /// Adds up the pods of the nodes that have changed.
    func synchronize(with table: borrowing NodeTable) {
        let nodes: [Int] = table.changes.nodes(since: position) ?? Array(0..<table.slotCount)
        position = table.changes.position
        for node in nodes {
            var sum: UsedAmounts = .zero
            if let info = table.nodes[node] {
                sum = info.pods.reduce(estimates.overhead(of: info.description)) {
                    $0 + estimates.used(by: $1, on: info.description)
                }
            }
            for row in 0..<2 { used[row * table.stride + node] = Self.whole(sum[row]) }
        }
    }

    /// Valid until the next call.
    func expectedUsage(of podClass: PodClass) -> AmountColumn {
        let amounts: UsedAmounts = estimates.expected(of: podClass)
        for row in 0..<2 { expected[row] = Self.whole(amounts[row]) }
        return expected
    }

    /// Strategies can add a few of these without an overflow.
    private static func whole(_ amount: Double) -> SaturatingInt {
        SaturatingInt(min(max(amount, 0), 0x1p60).rounded())
    }
}
