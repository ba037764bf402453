/// The capacity and the use of each node's cpu and memory as floating-point numbers, which processors divide in
/// vectors. Only nodes that changed are converted again.
final class NodeLoads {
    /// One resource. The numbers are whole.
    struct Columns {
        let capacity: Column<Double>
        let requested: Column<Double>
        /// Containers without a request count with a default.
        let scoringRequested: Column<Double>

        fileprivate init(count: Int) {
            capacity = Column(count: count)
            requested = Column(count: count)
            scoringRequested = Column(count: count)
        }
    }

    /// Below this, a percentage that is computed with floating-point numbers equals the one computed with integers.
    static var scoredMax: SaturatingInt { SaturatingInt(Int64(1) << 45) }
    /// Below this, no difference of three amounts overflows.
    static var comparedMax: SaturatingInt { SaturatingInt(Int64(1) << 61) }

    let cpu: Columns
    let memory: Columns
    /// Of the node without another pod, from 50 to 100.
    let balance: Column<Int32>
    /// Nodes that a pass over the columns gets wrong: absent ones, and those with an amount out of range.
    private(set) var exceptions: Set<Int> = []

    private let isException: Column<UInt8>
    private let shape: Int
    private var position: UInt64?

    init(_ table: borrowing NodeTable) {
        shape = table.shape
        cpu = Columns(count: table.stride)
        memory = Columns(count: table.stride)
        balance = Column(count: table.stride)
        isException = Column(count: table.stride)
    }

    func fits(_ table: borrowing NodeTable) -> Bool { shape == table.shape }

    func synchronize(with table: borrowing NodeTable) {
        if let position, let changes = table.changes.positions(since: position) {
            for number in changes { convert(table.changes[number], table) }
        } else {
            for node in 0..<table.slotCount { convert(node, table) }
        }
        position = table.changes.position
    }

    private func convert(_ node: Int, _ table: borrowing NodeTable) {
        var isRegular: Bool = true
        for row in 0..<table.rowCount {
            let index: Int = row * table.stride + node
            isRegular = isRegular && max(table.allocatable[index], table.requested[index]) < Self.comparedMax
        }
        for (row, columns) in [(NodeTable.cpuRow, cpu), (NodeTable.memoryRow, memory)] {
            let index: Int = row * table.stride + node
            let capacity: SaturatingInt = table.allocatable[index]
            let (requested, scoring) = (table.requested[index], table.scoringRequested[index])
            isRegular = isRegular && capacity > 0 && max(capacity, requested, scoring) < Self.scoredMax
            columns.capacity[node] = Double(capacity)
            columns.requested[node] = Double(requested)
            columns.scoringRequested[node] = Double(scoring)
        }
        balance[node] = table.balance(node, 0, 0)
        guard isRegular == (isException[node] != 0) else { return }
        isException[node] = isRegular ? 0 : 1
        if isRegular { exceptions.remove(node) } else { exceptions.insert(node) }
    }
}
