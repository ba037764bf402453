import ByteText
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

/// Results of the filters of pods on nodes, and of the scores of resources, for pods with equal requests. Only nodes
/// that changed are evaluated again.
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
    /// The sum of the scores that depend only on the node's resources.
    let scores: Column<Int32>
    private(set) var shortages: [Shortage] = []
    private var codeOfShortage: [Shortage: UInt8] = [:]

    let key: RequestKey
    private let shape: Int
    private var position: UInt64?

    fileprivate init(_ key: RequestKey, _ table: borrowing NodeTable) {
        self.key = key
        shape = table.shape
        codes = Column(count: table.stride)
        scores = Column(count: table.stride)
    }

    fileprivate func fits(_ table: borrowing NodeTable) -> Bool { shape == table.shape }

    fileprivate func synchronize(_ pod: PodClass, _ table: borrowing NodeTable) {
        // Who else uses a claim does not depend on the node.
        if !key.volumes.exclusiveClaims.isEmpty { position = nil }
        if let position, let changes = table.changes.positions(since: position) {
            for number in changes { evaluate(table.changes[number], pod, table) }
        } else {
            for node in 0..<table.slotCount { evaluate(node, pod, table) }
        }
        position = table.changes.position
    }

    private func evaluate(_ node: Int, _ pod: PodClass, _ table: borrowing NodeTable) {
        guard table.nodes[node] != nil else {
            codes[node] = FilterStatus.absent.rawValue
            return
        }
        let trial = NodeTrial(node)
        let status = table.status(trial, for: pod)
        codes[node] = status == .resources ? code(of: table.shortages(trial, for: pod)) : status.rawValue
        scores[node] = table.resourceScore(node, key.requests, key.weights)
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
        let cache = RequestCache(key, table)
        byKey.insert(cache, for: key, bytes: key.byteCount, countMax: Self.cachesMax)
        return cache
    }
}
