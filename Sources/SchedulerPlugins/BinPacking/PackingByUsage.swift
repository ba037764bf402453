import StrategyKit

/// `bin-packing` with the setting `byUsage`: fills nodes until their CPU or memory usage reaches a target.
///
/// If all nodes would exceed the target, it prefers the least loaded one.
struct PackingByUsage: Strategy {
    typealias Overview = Void

    private var packing: BinPackingStrategy
    private let target: Double

    init(_ packing: BinPackingStrategy, targetPercent: Int64) {
        self.packing = packing
        target = Double(targetPercent) / 100
    }

    var furtherReads: UInt64 { StrategyInput.readsUsage }
    var nodeLabels: [[UInt8]] { packing.nodeLabels }

    mutating func prepare(_ input: StrategyInput) { packing.prepare(input) }

    @inline(__always)
    func forEachOwnPart(_ node: Int, _ input: StrategyInput, _ body: (Part) -> Void) {
        let load: Double = max(input.load(.cpu, node), input.load(.memory, node))
        let percent: Int64 = Int64(100 * load)
        guard load <= target else {
            return body(Part("AboveTarget", weight: 1, raw: percent, normalized: 1001 - percent))
        }
        body(Part("BelowTarget", weight: 20, raw: percent, normalized: 100))
        packing.forEachOwnPart(node, input, filled: load / target, body)
    }

    @inline(__always)
    func compares(_ input: StrategyInput) -> Bool { packing.compares(input) }

    @inline(__always)
    func forEachComparedPart(
        _ node: Int, _ kept: Int32, _ input: StrategyInput, _ overview: Void, _ body: (Part) -> Void
    ) {
        packing.forEachComparedPart(node, kept, input, overview, body)
    }

    func avoidedNode(_ input: StrategyInput) -> Int? { packing.avoidedNode(input) }

    func score(device: Int, on node: Int, _ input: StrategyInput) -> Int32 {
        packing.score(device: device, on: node, input)
    }

    /// With the pod, the first node would use 75 %, and the second half of the target.
    func selfTest() -> StaticString? {
        let sample = PackingByUsage(BinPackingStrategy(), targetPercent: 50)
        return packing.selfTest()
            ?? (Sample.scores(sample, are: (1001 - 75, 2000 + 20 * 50 + 300 + 600))
                ? nil : "the scores of the sample are not what they should be")
    }
}
