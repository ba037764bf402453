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
        /// What pods need of other rows for one unit of this one: cpu and memory for a GPU, and GPUs for a core.
        var needs: [(row: Int, amount: Double)] = []
        /// Whether the needs are those of running pods. Otherwise they are the proportions of the largest node.
        var isLearned = true
        /// For devices: how much of one device pods request, and the fraction of the pods that do.
        var shares: [(share: Int32, fraction: Double)] = []

        var isExtended: Bool { index >= StrategyInput.firstExtendedRow }
    }

    /// What ``left(on:_:)`` reads of a row. A resource that does not count has the weight 0.
    private struct Term {
        var largest: Double = 1
        var weight: Double = 0

        @inline(always)
        func left(_ row: Int, _ node: Int, _ input: StrategyInput) -> Double {
            weight * min(input.amounts(row: row, node).left / largest, 1)
        }
    }

    private var rows: [Row] = []
    /// Apart from the rows, so that the compiler knows where they are.
    private var cpu = Term()
    private var memory = Term()
    private var others: [(row: Int, term: Term)] = []
    private var hasOthers: Bool = false
    /// For the scarcer one of cpu and memory, with the worth of one unit of it.
    private var common: (sizes: CommonSizes, worth: Double)?

    /// The weight of a plentiful resource, relative to the scarcest. Idle GPUs and memory are not worthless.
    private static var weightMin: Double { 0.25 }
    /// Many pods need less cpu and memory than the average, so this part of it keeps a GPU usable.
    private static var neededPart: Double { 0.75 }
    /// Using another node to avoid a remainder pays off only if many pods follow.
    private static var manyPods: Double { 1000 }

    init() {}

    /// Without a mix, as in the self-test, cpu and memory count equally.
    init(_ input: StrategyInput) {
        guard let mix = input.mix else {
            rows = (0..<2).map { row in
                let largest = input.nodes.reduce(1) { max($0, input.amounts(row: row, $1).allocatable) }
                return Row(index: row, largest: largest, scarcity: 1, weight: 0.5)
            }
            listTerms()
            return
        }
        let basic = max(mix.utilization(0), mix.utilization(1))
        let highest = mix.rows.reduce(0) { max($0, mix.utilization($1)) }
        let pods = mix.shapes.reduce(0) { $0 + mix.pods($1) }
        for index in mix.rows where mix.largest(index) > 0 {
            let isExtended = index >= StrategyInput.firstExtendedRow
            // Storage and pod slots count only as far as they are in demand.
            guard isExtended || index < 2 || mix.utilization(index) > 0 else { continue }
            // A rare device that has run out must not make all other devices look plentiful.
            let scarcity = Self.scarcity(mix.utilization(index), comparedWith: isExtended ? basic : highest, pods: pods)
            let weight = isExtended || index < 2 ? max(scarcity, Self.weightMin) : scarcity
            var row = Row(index: index, largest: mix.largest(index), scarcity: scarcity, weight: weight)
            if isExtended { Self.learnNeeds(&row, mix) }
            if index < 2 { row.needs = Self.extendedNeeds(of: index, mix) }
            if weight > 0.01 { rows.append(row) }
        }
        let sum = rows.reduce(0) { $0 + $1.weight }
        for index in rows.indices { rows[index].weight /= sum }
        canStrand = rows.last?.isExtended ?? false
        if canStrand { learnCommonSizes(mix, pods: pods) }
        listTerms()
    }

    private mutating func listTerms() {
        for row in rows {
            let term = Term(largest: row.largest, weight: row.weight)
            if row.index == 0 {
                cpu = term
            } else if row.index == 1 {
                memory = term
            } else {
                others.append((row.index, term))
            }
        }
        hasOthers = !others.isEmpty
    }

    private mutating func learnCommonSizes(_ mix: StrategyInput.Mix, pods: Double) {
        let scarcer = mix.utilization(1) > mix.utilization(0) ? 1 : 0
        guard let row = rows.first(where: { $0.index == scarcer }), let sizes = CommonSizes(row: scarcer, mix) else {
            return
        }
        common = (sizes, min(pods / Self.manyPods, 1) * row.scarcity / row.largest)
        for index in rows.indices where !rows[index].isExtended { rows[index].needs = [] }
    }

    /// A resource that is a little less in demand than another does not run out. The more pods there are, the more
    /// reliable is a small difference: with a thousand pods, one percent less demand halves the scarcity.
    private static func scarcity(_ utilization: Double, comparedWith highest: Double, pods: Double) -> Double {
        guard utilization < highest else { return 1 }
        let exponent = Int(min(max(2 * pods.squareRoot(), 1), 64))
        let ratio = utilization / highest
        return (0..<exponent).reduce(1) { scarcity, _ in scarcity * ratio }
    }

    /// The extended resources and devices that pods request for one unit of cpu or memory.
    private static func extendedNeeds(of row: Int, _ mix: StrategyInput.Mix) -> [(row: Int, amount: Double)] {
        guard mix.requested(row) > 0 else { return [] }
        return mix.rows.filter { $0 >= StrategyInput.firstExtendedRow && mix.requested($0) > 0 }
            .map { ($0, neededPart * mix.requested($0) / mix.requested(row)) }
    }

    private static func learnNeeds(_ row: inout Row, _ mix: StrategyInput.Mix) {
        var units = 0.0
        var pods = 0.0
        var cpu = 0.0
        var memory = 0.0
        for shape in mix.shapes where mix.request(shape, row.index) > 0 {
            let count = mix.pods(shape)
            let request = mix.request(shape, row.index)
            pods += count
            units += count * request
            cpu += count * mix.request(shape, 0)
            memory += count * mix.request(shape, 1)
            let devices = mix.deviceCount(shape, row.index)
            guard devices > 0 else { continue }
            let share = Int32(min(request / Double(devices), 1) * StrategyInput.whole + 0.5)
            if let known = row.shares.firstIndex(where: { $0.share == share }) {
                row.shares[known].fraction += count
            } else {
                row.shares.append((share, count))
            }
        }
        row.isLearned = units > 0
        if !row.isLearned {
            units = row.largest
            cpu = mix.largest(0)
            memory = mix.largest(1)
        }
        row.needs = [(0, neededPart * cpu / units), (1, neededPart * memory / units)]
        for index in row.shares.indices { row.shares[index].fraction /= pods }
    }

    /// Whether nodes have extended resources or devices.
    private(set) var canStrand: Bool = false

    /// A node's resources, from 0 to 1.
    func size(of node: Int, _ input: StrategyInput) -> Double {
        var size = 0.0
        for index in rows.indices {
            // The mix may be older than the node.
            size +=
                rows[index].weight
                * min(input.amounts(row: rows[index].index, node).allocatable / rows[index].largest, 1)
        }
        return size
    }

    /// The resources that remain free with the pod, from 0 to 1.
    @inline(always)
    func left(on node: Int, _ input: StrategyInput) -> Double {
        let usual: Double = cpu.left(0, node, input) + memory.left(1, node, input)
        return hasOthers ? others.reduce(usual) { $0 + $1.term.left($1.row, node, input) } : usual
    }

    /// The scarce resources that become unusable. Negative if the pod uses some that were.
    func stranded(on node: Int, isEmpty: Bool, _ input: StrategyInput) -> Double {
        var stranded = 0.0
        for index in rows.indices where !rows[index].needs.isEmpty {
            let amounts = input.amounts(row: rows[index].index, node)
            guard amounts.free > 0 else { continue }
            let starved = starved(rows[index], amounts, node, input)
            let units =
                Self.worth(ofStarved: starved, rows[index], isEmpty: isEmpty)
                + rows[index].scarcity * fragmented(rows[index], node, input)
            stranded += units / rows[index].largest
        }
        if let common { stranded += common.worth * common.sizes.stranded(on: node, input) }
        return stranded
    }

    @inline(__always)
    private static func worth(ofStarved units: Double, _ row: Row, isEmpty: Bool) -> Double {
        guard row.isExtended else { return weightMin * row.scarcity * units }
        // A few pods say little about what will be scarce. Caution costs nothing in the choice among empty nodes.
        let scarcity = row.isLearned ? row.scarcity : 0
        return (isEmpty && units > 0 ? max(scarcity, weightMin) : scarcity) * units
    }

    /// How many more free units would lack the other resources that pods need with them.
    private func starved(_ row: Row, _ amounts: StrategyInput.Amounts, _ node: Int, _ input: StrategyInput) -> Double {
        var usableBefore = amounts.free
        var usableAfter = amounts.left
        for need in row.needs where need.amount > 0 {
            let other = input.amounts(row: need.row, node)
            usableBefore = min(usableBefore, other.free / need.amount)
            usableAfter = min(usableAfter, other.left / need.amount)
        }
        return (amounts.left - usableAfter) - (amounts.free - usableBefore)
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
        return rows.first { $0.index == input.firstDeviceRow + driver }.map { Self.loss(taking: share, of: free, $0) }
            ?? 0
    }
}
