import StrategyKit

/// Places pods that talk to each other on the same node, or else in the same zone, and keeps replicas apart.
///
/// Pods talk if they prefer each other with pod affinity, or belong to the same application. So do the pods of one
/// Job. Replicas of a workload do not. Free resources decide between otherwise equal nodes.
struct AffinityStrategy: Strategy {
    var sameApplication: Int64 = 10
    /// nil if not configured: they then do not apply to replicas.
    var sameOwner: Int64?
    var sameGroup: Int64?
    var sameZone: Int64 = 4
    var leastAllocated: Int64 = 1
    var replicas: Int64 = 1
    var rules = SoftRules(weight: 30, factor: 1)
    /// The first one that a pod has names its application.
    var podLabels = [Self.bytes("app.kubernetes.io/part-of"), Self.bytes("app.kubernetes.io/instance")]

    /// The index of the pod's application label; nil if it has none.
    private var application: Int?
    /// Whether the pod's own workload does not count as a part of its application.
    private var ignoresReplicas = false

    private static var defaultWeight: Int64 { 3 }
    /// The first replicas of a workload select its nodes. Later ones follow only other workloads.
    private static var leadingReplicas: Int64 { 3 }

    private static func bytes(_ text: StaticString) -> [UInt8] { text.withUTF8Buffer { unsafe Array($0) } }

    static var labelSetting: StaticString? { "applicationLabel" }

    mutating func select(label key: [UInt8]) { podLabels = [key] }

    mutating func set(_ name: ConfigName, to value: Int64) -> Bool {
        if name.is("sameApplication") {
            sameApplication = value
        } else if name.is("sameOwner") {
            sameOwner = value
        } else if name.is("sameGroup") {
            sameGroup = value
        } else if name.is("sameZone") {
            sameZone = value
        } else if name.is("leastAllocated") {
            leastAllocated = value
        } else if name.is("replicas") {
            replicas = value
        } else {
            return rules.set(name, to: value)
        }
        return true
    }

    mutating func prepare(_ input: StrategyInput) {
        application = input.firstPodLabel
        if application != nil, input.isReplica {
            ignoresReplicas = input.nodes.reduce(0) { $0 + input.ownerPods($1) } >= Self.leadingReplicas
        }
        let weight = input.isReplica ? 0 : Self.defaultWeight
        sameOwner = input.hasOwner ? sameOwner ?? weight : 0
        sameGroup = input.hasGroup ? sameGroup ?? weight : 0
    }

    struct Overview {
        var application = ScoreRange()
        var owner = ScoreRange()
        var group = ScoreRange()
        var zone = ScoreRange()
        /// Number of related pods by zone.
        var podsInZone: [Int64] = []
    }

    @inline(__always)
    func overview(_ input: StrategyInput) -> Overview {
        var overview = Overview()
        overview.podsInZone = Array(repeating: 0, count: input.zoneCount)
        for node in input.nodes {
            if let zone = input.zone(of: node) { overview.podsInZone[zone] += relatedPods(node, input) }
        }
        return overview
    }

    /// The pods of the pod's application that attract it to a node.
    @inline(__always)
    private func applicationPods(_ label: Int, _ node: Int, _ input: StrategyInput) -> Int64 {
        max(input.pods(withLabel: label, node) - (ignoresReplicas ? input.ownerPods(node) : 0), 0)
    }

    /// The pods on a node that count for its zone.
    @inline(__always)
    private func relatedPods(_ node: Int, _ input: StrategyInput) -> Int64 {
        if let application { return applicationPods(application, node, input) }
        if sameGroup != 0 { return input.groupPods(node) }
        return sameOwner != 0 ? input.ownerPods(node) : 0
    }

    @inline(__always)
    func include(_ node: Int, _ input: StrategyInput, _ overview: inout Overview) -> Int32 {
        let zoned = input.zone(of: node).map { overview.podsInZone[$0] } ?? 0
        if let application { overview.application.include(applicationPods(application, node, input)) }
        overview.owner.include(input.ownerPods(node))
        overview.group.include(input.groupPods(node))
        overview.zone.include(zoned)
        return Int32(clamping: zoned)
    }

    @inline(__always)
    func forEachOwnPart(_ node: Int, _ input: StrategyInput, _ body: (Part) -> Void) {
        let least = input.leastAllocated(node)
        body(Part("LeastAllocated", weight: leastAllocated, raw: least, normalized: least))
    }

    @inline(__always)
    func compares(_ input: StrategyInput) -> Bool {
        input.hasOwner || input.hasGroup || application != nil || input.hasSoftRules
    }

    /// True for the first pod of a Job.
    func comparesNothing(_ input: StrategyInput) -> Bool {
        guard application == nil, !input.isReplica, !input.hasSoftRules else { return false }
        return input.nodes.reduce(0) { $0 | input.ownerPods($1) | input.groupPods($1) } == 0
    }

    @inline(__always)
    func forEachComparedPart(
        _ node: Int, _ kept: Int32, _ input: StrategyInput,
        _ overview: Overview, _ body: (Part) -> Void
    ) {
        func attract(_ name: StaticString, _ weight: Int64?, _ pods: Int64, _ range: ScoreRange) {
            guard let weight, weight > 0 else { return }
            body(Part(name, weight: weight, raw: pods, normalized: range.moreIsBetter(pods)))
        }
        if let application {
            attract("SameApplication", sameApplication, applicationPods(application, node, input), overview.application)
        }
        attract("SameOwner", sameOwner, input.ownerPods(node), overview.owner)
        attract("SameGroup", sameGroup, input.groupPods(node), overview.group)
        attract("SameZone", sameZone, Int64(kept), overview.zone)
        if input.isReplica {
            let owned = input.ownerPods(node)
            body(Part("Replicas", weight: replicas, raw: owned, normalized: overview.owner.lessIsBetter(owned)))
        }
        rules.forEachPart(node, input, body)
    }

    func avoidedNode(_ input: StrategyInput) -> Int? { replicas > 0 ? input.crowdedNode : nil }

    /// First node: half full, with a pod of the same owner, 25 left. Second node: empty, 75 left.
    func selfTest() -> StaticString? {
        Sample.scores(AffinityStrategy(), are: (300 + 300 + 25, 75))
            ? nil : "the scores of the sample are not what they should be"
    }
}

@c(plugin_create)
func create(
    _ config: UnsafePointer<CChar>?, _ count: UInt64,
    _ instance: UnsafeMutablePointer<UnsafeMutableRawPointer?>?,
    _ error: UnsafeMutablePointer<CChar>?, _ capacity: UInt64
) -> Int32 {
    unsafe Instance.create(AffinityStrategy(), config, count, instance, error, capacity)
}
