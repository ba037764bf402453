import Caching

/// What the filters of pods on nodes and the scores of resources read of a pod.
struct RequestKey: Hashable {
    var requests: PodRequests
    var hostPorts: [HostPort]
    var volumes: PodVolumes
    /// Of the claims; empty if there are none.
    var namespace: String
    var weights: ScoreWeights
    var unusedFilters: FilterSet
    var delegatedResources: Set<String>

    init(_ pod: PodClassKey, _ weights: ScoreWeights) {
        (self.weights, unusedFilters) = (weights, pod.demand.profile.unusedFilters)
        (requests, hostPorts, volumes) = (pod.requests, pod.hostPorts, pod.volumes)
        delegatedResources = pod.devices?.delegatedResources ?? []
        namespace = pod.volumes.claims.isEmpty ? "" : pod.namespace
    }
}

/// Results of the filters of pods on nodes, and of the scores of resources, for pods with equal requests. A few
/// changed nodes are evaluated one by one. Otherwise one pass over all nodes is faster.
final class RequestCache {
    /// Why a node has too little for a pod.
    struct Shortage: Hashable {
        var reasons: [String]
        /// Whether a resource would be insufficient on the empty node too.
        var isForGood: Bool

        init(_ resources: [NodeTable.InsufficientResource]) {
            (reasons, isForGood) = (resources.map(\.reason), resources.contains(where: \.isForGood))
        }
    }

    /// Codes from this one on stand for a ``Shortage``. Lower ones are those of ``FilterStatus``.
    static let shortageMin = 32
    private static let shortagesMax = 256 - shortageMin

    /// ``FilterStatus``, or a shortage, for each node.
    let codes: Column<UInt8>
    private(set) var shortages: [Shortage] = []
    private var codeOfShortage: [Shortage: UInt8] = [:]

    let key: RequestKey
    /// The number of decisions in a row that have found few changes since the one before.
    private(set) var repetitions: Int = 0
    private let loads: NodeLoads
    private var position: UInt64?
    /// Nil until somebody reads them, which most strategies do not.
    private var scored: (scores: Column<Int32>, position: UInt64)?

    fileprivate init(_ key: RequestKey, _ loads: NodeLoads, _ table: borrowing NodeTable) {
        self.key = key
        self.loads = loads
        codes = Column(count: table.stride)
    }

    fileprivate func fits(_ table: borrowing NodeTable) -> Bool { loads.fits(table) }

    /// Returns the sum of the scores that depend only on the node's resources.
    func scores(_ table: borrowing NodeTable) -> Column<Int32> {
        let scores: Column<Int32> = scored?.scores ?? Column(count: table.stride)
        func score(_ node: Int, _ table: borrowing NodeTable) {
            scores[node] = table.resourceScore(node, key.requests, key.weights)
        }
        let changes: Range<UInt64>? = scored.flatMap { [log = table.changes] in log.positions(since: $0.position) }
        scored = (scores, table.changes.position)
        if !Self.areFew(changes, table), current(table).writeScores(key.requests, key.weights, to: scores, table) {
            return scores
        }
        if let changes {
            for number in changes { score(table.changes[number], table) }
        } else {
            for node in 0..<table.slotCount { score(node, table) }
        }
        return scores
    }

    fileprivate func synchronize(_ pod: PodClass, _ table: borrowing NodeTable) {
        // Who else uses a claim does not depend on the node.
        if !key.volumes.exclusiveClaims.isEmpty { position = nil }
        let changes: Range<UInt64>? = position.flatMap { [log = table.changes] in log.positions(since: $0) }
        position = table.changes.position
        guard changes?.isEmpty != true else { return }
        let areFew: Bool = Self.areFew(changes, table)
        repetitions = areFew ? repetitions + 1 : 0
        if !areFew, evaluateInOnePass(pod, table) { return }
        if let changes {
            for number in changes { evaluate(table.changes[number], pod, table) }
        } else {
            for node in 0..<table.slotCount { evaluate(node, pod, table) }
        }
    }

    /// A pass evaluates about 64 nodes in the time that one takes alone.
    private static func areFew(_ changes: Range<UInt64>?, _ table: borrowing NodeTable) -> Bool {
        guard let changes else { return false }
        return changes.count <= 8 + table.slotCount / 64
    }

    private func current(_ table: borrowing NodeTable) -> NodeLoads {
        loads.synchronize(with: table)
        return loads
    }

    /// Returns false for a pod that needs other filters than that of resources.
    private func evaluateInOnePass(_ pod: PodClass, _ table: borrowing NodeTable) -> Bool {
        guard key.hostPorts.isEmpty, !key.volumes.concernNodesPods, !key.unusedFilters.contains(.nodeResourcesFit),
            table.writeShortageMasks(for: pod, to: codes)
        else { return false }
        let exceptions: Set<Int> = current(table).exceptions
        for node in exceptions { codes[node] = 0 }
        let codeOfMask = Column<UInt8>(count: 256)
        for node in 0..<table.slotCount {
            // The codes have the table's stride, and a mask is less than 256.
            let mask = unsafe Int(codes.unchecked(node))
            guard mask != 0 else { continue }
            if unsafe codeOfMask.unchecked(mask) == 0 {
                codeOfMask[mask] = code(of: table.shortages(NodeTrial(node), for: pod))
            }
            codes[node] = unsafe codeOfMask.unchecked(mask)
        }
        for node in exceptions { evaluate(node, pod, table) }
        return true
    }

    private func evaluate(_ node: Int, _ pod: PodClass, _ table: borrowing NodeTable) {
        guard table.nodes[node] != nil else {
            codes[node] = FilterStatus.absent.rawValue
            return
        }
        let trial = NodeTrial(node)
        let status = table.status(trial, for: pod)
        codes[node] = status == .resources ? code(of: table.shortages(trial, for: pod)) : status.rawValue
    }

    private func code(of resources: [NodeTable.InsufficientResource]) -> UInt8 {
        let shortage = Shortage(resources)
        if let code = codeOfShortage[shortage] { return code }
        // Only pods that request dozens of resources get here; their message then names those of another node.
        guard shortages.count < Self.shortagesMax else { return UInt8.max }
        let code = UInt8(Self.shortageMin + shortages.count)
        shortages.append(shortage)
        codeOfShortage[shortage] = code
        return code
    }

    func shortage(_ code: UInt8) -> Shortage? {
        Int(code) < Self.shortageMin ? nil : shortages[Int(code) - Self.shortageMin]
    }
}

/// The caches of recently used requests.
struct RequestCaches {
    private static let cachesMax: Int = 512

    private var byKey: BoundedCache<RequestKey, RequestCache> = BoundedCache(bytesMax: 32 << 20)
    private var loads: NodeLoads?

    /// Returns the cache of a class's requests, after updating it.
    mutating func current(
        for pod: PodClass, _ weights: ScoreWeights, _ table: borrowing NodeTable
    ) -> RequestCache {
        let cache = find(pod, weights, table)
        cache.synchronize(pod, table)
        return cache
    }

    private mutating func find(
        _ pod: PodClass, _ weights: ScoreWeights, _ table: borrowing NodeTable
    ) -> RequestCache {
        if let known = pod.requestCache, known.fits(table), known.key.weights == weights { return known }
        let key = RequestKey(pod.key, weights)
        let cache = byKey.value(for: key).flatMap { $0.fits(table) ? $0 : nil } ?? make(key, table)
        pod.requestCache = cache
        return cache
    }

    private mutating func make(_ key: RequestKey, _ table: borrowing NodeTable) -> RequestCache {
        let loads: NodeLoads = if let loads, loads.fits(table) { loads } else { NodeLoads(table) }
        self.loads = loads
        let cache = RequestCache(key, loads, table)
        byKey.insert(cache, for: key, bytes: key.byteCount, countMax: Self.cachesMax)
        return cache
    }
}

extension PodVolumes {
    /// Whether a filter compares them with those of a node's pods.
    fileprivate var concernNodesPods: Bool { !disks.isEmpty || !exclusiveClaims.isEmpty || !attached.isEmpty }
}
