import Caching

/// The nodes on which pods fit, in cells of nodes that differ only in the score of their own resources.
///
/// A binding moves one node, and a decision compares the best nodes of the cells. So neither looks at all nodes.
/// Classes with the same requirements share a ranking. The nodes with pods that matter to a class are then exceptions,
/// which its decisions look at one by one. A class with pods on many nodes, or with many decisions in a
/// row, has a ranking of its own.
final class NodeRanking {
    /// Above this number, a cell is hardly larger than a node, and all nodes are scored.
    static let cellsMax = 256
    /// Largest score of a node's own resources for which there are buckets.
    static let scoreMax: Int32 = 1000

    /// What the scores read that compare nodes.
    private struct Key: Hashable {
        /// Domain of the topology of zones.
        var zone: Int32 = 0
        /// Pods of the class's group on the node.
        var pods: Int32 = 0
        var preference: Int32 = 0
        var avoidedTaints: Int32 = 0
        /// What pods on the node itself add to the score of affinity.
        var affinity: Int32 = 0
    }

    private struct Cell {
        let key: Key
        /// Nodes by the score of their own resources, in no order.
        var buckets: [[Int32]] = []
        /// Number of exceptions in each bucket.
        var exceptions: [Int32] = []
        var nodeCount = 0
        var exceptionCount = 0
        /// No bucket above this one has a node.
        var top = 0

        init(_ key: Key) { self.key = key }

        /// The highest score of a node that is no exception. The cell must have one.
        mutating func best() -> Int {
            while buckets[top].isEmpty { top -= 1 }
            var score = top
            while buckets[score].count == Int(exceptions[score]) { score -= 1 }
            return score
        }
    }

    /// Nodes that are equally good.
    private struct Candidate {
        enum Source { case cell(Int), node(Int) }

        var key: Key
        /// Of the best nodes' own resources.
        var score: Int32
        /// Number of the best nodes.
        var bestCount: Int
        var source: Source
    }

    let requests: RequestCache
    let demand: DemandCache

    private var cells: [Cell] = []
    private var cellByKey: [Key: Int] = [:]
    /// 0 for a node that is in no cell, otherwise the cell's index and one.
    private let cellOfNode: Column<Int32>
    private let scoreOfNode: Column<Int32>
    private let indexOfNode: Column<Int32>
    private let isException: Column<UInt8>

    /// Position in the table's changes up to which the cells are valid; nil if they are not.
    private var position: UInt64?
    private var zones: (topology: Topology, version: UInt64)?
    private var sources: LocalPods.Sources?

    fileprivate init(_ requests: RequestCache, _ demand: DemandCache, stride: Int) {
        (self.requests, self.demand) = (requests, demand)
        (cellOfNode, scoreOfNode, indexOfNode) = (Column(count: stride), Column(count: stride), Column(count: stride))
        isException = Column(count: stride)
    }

    // MARK: Changes

    /// Brings the cells up to date.
    ///
    /// - Parameter own: The pods that matter to the only class with this ranking; nil if classes share it.
    /// - Returns: Whether there are few enough cells.
    func synchronize(_ zones: Topology, _ own: LocalPods?, _ table: borrowing NodeTable) -> Bool {
        let sources = own?.sources
        let isKnown =
            self.zones?.topology === zones && self.zones?.version == zones.version && sources == self.sources
        let start = position
        let scores: Column<Int32> = requests.scores(table)
        (self.zones, self.sources, position) = ((zones, zones.version), sources, nil)
        if isKnown, let start, let changes = table.changes.positions(since: start) {
            for number in changes {
                guard move(table.changes[number], zones, own, scores) else { return false }
            }
        } else {
            (cells, cellByKey) = ([], [:])
            cellOfNode.fill(with: 0)
            for node in 0..<table.slotCount {
                guard move(node, zones, own, scores) else { return false }
            }
        }
        position = table.changes.position
        return true
    }

    /// Moves a node to the cell where it belongs now.
    private func move(_ node: Int, _ zones: Topology, _ own: LocalPods?, _ scores: Column<Int32>) -> Bool {
        guard demand.statuses[node] == FilterStatus.feasible.rawValue,
            requests.codes[node] == FilterStatus.feasible.rawValue,
            !(own?.excludes(node) ?? false)
        else {
            leave(node)
            return true
        }
        var key = Key()
        key.zone = zones.domainOfNode[node]
        key.preference = demand.preferences?[node] ?? 0
        key.avoidedTaints = demand.avoidedTaints?[node] ?? 0
        if let own { (key.pods, key.affinity) = (own.groupPods(on: node), own.affinity(on: node)) }
        return move(node, to: key, scores[node] &+ (own?.imageScore(on: node) ?? 0))
    }

    private func move(_ node: Int, to key: Key, _ score: Int32) -> Bool {
        let old = Int(cellOfNode[node]) - 1
        if old >= 0, scoreOfNode[node] == score, cells[old].key == key { return true }
        leave(node)
        guard score >= 0, score <= Self.scoreMax else { return false }
        let cell = old >= 0 && cells[old].key == key ? old : cellByKey[key] ?? cells.count
        if cell == cells.count {
            guard cells.count < Self.cellsMax else { return false }
            cellByKey[key] = cell
            cells.append(Cell(key))
        }
        let missing: Int = Int(score) + 1 - cells[cell].buckets.count
        if missing > 0 {
            cells[cell].buckets += repeatElement([], count: missing)
            cells[cell].exceptions += repeatElement(0, count: missing)
        }
        indexOfNode[node] = Int32(cells[cell].buckets[Int(score)].count)
        cells[cell].buckets[Int(score)].append(Int32(node))
        cells[cell].nodeCount += 1
        cells[cell].top = max(cells[cell].top, Int(score))
        (cellOfNode[node], scoreOfNode[node]) = (Int32(cell + 1), score)
        return true
    }

    private func leave(_ node: Int) {
        let cell = Int(cellOfNode[node]) - 1
        guard cell >= 0 else { return }
        let (score, index) = (Int(scoreOfNode[node]), Int(indexOfNode[node]))
        let last = cells[cell].buckets[score].removeLast()
        if Int(last) != node {
            cells[cell].buckets[score][index] = last
            indexOfNode[Int(last)] = Int32(index)
        }
        cells[cell].nodeCount -= 1
        cellOfNode[node] = 0
    }

    // MARK: The decision

    /// Returns the best node for a class; among equals, `hostSelector` decides. nil if no node is feasible.
    ///
    /// - Parameters:
    ///   - isShared: Whether the cells do not consider the pods that matter to the class.
    ///   - reserved: Nodes with room for more important pods only.
    func best(
        for pods: LocalPods, isShared: Bool, except reserved: some Sequence<Int>, _ weights: ScoreWeights,
        _ hostSelector: inout HostSelector
    ) -> Int? {
        var (exceptions, candidates): ([Int], [Candidate]) = ([], [])
        var feasibleCount = 0
        defer { for node in exceptions { end(exception: node) } }
        for node in reserved where begin(exception: node) { exceptions.append(node) }
        if isShared {
            pods.forEachNode { node in
                guard begin(exception: node) else { return }
                exceptions.append(node)
                guard !pods.excludes(node) else { return }
                var key = cells[Int(cellOfNode[node]) - 1].key
                guard pods.allows(zone: key.zone) else { return }
                (key.pods, key.affinity) = (pods.groupPods(on: node), pods.affinity(on: node))
                feasibleCount += 1
                let score = scoreOfNode[node] &+ pods.imageScore(on: node)
                candidates.append(Candidate(key: key, score: score, bestCount: 1, source: .node(node)))
            }
        }
        if !isShared || !pods.requiresPods {
            for index in cells.indices {
                let (key, count) = (cells[index].key, cells[index].nodeCount - cells[index].exceptionCount)
                guard count > 0, pods.allows(zone: key.zone) else { continue }
                let score = cells[index].best()
                let bestCount = cells[index].buckets[score].count - Int(cells[index].exceptions[score])
                feasibleCount += count
                candidates.append(
                    Candidate(key: key, score: Int32(score), bestCount: bestCount, source: .cell(index)))
            }
        }
        guard feasibleCount > 0 else { return nil }
        let totals = totals(of: candidates, pods, feasibleCount: feasibleCount, weights)
        let highest = totals.max()
        let tied = candidates.indices.filter { totals[$0] == highest }
        var index = hostSelector.index(among: tied.reduce(0) { $0 + candidates[$1].bestCount })
        for candidate in tied.lazy.map({ candidates[$0] }) {
            if index < candidate.bestCount { return node(of: candidate, index) }
            index -= candidate.bestCount
        }
        return nil
    }

    /// - Returns: false if the node is an exception already, or not feasible.
    private func begin(exception node: Int) -> Bool {
        let cell = Int(cellOfNode[node]) - 1
        guard cell >= 0, isException[node] == 0 else { return false }
        isException[node] = 1
        cells[cell].exceptionCount += 1
        cells[cell].exceptions[Int(scoreOfNode[node])] += 1
        return true
    }

    private func end(exception node: Int) {
        let cell = Int(cellOfNode[node]) - 1
        isException[node] = 0
        cells[cell].exceptionCount -= 1
        cells[cell].exceptions[Int(scoreOfNode[node])] -= 1
    }

    /// Returns the scores of the best nodes of each candidate.
    private func totals(
        of candidates: [Candidate], _ pods: LocalPods, feasibleCount: Int, _ weights: ScoreWeights
    ) -> [Int32] {
        let zoneWeight = NaturalLogarithm.of(pods.zoneCount(among: candidates.lazy.map(\.key.zone)) + 2)
        let hostWeight = NaturalLogarithm.of(feasibleCount + 2)
        var totals = candidates.map(\.score)
        func add(_ weight: Int32, _ scale: ComparedScore.Scale, _ number: (Key) -> Int32) {
            let numbers = candidates.map { number($0.key) }
            let range = ComparedScore.Range(numbers)
            for index in numbers.indices { totals[index] += weight * range.scaled(numbers[index], scale) }
        }
        if pods.isSpread {
            add(weights.podTopologySpread, .leastIsBest) { key in
                PodTopologySpreadScore.defaultNumber(
                    pods: key.pods, hostWeight, zone: pods.groupPods(inZone: key.zone), zoneWeight)
            }
        }
        if pods.hasAffinityScore {
            add(weights.interPodAffinity, .fullRange) { $0.affinity &+ pods.affinity(inZone: $0.zone) }
        }
        if demand.preferences != nil { add(weights.nodeAffinity, .moreIsBetter, \.preference) }
        if demand.avoidedTaints != nil { add(weights.taintToleration, .lessIsBetter, \.avoidedTaints) }
        return totals
    }

    /// Returns one of the best nodes of a candidate.
    private func node(of candidate: Candidate, _ index: Int) -> Int {
        switch candidate.source {
        case .node(let node): return node
        case .cell(let cell):
            let bucket = cells[cell].buckets[Int(candidate.score)]
            var index = index
            while isException[Int(bucket[index])] != 0 { index = (index + 1) % bucket.count }
            return Int(bucket[index])
        }
    }
}

/// The rankings of recently scheduled classes.
struct NodeRankings {
    private static let rankingsMax: Int = 256

    /// A ranking keeps its caches, so that nothing else can have their identities.
    private struct Key: Hashable {
        var requests: ObjectIdentifier
        var demand: ObjectIdentifier
        /// The only class with the ranking; nil if classes share it.
        var owner: ObjectIdentifier?
    }

    private var byKey: BoundedCache<Key, NodeRanking> = BoundedCache(bytesMax: 64 << 20)
    /// The class of the last decisions, and the exceptions that they had together.
    private var streak: (podClass: ObjectIdentifier, exceptionCount: Int)?

    /// Records a decision. Returns whether those in a row for its class have looked at more exceptions than making a
    /// ranking looks at nodes.
    mutating func isOwnCheaper(for podClass: PodClass, exceptionCount: Int, nodeCount: Int) -> Bool {
        let id = ObjectIdentifier(podClass)
        let before = streak.flatMap { $0.podClass == id ? $0.exceptionCount : nil } ?? 0
        streak = (id, before + exceptionCount)
        return before > 2 * nodeCount
    }

    /// Whether pods with these requests follow each other closely enough for a ranking. Making one takes as long as a
    /// few decisions without it, and in a small cluster next to nothing.
    static func pays(for requests: RequestCache, nodeCount: Int) -> Bool {
        requests.repetitions >= min(nodeCount / 256, 8)
    }

    mutating func endStreak() { streak = nil }

    /// - Parameter owner: The only class that is to use the ranking; nil for a shared one.
    mutating func ranking(_ requests: RequestCache, _ demand: DemandCache, of owner: PodClass?, stride: Int)
        -> NodeRanking
    {
        let key = Key(
            requests: ObjectIdentifier(requests), demand: ObjectIdentifier(demand),
            owner: owner.map { ObjectIdentifier($0) })
        if let ranking = byKey.value(for: key) { return ranking }
        let ranking = NodeRanking(requests, demand, stride: stride)
        // The ranking of one class also keeps the counters of its rules.
        let bytes: Int = requests.key.byteCount + demand.demand.byteCount + (owner?.rules.byteCount ?? 0)
        byKey.insert(ranking, for: key, bytes: bytes, countMax: Self.rankingsMax)
        return ranking
    }
}
