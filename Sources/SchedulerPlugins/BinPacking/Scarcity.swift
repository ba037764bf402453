import StrategyKit

/// What the cluster's resources are worth, and what pods need in order to use them. Derived from the running pods.
///
/// Amounts are measured in nodes: 1 is what the node with most of a resource has.
struct Scarcity {
    private struct Row {
        var index: Int
        var largest: Double
        /// 1 for the resource that runs out first, and close to 0 for one that is plentiful.
        var scarcity: Double
        /// Its part of a node's size. The sum over all rows is 1.
        var weight: Double
        /// For extended resources and devices: the cpu and memory that pods need for one unit.
        var cpu = 0.0
        var memory = 0.0
        /// For devices: how much of one device pods request, and the fraction of the pods that do.
        var shares: [(share: Int32, fraction: Double)] = []
    }

    private var rows: [Row] = []

    /// The weight of a plentiful resource, relative to the scarcest. Idle GPUs and memory are not worthless.
    private static var weightMin: Double { 0.25 }
    /// Many pods need less cpu and memory than the average, so this part of it keeps a GPU usable.
    private static var neededPart: Double { 0.75 }

    init() {}

    /// Without a mix, as in the self-test, cpu and memory count equally.
    init(_ input: StrategyInput) {
        guard let mix = input.mix else {
            rows = (0..<2).map { row in
                let largest = input.nodes.reduce(1) { max($0, input.amounts(row: row, $1).allocatable) }
                return Row(index: row, largest: largest, scarcity: 1, weight: 0.5)
            }
            return
        }
        let basic = max(mix.utilization(0), mix.utilization(1))
        let highest = mix.rows.reduce(0) { max($0, mix.utilization($1)) }
        for index in mix.rows where mix.largest(index) > 0 {
            let isExtended = index >= StrategyInput.firstExtendedRow
            // Storage and pod slots count only as far as they are in demand.
            guard isExtended || index < 2 || mix.utilization(index) > 0 else { continue }
            // A rare device that has run out must not make all other devices look plentiful.
            let scarcity = Self.scarcity(mix.utilization(index), comparedWith: isExtended ? basic : highest)
            let weight = isExtended || index < 2 ? max(scarcity, Self.weightMin) : scarcity
            var row = Row(index: index, largest: mix.largest(index), scarcity: scarcity, weight: weight)
            if isExtended { Self.learnNeeds(&row, mix) }
            if weight > 0.01 { rows.append(row) }
        }
        let sum = rows.reduce(0) { $0 + $1.weight }
        for index in rows.indices { rows[index].weight /= sum }
    }

    /// Falls steeply, because a resource that is a little less in demand than another does not run out.
    private static func scarcity(_ utilization: Double, comparedWith highest: Double) -> Double {
        var scarcity = utilization < highest ? utilization / highest : 1
        for _ in 0..<3 { scarcity *= scarcity }
        return scarcity
    }

    private static func learnNeeds(_ row: inout Row, _ mix: StrategyInput.Mix) {
        var units = 0.0
        var pods = 0.0
        for shape in mix.shapes where mix.request(shape, row.index) > 0 {
            let count = mix.pods(shape)
            let request = mix.request(shape, row.index)
            pods += count
            units += count * request
            row.cpu += count * mix.request(shape, 0)
            row.memory += count * mix.request(shape, 1)
            let devices = mix.deviceCount(shape, row.index)
            guard devices > 0 else { continue }
            let share = Int32(min(request / Double(devices), 1) * StrategyInput.whole + 0.5)
            if let known = row.shares.firstIndex(where: { $0.share == share }) {
                row.shares[known].fraction += count
            } else {
                row.shares.append((share, count))
            }
        }
        guard units > 0 else { return }
        row.cpu *= neededPart / units
        row.memory *= neededPart / units
        for index in row.shares.indices { row.shares[index].fraction /= pods }
    }

    /// Whether nodes have extended resources or devices.
    var canStrand: Bool { rows.last.map { $0.index >= StrategyInput.firstExtendedRow } ?? false }

    /// A node's resources, from 0 to 1.
    func size(of node: Int, _ input: StrategyInput) -> Double {
        var size = 0.0
        for index in rows.indices {
            // The mix may be older than the node.
            size += rows[index].weight * min(input.amounts(row: rows[index].index, node).allocatable / rows[index].largest, 1)
        }
        return size
    }

    /// The effects of the pod on a node.
    struct Effect {
        /// The resources that remain free, from 0 to 1.
        var left = 0.0
        /// The scarce resources that become unusable. Negative if the pod uses some that were.
        var stranded = 0.0
    }

    @inline(__always)
    func effect(on node: Int, _ input: StrategyInput) -> Effect {
        var effect = Effect()
        for index in rows.indices {
            let amounts = input.amounts(row: rows[index].index, node)
            let largest = rows[index].largest
            effect.left += rows[index].weight * min(max(amounts.free - amounts.request, 0) / largest, 1)
            guard rows[index].index >= StrategyInput.firstExtendedRow, amounts.free > 0 else { continue }
            let units = starved(rows[index], amounts, node, input) + fragmented(rows[index], node, input)
            effect.stranded += rows[index].scarcity * units / largest
        }
        return effect
    }

    /// How many more free units would lack the cpu or memory that pods need with them.
    private func starved(_ row: Row, _ amounts: StrategyInput.Amounts, _ node: Int, _ input: StrategyInput) -> Double {
        func unusable(_ free: Double, cpu: Double, memory: Double) -> Double {
            var usable = free
            if cpu < usable * row.cpu { usable = cpu / row.cpu }
            if memory < usable * row.memory { usable = memory / row.memory }
            return free - usable
        }
        let cpu = input.amounts(row: 0, node)
        let memory = input.amounts(row: 1, node)
        return unusable(
            max(amounts.free - amounts.request, 0), cpu: cpu.free - cpu.request, memory: memory.free - memory.request)
            - unusable(amounts.free, cpu: cpu.free, memory: memory.free)
    }

    /// How much more of the shared devices would be too small for pods, with the best choice of devices.
    private func fragmented(_ row: Row, _ node: Int, _ input: StrategyInput) -> Double {
        guard !row.shares.isEmpty else { return 0 }
        let driver = row.index - input.firstDeviceRow
        let need = input.need(of: driver, on: node)
        guard need.count > 0 else { return 0 }
        var least = Double.infinity
        for device in input.devices(on: node) where input.driver(of: device) == driver {
            let free = input.free(of: device)
            if free >= need.share { least = min(least, Self.loss(taking: need.share, of: free, row)) }
        }
        return least.isFinite ? Double(need.count) * least : 0
    }

    /// The change in what a random pod could not use of a device, in whole devices.
    ///
    /// Source: Weng et al., *Beware of Fragmentation* (USENIX ATC 2023).
    private static func loss(taking share: Int32, of free: Int32, _ row: Row) -> Double {
        var loss = 0.0
        for other in row.shares {
            if other.share > free - share { loss += other.fraction * Double(free - share) }
            if other.share > free { loss -= other.fraction * Double(free) }
        }
        return loss / StrategyInput.whole
    }

    /// What the pod would waste of one device, from -1 to 1.
    func loss(on device: Int, of node: Int, _ input: StrategyInput) -> Double {
        let driver = input.driver(of: device)
        let free = input.free(of: device)
        let share = input.need(of: driver, on: node).share
        guard free >= share else { return 1 }
        return rows.first { $0.index == input.firstDeviceRow + driver }.map { Self.loss(taking: share, of: free, $0) } ?? 0
    }
}
