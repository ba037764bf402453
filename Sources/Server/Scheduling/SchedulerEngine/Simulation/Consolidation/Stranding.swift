/// Estimates how many GPUs, or other extended resources, a move leaves without the CPU or memory to use them.
struct Stranding {
    /// What the pods that request an extended resource request for each unit of it, on average.
    private struct Need {
        var row: Int
        var cpu: Double = 0
        var memory: Double = 0
    }

    private let needs: [Need]

    init(_ table: borrowing NodeTable) {
        var sums: [Int: (units: Double, need: Need)] = [:]
        for entry in table.podsByClass {
            let requests: ResourceAmounts = entry.podClass.key.requests.exact
            let count = Double(entry.pods.count)
            for resource in requests.extended where resource.amount > 0 {
                guard let row = table.row(of: resource.name) else { continue }
                var sum = sums[row] ?? (units: 0, need: Need(row: row))
                sum.units += count * Double(resource.amount)
                sum.need.cpu += count * Double(requests.milliCPU)
                sum.need.memory += count * Double(requests.memoryBytes)
                sums[row] = sum
            }
        }
        needs = sums.sorted { $0.key < $1.key }.map { row, sum in
            Need(row: row, cpu: max(1e-9, sum.need.cpu / sum.units), memory: max(1e-9, sum.need.memory / sum.units))
        }
    }

    /// The nodes on which a pod strands the least.
    func best(of nodes: [Int], for pod: PodEntry, _ table: borrowing NodeTable) -> [Int] {
        guard !needs.isEmpty else { return nodes }
        let requested: [Double] = requests(of: pod, table)
        var growths: [Double] = []
        for node in nodes { growths.append(growth(on: node, by: requested, table)) }
        let least: Double? = growths.min()
        return zip(nodes, growths).filter { $0.1 == least }.map(\.0)
    }

    /// Whether a pod would leave extended resources of a node without the CPU or memory to use them.
    func grows(on node: Int, with pod: PodEntry, _ table: borrowing NodeTable) -> Bool {
        !needs.isEmpty && growth(on: node, by: requests(of: pod, table), table) > 0
    }

    /// By row.
    private func requests(of pod: PodEntry, _ table: borrowing NodeTable) -> [Double] {
        var requested = [Double](repeating: 0, count: table.rowCount)
        for (row, amount) in table.rows(of: pod) { requested[row] = Double(amount) }
        return requested
    }

    /// As a share of the node's resources, in steps that leave the strategy a choice.
    private func growth(on node: Int, by requested: [Double], _ table: borrowing NodeTable) -> Double {
        let cpu = Double(table.free(NodeTable.cpuRow, node))
        let memory = Double(table.free(NodeTable.memoryRow, node))
        let cpuLeft: Double = cpu - requested[NodeTable.cpuRow]
        let memoryLeft: Double = memory - requested[NodeTable.memoryRow]
        var share: Double = 0
        for need in needs {
            let units = Double(table.free(need.row, node))
            let before: Double = max(0, units - min(cpu / need.cpu, memory / need.memory))
            let after: Double = max(0, units - requested[need.row] - min(cpuLeft / need.cpu, memoryLeft / need.memory))
            share += (after - before) / Double(max(1, table.allocatable[need.row * table.stride + node]))
        }
        return (32 * share).rounded()
    }
}
