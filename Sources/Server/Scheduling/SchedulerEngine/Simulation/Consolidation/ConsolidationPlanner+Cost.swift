// Lowering the sum of the prices of the nodes in use.

extension ConsolidationPlanner {
    /// Up to this number of nodes that may be freed or opened, all their combinations are considered.
    private static let choicesMax = 12
    /// Limits the search, in steps of ``Packing``.
    private static let stepsMax = 5_000_000
    /// What a move in the engine counts as.
    private static let stepsPerMove = 500
    /// Largest number of kinds of empty nodes that are tried in place of one node.
    private static let replacementsMax = 16

    func price(of node: Int) -> Double { prices[node] ?? 0 }

    /// What each node offers for its price, from 0 to 10. Scarce resources count most.
    func valueGrades(of nodes: [Int]) -> [Double] {
        var values: [Double] = Array(repeating: 0, count: nodes.count)
        for start in (0..<engine.table.rowCount).map({ $0 * engine.table.stride }) {
            let offered: [Double] = nodes.map { Double(max(0, engine.table.allocatable[start + $0])) }
            let total: Double = max(1, offered.reduce(0, +))
            let use: Double = nodes.reduce(0) { $0 + Double(engine.table.requested[start + $1]) } / total
            for (index, node) in nodes.enumerated() {
                values[index] += use * use * offered[index] / total / max(price(of: node), 1e-9)
            }
        }
        let best: Double = max(values.max() ?? 0, .leastNormalMagnitude)
        return values.map { (10 * $0 / best).rounded() }
    }

    /// The nodes with a price that have never had a workload, the cheapest first.
    private var spareNodes: [Int] {
        engine.table.nodes.indices.filter {
            !wasInUse[$0] && prices[$0] != nil && acceptsMoves($0) && !engine.isInUse($0)
        }
        .sorted { (price(of: $0), $0) < (price(of: $1), $1) }
    }

    // MARK: One node for another

    /// Empties nodes with the help of one cheaper empty node each. Returns whether one was emptied.
    mutating func replaceExpensiveNodes() -> Bool {
        var hasFreed = false
        var spares: [Int] = distinct(spareNodes)
        updateTargets()
        looseGuests = []
        for node in nodesInUse.sorted(by: { (price(of: $1), $0) < (price(of: $0), $1) }) where anchorOfNode[node] == nil
        {
            for spare in spares.prefix(Self.replacementsMax) where price(of: spare) < price(of: node) {
                targets.append(spare)
                isPreferred[spare] = false
                guard empty(node) == nil else {
                    targets.removeLast()
                    continue
                }
                commit(freeing: [node])
                updateTargets()
                spares = distinct(spareNodes)
                hasFreed = true
                break
            }
        }
        return hasFreed
    }

    /// The first of all nodes that differ only in their names.
    private func distinct(_ nodes: [Int]) -> [Int] {
        var seen: Set<NodeDescription> = []
        return nodes.filter { index in
            guard let node = engine.table.nodes[index]?.description else { return false }
            let labels = Labels(sorted: node.labels.sorted.filter { $0.key != NodeDescription.hostnameLabel })
            return seen.insert(.init(name: "", labels: labels, taints: node.taints, allocatable: node.allocatable))
                .inserted
        }
    }

    // MARK: All combinations

    /// If there are few nodes to choose from, keeps the cheapest combination that has room for the pods of the others.
    mutating func keepCheapestNodes() {
        let sources: [Int] = nodesInUse.filter { node in
            let pods: [PodEntry] = tenants(of: node)
            return anchorOfNode[node] == nil && pods.count <= min(limits.evictionsPerNodeMax, evictionsLeft)
                && pods.allSatisfy { mayChangeTarget(of: $0) }
        }
        guard (1...Self.choicesMax).contains(sources.count) else { return }
        let spares = Array(spareNodes.prefix(Self.choicesMax - sources.count))
        updateTargets()
        let bins: [Int] = (targets + spares).sorted()
        for node in bins { isPreferred[node] = true }
        let (items, room) = packingModel(of: sources, bins: bins)
        var stepsLeft: Int = Self.stepsMax
        for unused in combinations(of: sources, and: spares, bins: bins) where stepsLeft > 0 {
            let freed: [Int] = unused.filter(sources.contains)
            targets = bins.filter { !unused.contains($0) }
            var packing = Packing(freed.flatMap { items[$0] ?? [] }, into: targets, room: room)
            guard let solution = packing.solve(stepsLeft: &stepsLeft) else { continue }
            if empty(freed, to: nil) || empty(freed, to: solution) { return commit(freeing: freed) }
            stepsLeft -= solution.count * Self.stepsPerMove
        }
    }

    /// The sets of nodes without which the others cost less than now and have enough resources together. Sorted by
    /// their saving, then by their evictions.
    private func combinations(of sources: [Int], and spares: [Int], bins: [Int]) -> [[Int]] {
        let rows: Range<Int> = 0..<engine.table.rowCount
        let total: [Double] = rows.map { row in bins.reduce(0) { $0 + max(0, room(row, $1)) } }
        // In millionths, so that equal sums are equal.
        func units(_ node: Int) -> Double { (price(of: node) * 1e6).rounded() }
        var found: [(nodes: [Int], saving: Double, evictions: Int, room: [Double])] = [
            ([], spares.reduce(0) { $0 - units($1) }, 0, total)
        ]
        for node in sources + spares {
            let pods: [PodEntry] = tenants(of: node)
            var loss: [Double] = rows.map { bins.contains(node) ? max(0, room($0, node)) : 0 }
            for pod in pods { for (row, amount) in sizes(of: pod) { loss[row] += amount } }
            for set in found where set.evictions + pods.count <= evictionsLeft {
                let left: [Double] = zip(set.room, loss).map { $0 - $1 }
                guard left.allSatisfy({ $0 > -0.5 }) else { continue }
                found.append((set.nodes + [node], set.saving + units(node), set.evictions + pods.count, left))
            }
        }
        return found.filter { $0.saving > 0 }.sorted { ($1.saving, $0.evictions) < ($0.saving, $1.evictions) }.map(
            \.nodes)
    }

    private func sizes(of pod: PodEntry) -> [(row: Int, amount: Double)] {
        let size: SIMD2<Double> = trial.size(of: pod)
        return engine.table.rows(of: pod).map { row, amount in
            (row: row, amount: row <= NodeTable.memoryRow ? size[row] : Double(amount))
        }.filter { $0.amount > 0 }
    }

    /// The pods of each source as items. The dimensions are the resources, and each workload's limit for a node.
    private mutating func packingModel(of sources: [Int], bins: [Int]) -> (
        items: [Int: [Packing.Item]], room: [[Double]]
    ) {
        let nodes: Range<Int> = engine.table.nodes.indices
        let scales: [Double] = (0..<engine.table.rowCount).map { row in bins.reduce(1) { max($0, room(row, $1)) } }
        var rooms: [[Double]] = nodes.map { node in scales.indices.map { max(0, room($0, node)) / scales[$0] } }
        var dimensions: [ObjectIdentifier: Int] = [:]
        var items: [Int: [Packing.Item]] = [:]
        for source in sources {
            for pod in largestFirst(tenants(of: source), on: source) {
                trial.lift(pod, in: &engine)
                let allowed = Set(candidates(for: pod, among: bins).nodes)
                var item = Packing.Item(
                    sizes: sizes(of: pod).map { ($0.row, $0.amount / scales[$0.row]) },
                    isAllowed: nodes.map(allowed.contains))
                trial.undo(in: &engine)
                for workload in trial.workloads(of: pod) {
                    let dimension: Int = dimensions[ObjectIdentifier(workload)] ?? rooms[source].count
                    item.sizes.append((dimension, 1))
                    guard dimensions.updateValue(dimension, forKey: ObjectIdentifier(workload)) == nil else { continue }
                    for node in nodes {
                        rooms[node].append(Double(max(0, workload.nodeMax - workload.onNode[node, default: 0])))
                    }
                }
                items[source, default: []].append(item)
            }
        }
        return (items, rooms)
    }

    /// Moves all pods from the nodes in the trial, or none.
    ///
    /// - Parameter proposed: A target for each pod; nil to let the strategy choose.
    private mutating func empty(_ nodes: [Int], to proposed: [Int]?) -> Bool {
        for (index, pod) in nodes.flatMap({ largestFirst(tenants(of: $0), on: $0) }).enumerated() {
            trial.lift(pod, in: &engine)
            let accepted: Int? = proposed.flatMap { candidates(for: pod, among: [$0[index]]).nodes.first }
            guard let target = accepted ?? target(for: pod, except: [], by: .strategy) else {
                trial.undo(in: &engine)
                return false
            }
            trial.place(pod, on: target, in: &engine)
        }
        if survivesNodeLoss() { return true }
        trial.undo(in: &engine)
        return false
    }
}
