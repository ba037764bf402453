import StrategyKit

/// Places pods on as few nodes as possible, and keeps scarce resources such as GPUs usable.
///
/// The parts in the order of their influence: replicas on more than one node; the pod's soft rules, and resources that
/// would be stranded; the cost of using another node; and all others.
struct BinPackingStrategy: Strategy {
    typealias Overview = Void

    var fullness: Int64 = 20
    var shape: Int64 = 3
    var replicas: Int64 = 6
    var rules = SoftRules(weight: 60, factor: 15)
    var nodeLabels: [[UInt8]] = []
    private var isByUsage: Bool = false
    private var targetUtilization: Int64?

    private var scarcity = Scarcity()
    /// The lowest price per size above 0; nil if no node has a price.
    private var priceMin: Double?

    // With the largest weights, the sum of all parts is below MARTLET_SCORE_MAX.

    /// Points for stranding nothing. They are 0 for stranding ``strandedMax``, and double for the opposite.
    private static var strandingPoints: Double { 100_000 }
    private static var strandedMax: Double { 0.25 }
    /// The least weight of a node being in use. It grows to exceed the sum of fullness, shape and replicas.
    private static var inUse: Int64 { 80 }
    /// With ``inUse``, an empty node of the largest size costs as much as stranding 6 % of it.
    private static var nodeCost: Int64 { 160 }

    static var labelSetting: StaticString? { "priceLabel" }

    mutating func select(label key: [UInt8]) { nodeLabels = [key] }

    static var flagSetting: StaticString? { "byUsage" }

    mutating func setFlag(_ isSet: Bool) { isByUsage = isSet }

    var problem: StaticString? {
        if targetUtilization == 0 { return "targetUtilization is not between 1 and 100" }
        return targetUtilization != nil && !isByUsage ? "targetUtilization needs byUsage: true" : nil
    }

    var instance: Instance {
        isByUsage ? Instance(PackingByUsage(self, targetPercent: targetUtilization ?? 70)) : Instance(self)
    }

    mutating func set(_ name: ConfigName, to value: Int64) -> Bool {
        if name.is("fullness") {
            fullness = value
        } else if name.is("shape") {
            shape = value
        } else if name.is("replicas") {
            replicas = value
        } else if name.is("targetUtilization") {
            targetUtilization = value
        } else {
            return rules.set(name, to: value)
        }
        return true
    }

    mutating func prepare(_ input: StrategyInput) {
        scarcity = Scarcity(input)
        guard !nodeLabels.isEmpty else { return }
        for node in input.nodes {
            guard let price = price(node, input) else { continue }
            priceMin = min(priceMin ?? .infinity, price > 0 ? price : .infinity)
        }
    }

    /// The node's price per size; nil if it has no valid price.
    private func price(_ node: Int, _ input: StrategyInput) -> Double? {
        guard let price = input.number(ofLabel: 0, node), price >= 0 else { return nil }
        let perSize = price / scarcity.size(of: node, input)
        return perSize.isFinite ? perSize : nil
    }

    @inline(__always)
    func forEachOwnPart(_ node: Int, _ input: StrategyInput, _ body: (Part) -> Void) {
        forEachOwnPart(node, input, filled: max(1 - scarcity.left(on: node, input), 0), body)
    }

    /// - Parameter filled: How full the node would be, from 0 to 1.
    @inline(__always)
    func forEachOwnPart(_ node: Int, _ input: StrategyInput, filled: Double, _ body: (Part) -> Void) {
        // A node could be removed if no other pod needs it.
        let pods = input.podCount(node) - input.tiedPodCount(node)
        if scarcity.canStrand {
            let part = min(max(scarcity.stranded(on: node, isEmpty: pods <= 0, input) / Self.strandedMax, -1), 1)
            let points = Int64(Self.strandingPoints * (1 - part))
            body(Part("Stranding", weight: 1, raw: Int64(1000 * part * Self.strandedMax), normalized: points))
        }
        body(
            Part(
                "InUse", weight: max(Self.inUse, fullness + shape + replicas + 1), raw: pods,
                normalized: pods > 0 ? 100 : 0))
        let saving = pods > 0 ? 100 : Int64(100 * self.saving(node, input))
        body(Part("NodeCost", weight: Self.nodeCost, raw: 100 - saving, normalized: saving))
        // With prices, the fit of the first pod must not decide which node is used next.
        let isPriced = pods <= 0 && priceMin != nil
        let full = isPriced ? 0 : Int64(100 * filled)
        body(Part("Fullness", weight: fullness, raw: full, normalized: full))
        let left = isPriced ? 0 : input.proportion(node)
        body(Part("Shape", weight: shape, raw: left, normalized: left))
        if input.hasOwner {
            let owned = input.ownerPods(node)
            body(Part("Replicas", weight: replicas, raw: owned, normalized: 100 / (1 + max(owned, 0))))
        }
    }

    /// How cheap an empty node is, from 0 to 1: by its price per size, or else by its size.
    private func saving(_ node: Int, _ input: StrategyInput) -> Double {
        guard let priceMin else { return max(1 - scarcity.size(of: node, input), 0) }
        guard let price = price(node, input) else { return 0 }
        // Only a free node gets all points.
        return price > 0 ? 0.99 * min(priceMin / price, 1) : 1
    }

    @inline(__always)
    func compares(_ input: StrategyInput) -> Bool { input.hasSoftRules }

    @inline(__always)
    func forEachComparedPart(
        _ node: Int, _ kept: Int32, _ input: StrategyInput, _ overview: Void, _ body: (Part) -> Void
    ) {
        rules.forEachPart(node, input, body)
    }

    func avoidedNode(_ input: StrategyInput) -> Int? { replicas > 0 ? input.crowdedNode : nil }

    /// The least waste first, and then the fullest device.
    func score(device: Int, on node: Int, _ input: StrategyInput) -> Int32 {
        Int32(-1e9 * scarcity.loss(on: device, of: node, input)) - input.free(of: device) / 10
    }

    /// First node: in use, a quarter of both resources left, in proportion, one replica. Second node: empty and of
    /// the largest size, three quarters left, no replica.
    func selfTest() -> StaticString? {
        let used = 100 * Int32(Self.inUse + Self.nodeCost) + 20 * 75 + 300 + 6 * 50
        return Sample.scores(BinPackingStrategy(), are: (used, 20 * 25 + 300 + 600))
            ? nil : "the scores of the sample are not what they should be"
    }
}

@c(plugin_create)
func create(
    _ config: UnsafePointer<CChar>?, _ count: UInt64,
    _ instance: UnsafeMutablePointer<UnsafeMutableRawPointer?>?,
    _ error: UnsafeMutablePointer<CChar>?, _ capacity: UInt64
) -> Int32 {
    unsafe Instance.create(BinPackingStrategy(), config, count, instance, error, capacity)
}
