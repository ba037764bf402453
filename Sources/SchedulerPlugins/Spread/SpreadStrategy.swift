import CSchedulerABI
import StrategyKit

/// Spreads pods like Kubernetes' default profile, with the same parts, weights and integer arithmetic.
///
/// The host computes the score itself, with these weights. The score here lacks affinity between pods.
struct SpreadStrategy: Strategy {
    var leastAllocated: Int64 = 1
    var balancedAllocation: Int64 = 1
    var rules = SoftRules(weight: 2, factor: 1)
    private var isByUsage: Bool = false

    static var flagSetting: StaticString? { "byUsage" }

    mutating func setFlag(_ isSet: Bool) { isByUsage = isSet }

    var instance: Instance { isByUsage ? Instance(SpreadByUsage(self)) : Instance(self) }

    mutating func set(_ name: ConfigName, to value: Int64) -> Bool {
        if name.is("leastAllocated") {
            leastAllocated = value
        } else if name.is("balancedAllocation") {
            balancedAllocation = value
        } else {
            return rules.set(name, to: value)
        }
        return true
    }

    var kubernetesWeights: martlet_weights? {
        martlet_weights(
            size: UInt32(MemoryLayout<martlet_weights>.size), least_allocated: Int32(leastAllocated),
            balanced_allocation: Int32(balancedAllocation), pod_topology_spread: Int32(rules.podTopologySpread),
            inter_pod_affinity: Int32(rules.interPodAffinity), node_affinity: Int32(rules.nodeAffinity),
            taint_toleration: Int32(rules.taintToleration))
    }

    struct Overview {
        var formula: TopologySpread
        var crowding = ScoreRange()
        var preferences = NodePreferences()
    }

    @inline(__always)
    func overview(_ input: StrategyInput) -> Overview {
        Overview(formula: TopologySpread(input))
    }

    @inline(__always)
    func include(_ node: Int, _ input: StrategyInput, _ overview: inout Overview) -> Int32 {
        let crowding = overview.formula.around(node)
        overview.crowding.include(Int64(crowding))
        overview.preferences.include(node, input)
        return crowding
    }

    @inline(__always)
    func forEachOwnPart(_ node: Int, _ input: StrategyInput, _ body: (Part) -> Void) {
        let least = input.leastAllocated(node)
        body(Part("LeastAllocated", weight: leastAllocated, raw: least, normalized: least))
        let balanced = input.balancedAllocation(node)
        body(
            Part(
                "BalancedAllocation", weight: balancedAllocation, raw: balanced,
                normalized: balanced))
        if !input.avoidsTaints {
            body(Part("TaintToleration", weight: rules.taintToleration, raw: 0, normalized: 100))
        }
    }

    @inline(__always)
    func compares(_ input: StrategyInput) -> Bool {
        input.spreadCount > 0 || input.prefersNodes || input.avoidsTaints
    }

    @inline(__always)
    func forEachComparedPart(
        _ node: Int, _ kept: Int32, _ input: StrategyInput,
        _ overview: Overview, _ body: (Part) -> Void
    ) {
        if input.spreadCount > 0 {
            body(
                Part(
                    "PodTopologySpread", weight: rules.podTopologySpread, raw: Int64(kept),
                    normalized: overview.crowding.leastIsBest(kept)))
        }
        if input.prefersNodes { body(overview.preferences.nodeAffinity(node, input, weight: rules.nodeAffinity)) }
        if input.avoidsTaints { body(overview.preferences.taintToleration(node, input, weight: rules.taintToleration)) }
    }

    /// First node: half full, 25 left, balance unchanged (75), one pod of the group (raw 3 and 2: 66 to 100),
    /// no taints. Second node: empty, 75 left.
    func selfTest() -> StaticString? {
        Sample.scores(SpreadStrategy(), are: (25 + 75 + 2 * 66 + 300, 75 + 75 + 2 * 100 + 300))
            ? nil : "the scores of the sample are not what they should be"
    }
}

@c(plugin_create)
func create(
    _ config: UnsafePointer<CChar>?, _ count: UInt64,
    _ instance: UnsafeMutablePointer<UnsafeMutableRawPointer?>?,
    _ error: UnsafeMutablePointer<CChar>?, _ capacity: UInt64
) -> Int32 {
    unsafe Instance.create(SpreadStrategy(), config, count, instance, error, capacity)
}
