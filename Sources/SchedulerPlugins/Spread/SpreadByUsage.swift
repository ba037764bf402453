import CSchedulerABI
import StrategyKit

/// `spread` with the setting `byUsage`: prefers the nodes that really use the least.
///
/// Load and the pod's own soft rules have the same proportions as in Kubernetes. The default spreading of replicas only
/// chooses among nodes with a similar load.
struct SpreadByUsage: Strategy {
    private let settings: SpreadStrategy
    private var rules: SoftRules

    /// With the largest weights, the sum of all parts is below MARTLET_SCORE_MAX.
    private static var factor: Int64 { 16 }

    init(_ settings: SpreadStrategy) {
        self.settings = settings
        rules = settings.rules
        rules.factor = Self.factor
    }

    var furtherReads: UInt64 { StrategyInput.readsUsage | MARTLET_READS_SOFT_RULES }

    struct Overview {
        var formula: TopologySpread
        var crowding: ScoreRange = ScoreRange()
        var load: ScoreRange = ScoreRange()
    }

    func overview(_ input: StrategyInput) -> Overview { Overview(formula: TopologySpread(input)) }

    @inline(__always)
    func include(_ node: Int, _ input: StrategyInput, _ overview: inout Overview) -> Int32 {
        let crowding: Int32 = overview.formula.around(node)
        overview.crowding.include(Int64(crowding))
        overview.load.include(load(node, input))
        return crowding
    }

    /// In millionths. The quadratic mean makes a node with one busy resource worse than one with two half-busy ones.
    @inline(__always)
    private func load(_ node: Int, _ input: StrategyInput) -> Int64 {
        let cpu: Double = input.load(.cpu, node)
        let memory: Double = input.load(.memory, node)
        return Int64(1e6 * ((cpu * cpu + memory * memory) / 2).squareRoot())
    }

    @inline(__always)
    func forEachOwnPart(_ node: Int, _ input: StrategyInput, _ body: (Part) -> Void) {
        let balanced: Int64 = input.balancedAllocation(node)
        body(Part("BalancedAllocation", weight: settings.balancedAllocation, raw: balanced, normalized: balanced))
        // Every node must be better than the avoided one.
        body(Part("Fits", weight: 1, raw: 1, normalized: 1))
    }

    func compares(_ input: StrategyInput) -> Bool { true }

    @inline(__always)
    func forEachComparedPart(
        _ node: Int, _ kept: Int32, _ input: StrategyInput, _ overview: Overview, _ body: (Part) -> Void
    ) {
        let load: Int64 = load(node, input)
        body(
            Part(
                "LeastUsed", weight: Self.factor * settings.leastAllocated, raw: load / 10_000,
                normalized: overview.load.lessIsBetter(load)))
        rules.forEachPart(node, input, body)
        guard input.spreadCount > 0, !input.prefersSpread else { return }
        body(
            Part(
                "PodTopologySpread", weight: rules.podTopologySpread, raw: Int64(kept),
                normalized: overview.crowding.leastIsBest(kept)))
    }

    func avoidedNode(_ input: StrategyInput) -> Int? { rules.podTopologySpread > 0 ? input.crowdedNode : nil }

    /// With the pod, the first node is three times as busy as the second, and has a replica.
    func selfTest() -> StaticString? {
        Sample.scores(SpreadByUsage(SpreadStrategy()), are: (76 + 2 * 66, 76 + 16 * 67 + 2 * 100))
            ? nil : "the scores of the sample are not what they should be"
    }
}
