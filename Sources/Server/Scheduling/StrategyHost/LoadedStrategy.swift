internal import CSchedulerABI
internal import Glibc
public import SchedulerEngine

/// An instance of a strategy in this process, after validation and self-test.
@safe public final class LoadedStrategy: PluginStrategy, @unchecked Sendable {
    private static let errorBytesMax = 256
    static let partsMax = 32

    private let copy: LibraryCopy
    private var image: PluginImage { copy.image }
    private let instance: UnsafeMutableRawPointer?
    public let isConfigured: Bool
    /// Whether its configuration has the setting `replicas` of the included strategies.
    let setsReplicas: Bool
    public let isContained = false
    public let fault: String? = nil
    public let chargedTime: Duration? = nil

    public var id: String { image.id }
    public var version: String { image.version }
    public var sha256: String { image.sha256 }

    /// Creates an instance and runs its self-test.
    ///
    /// - Parameter config: JSON.
    init(_ copy: LibraryCopy, config: [UInt8]) throws(PluginRefusal) {
        (self.copy, isConfigured) = (copy, config != Array("{}".utf8))
        setsReplicas = config.firstRange(of: Array(#""replicas""#.utf8)) != nil
        let image = copy.image
        let table = unsafe image.table
        var instance: UnsafeMutableRawPointer?
        var error = [CChar](repeating: 0, count: Self.errorBytesMax)
        let made = unsafe config.withUnsafeBytes { bytes in
            unsafe table.create(
                bytes.baseAddress?.assumingMemoryBound(to: CChar.self),
                UInt64(bytes.count), &instance, &error, UInt64(error.count - 1))
        }
        guard made == MARTLET_OK else {
            throw PluginRefusal(
                id: image.id,
                reason: "strategy \(image.id) refuses its "
                    + "configuration: \(Self.sentence(error))")
        }
        unsafe self.instance = unsafe instance
        weights = unsafe Self.weights(table, instance)
        reads = unsafe Self.reads(table, instance)
        labelKeys = unsafe Self.labelKeys(table, instance)
        if let key = labelKeys.lists.joined().first(where: { !Self.isLabelKey($0) }) {
            throw PluginRefusal(
                id: image.id,
                reason: "strategy \(image.id) selects \"\(key)\", which is not a label key")
        }
        guard let selfTest = unsafe table.self_test else { return }
        let tested = unsafe selfTest(instance, &error, UInt64(error.count - 1))
        guard tested == MARTLET_OK else {
            throw PluginRefusal(
                id: image.id,
                reason: "strategy \(image.id) fails its own test: "
                    + Self.sentence(error))
        }
    }

    deinit { unsafe image.table.destroy?(instance) }

    private static func weights(
        _ table: martlet_scheduler_plugin, _ instance: UnsafeMutableRawPointer?
    ) -> ScoreWeights? {
        var said = martlet_weights()
        said.size = UInt32(MemoryLayout<martlet_weights>.size)
        guard let ask = unsafe table.weights, unsafe ask(instance, &said) == MARTLET_OK else { return nil }
        func valid(_ weight: Int32) -> Int32 { min(max(weight, 0), 100) }
        var weights = ScoreWeights()
        weights.leastAllocated = valid(said.least_allocated)
        weights.balancedAllocation = valid(said.balanced_allocation)
        weights.podTopologySpread = valid(said.pod_topology_spread)
        weights.interPodAffinity = valid(said.inter_pod_affinity)
        weights.nodeAffinity = valid(said.node_affinity)
        weights.taintToleration = valid(said.taint_toleration)
        // The interface has no weight for images.
        weights.imageLocality = 0
        return weights
    }

    private static func labelKeys(_ table: martlet_scheduler_plugin, _ instance: UnsafeMutableRawPointer?) -> LabelKeys
    {
        guard let ask = unsafe table.label_keys else { return LabelKeys() }
        let count = Int(MARTLET_LABELS_MAX)
        let slots = UnsafeMutablePointer<UnsafePointer<CChar>?>.allocate(capacity: LabelKeys.listCount * count)
        defer { unsafe slots.deallocate() }
        unsafe slots.initialize(repeating: nil, count: LabelKeys.listCount * count)
        var keys = unsafe martlet_label_keys(
            size: UInt32(MemoryLayout<martlet_label_keys>.size), reserved: 0, of_nodes: slots, of_pods: slots + count,
            of_pods_in_cluster: slots + 2 * count, annotations_of_nodes: slots + 3 * count,
            annotations_of_pods: slots + 4 * count)
        unsafe ask(instance, &keys)
        func texts(from start: Int) -> [String] {
            var texts: [String] = []
            while texts.count < count, let key = unsafe slots[start + texts.count] {
                texts.append(unsafe String(cString: key))
            }
            return texts
        }
        return LabelKeys { texts(from: $0 * count) }
    }

    /// Checks the length and the characters only.
    static func isLabelKey(_ key: String) -> Bool {
        (1...317).contains(key.utf8.count)
            && key.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_./".contains($0)) }
    }

    private static func sentence(_ error: [CChar]) -> String {
        let bytes = error.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return bytes.isEmpty ? "it gives no reason" : String(decoding: bytes, as: UTF8.self)
    }

    public let weights: ScoreWeights?
    public let labelKeys: LabelKeys

    public let reads: UInt64

    /// Bits that the library's version of the interface does not define are ignored.
    private static func reads(_ table: martlet_scheduler_plugin, _ instance: UnsafeMutableRawPointer?) -> UInt64 {
        let reads: UInt64 = unsafe table.reads?(instance, table.capabilities) ?? table.capabilities
        return unsafe table.abi_minor < 5 ? reads & (MARTLET_READS_LIMITS - 1) : reads
    }

    public var narrows: Bool { unsafe image.table.filter != nil }
    var rescores: Bool { unsafe image.table.rescore != nil }
    var explains: Bool { unsafe image.table.explain != nil }
    public var orders: Bool { unsafe image.table.order != nil }
    public var scoresDevices: Bool { unsafe image.table.score_devices != nil && reads & MARTLET_READS_DEVICES != 0 }

    public func narrow(_ input: StrategyInput, _ feasible: UnsafeMutablePointer<UInt8>) -> Bool {
        guard let filter = unsafe image.table.filter else { return true }
        return unsafe filter(instance, input.nodes, input.pod, feasible) == MARTLET_OK
    }

    public func score(_ input: StrategyInput) -> Bool {
        let table = unsafe image.table
        if let dirty = input.dirty, let rescore = unsafe table.rescore {
            let answer = unsafe rescore(
                instance, input.nodes, input.pod, dirty,
                UInt32(dirty.count), input.scores)
            if answer != MARTLET_ASK_AGAIN { return answer == MARTLET_OK }
        }
        return unsafe table.score(instance, input.nodes, input.pod, input.scores)
            == MARTLET_OK
    }

    public func order(_ pods: WaitingPods, into order: UnsafeMutablePointer<UInt32>) -> Bool {
        unsafe image.table.order?(instance, pods.nodes, pods.pods, UInt32(pods.count), order) == MARTLET_OK
    }

    public func scoreDevices(
        on node: Int, count: Int, _ input: StrategyInput, into scores: UnsafeMutablePointer<Int32>
    ) -> Bool {
        unsafe image.table.score_devices?(instance, input.nodes, input.pod, UInt32(node), scores) == MARTLET_OK
    }

    public func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]? {
        guard let explain = unsafe image.table.explain else { return nil }
        var empty = unsafe martlet_score_part()
        unsafe empty.size = UInt32(MemoryLayout<martlet_score_part>.size)
        var parts = unsafe [martlet_score_part](repeating: empty, count: Self.partsMax)
        var count: UInt32 = 0
        let answer = unsafe explain(
            instance, input.nodes, input.pod, UInt32(node), &parts,
            UInt32(parts.count), &count)
        guard answer == MARTLET_OK, count <= Self.partsMax else { return nil }
        return unsafe parts[..<Int(count)].map { part in
            let name = unsafe part.name.map { unsafe String(cString: $0) } ?? ""
            return unsafe ScorePart(
                name: name, weight: Int(part.weight), raw: Int(part.raw),
                normalized: Int(part.normalized))
        }
    }
}
