/// Pods on nodes that have something in common.
protocol CountedPods: AnyObject {
    func count(on node: Int) -> Int32
    /// Returns their number in each domain.
    func inDomains(of topology: Topology) -> [Int32]
    /// Calls `body` with each node that has some.
    func forEachNode(_ body: (Int) -> Void)
    /// Number of nodes that have some.
    var nodeCount: Int { get }
}

/// The pods on nodes that matter to a class of pods, if all its rules for other pods are about hosts or zones, and
/// the images on nodes.
///
/// Has the results for single nodes and zones that ``DomainFilters`` and the scores have for all nodes.
struct LocalPods {
    /// What the results for single nodes are made of.
    struct Sources: Equatable {
        fileprivate var pods: [AnyObject?]
        fileprivate var scoringPodsCount: Int
        fileprivate var imageBytes: [SaturatingInt]
        fileprivate var hostMaxima: [Int32]

        static func == (one: Sources, other: Sources) -> Bool {
            one.scoringPodsCount == other.scoringPodsCount && one.imageBytes == other.imageBytes
                && one.hostMaxima == other.hostMaxima
                && one.pods.count == other.pods.count
                && zip(one.pods, other.pods).allSatisfy { $0 === $1 }
        }
    }

    let zones: Topology
    /// The pods over which the class is spread; nil for none.
    private var group: PodCounter?
    private var groupInZone: [Int32] = []
    /// Pods that attract the class to their node, or repel it.
    private var scoringPods: [(weight: Int32, pods: any CountedPods)] = []
    /// What the pods of each zone add to the score of affinity; empty for nothing.
    private var affinityInZone: [Int32] = []
    /// The class runs on no node that has one of these.
    private var excludingPods: [any CountedPods] = []
    /// The class runs on no node that has more than so many of these, as it is spread over hosts.
    private var limitedPods: [(pods: PodCounter, countMax: Int32)] = []
    /// The class runs only on nodes that have one of these; nil for any node.
    private var requiredPods: PodCounter?
    /// Whether the class may run in a zone; empty if it may in all.
    private var isZoneAllowed: [Bool] = []
    /// nil if images make no difference.
    private var images: ImageScores?
    private let weights: ScoreWeights

    /// - Parameter demand: The up-to-date cache of the class's demand.
    /// - Returns: nil if the class has other rules, or hosts share a name.
    init?(
        _ podClass: PodClass, _ demand: DemandCache, _ weights: ScoreWeights, _ table: borrowing NodeTable,
        _ counters: inout PodCounters, _ index: inout InterPodIndex
    ) {
        let rules = podClass.rules
        guard rules.preferredSpread.isEmpty, !rules.spread.contains(where: \.countsPeers) else { return nil }
        self.weights = weights
        if weights.imageLocality > 0 { images = ImageScores(podClass, table) }
        zones = index.topologies.current(NodeDescription.zoneLabel, table)
        if podClass.isSpreadByDefault, let key = index.group(of: podClass) {
            let counter = counters.counter(key, table)
            (group, groupInZone) = (counter, counter.inDomains(of: zones, where: demand.matchesAffinity))
        }
        let (against, scoring) = (index.terms(against: podClass), index.termsScoring(podClass))
        if rules.excludeNothing, rules.preferred.isEmpty, against.isEmpty, scoring.isEmpty { return }
        let hosts = index.topologies.current(NodeDescription.hostnameLabel, table)
        guard hosts.hasOneNodeEach else { return nil }

        for constraint in rules.spread {
            guard !constraint.honorsNodeTaints, demand.matchesAffinity == nil || !constraint.honorsNodeAffinity,
                rules.spread.count == 1 || zones.nodesInDomain[Topology.none] == 0
            else { return nil }
            if constraint.topologyKey == hosts.key {
                guard limit(constraint, podClass, table, &counters) else { return nil }
                continue
            }
            guard constraint.topologyKey == zones.key else { return nil }
            let rule = SpreadRule(constraint, zones, among: [zones], podClass, nil, demand, table, &counters).statuses
            restrictZones { rule.allows($0) }
        }
        if !rules.affinity.isEmpty {
            let selections = rules.affinity.map { index.selection(of: $0) }
            let counter = counters.counter(.selected(selections), table)
            let matchesItself = selections.allSatisfy {
                $0.accepts(namespace: podClass.key.namespace, podClass.key.labels)
            }
            guard require(counter, rules.affinity.map(\.topologyKey), matchesItself: matchesItself) else { return nil }
        }
        for term in rules.antiAffinity {
            let counter = counters.counter(.selected([index.selection(of: term)]), table)
            guard exclude(counter, term.topologyKey) else { return nil }
        }
        for carriers in against {
            guard exclude(carriers, carriers.term.topologyKey) else { return nil }
        }
        for preferred in rules.preferred {
            let counter = counters.counter(.selected([index.selection(of: preferred.term)]), table)
            guard addScoring(counter, preferred.weight, preferred.term.topologyKey) else { return nil }
        }
        for carriers in scoring {
            guard addScoring(carriers, carriers.weight(weights), carriers.term.topologyKey) else { return nil }
        }
    }

    /// Spreads the class over hosts, all of which count.
    ///
    /// - Returns: false if the class fits on no host, so that somebody has to say why.
    private mutating func limit(
        _ constraint: SpreadConstraint, _ podClass: PodClass, _ table: borrowing NodeTable,
        _ counters: inout PodCounters
    ) -> Bool {
        let key = podClass.key
        let own: Int32 = constraint.selector?.accepts(key.labels) == true ? 1 : 0
        guard let counted = constraint.countedPods(in: key.namespace, nil) else { return own <= constraint.skewMax }
        let counter = counters.counter(counted, table)
        let least = table.nodeCount < constraint.domainsMin ? 0 : counter.leastOnNode(amongNodes: table.nodeCount)
        let countMax: Int32 = Int32(clamping: Int(constraint.skewMax) + Int(least) - Int(own))
        guard countMax >= 0 else { return false }
        limitedPods.append((counter, countMax))
        return true
    }

    private mutating func restrictZones(_ isAllowed: (Int) -> Bool) {
        if isZoneAllowed.isEmpty { isZoneAllowed = [Bool](repeating: true, count: zones.domainCount) }
        for zone in isZoneAllowed.indices where isZoneAllowed[zone] { isZoneAllowed[zone] = isAllowed(zone) }
    }

    /// Required affinity.
    ///
    /// - Parameter matchesItself: The first pod of a group with affinity to itself has no other pod to match.
    private mutating func require(_ pods: PodCounter, _ topologyKeys: [String], matchesItself: Bool) -> Bool {
        let inZone = pods.inDomains(of: zones)
        var (areThere, isAboutZones, isAboutHosts) = (false, false, false)
        for key in topologyKeys {
            switch key {
            case NodeDescription.hostnameLabel: (isAboutHosts, areThere) = (true, areThere || pods.total > 0)
            case zones.key: (isAboutZones, areThere) = (true, areThere || inZone.dropFirst().contains { $0 > 0 })
            default: return false
            }
        }
        let isFirst = matchesItself && !areThere
        if isAboutZones { restrictZones { $0 != Topology.none && (isFirst || inZone[$0] > 0) } }
        if isAboutHosts, !isFirst { requiredPods = pods }
        return true
    }

    private mutating func exclude(_ pods: any CountedPods, _ topologyKey: String) -> Bool {
        switch topologyKey {
        case NodeDescription.hostnameLabel: excludingPods.append(pods)
        case zones.key:
            let inZone = pods.inDomains(of: zones)
            restrictZones { $0 == Topology.none || inZone[$0] == 0 }
        default: return false
        }
        return true
    }

    private mutating func addScoring(_ pods: any CountedPods, _ weight: Int32, _ topologyKey: String) -> Bool {
        switch topologyKey {
        case NodeDescription.hostnameLabel: scoringPods.append((weight, pods))
        case zones.key:
            if affinityInZone.isEmpty { affinityInZone = [Int32](repeating: 0, count: zones.domainCount) }
            for (zone, count) in pods.inDomains(of: zones).enumerated() where zone != Topology.none {
                affinityInZone[zone] &+= weight &* count
            }
        default: return false
        }
        return true
    }

    // MARK: Results

    var sources: Sources {
        var pods: [AnyObject?] = [group, requiredPods]
        for other in scoringPods { pods.append(other.pods) }
        for other in excludingPods { pods.append(other) }
        for other in limitedPods { pods.append(other.pods) }
        return Sources(
            pods: pods, scoringPodsCount: scoringPods.count, imageBytes: images?.bytes ?? [],
            hostMaxima: limitedPods.map(\.countMax))
    }

    /// Calls `body` with each node that has such pods or the class's images; with some nodes several times.
    func forEachNode(_ body: (Int) -> Void) {
        group?.forEachNode(body)
        requiredPods?.forEachNode(body)
        for (_, pods) in scoringPods { pods.forEachNode(body) }
        for pods in excludingPods { pods.forEachNode(body) }
        for (pods, _) in limitedPods { pods.forEachNode(body) }
        images?.forEachNode(body)
    }

    /// How often ``forEachNode(_:)`` calls its body.
    var nodeCount: Int {
        (group?.nodeCount ?? 0) + (requiredPods?.nodeCount ?? 0) + scoringPods.reduce(0) { $0 + $1.pods.nodeCount }
            + excludingPods.reduce(0) { $0 + $1.nodeCount } + limitedPods.reduce(0) { $0 + $1.pods.nodeCount }
            + (images?.nodeCount ?? 0)
    }

    /// Whether the class runs only on nodes with certain pods.
    var requiresPods: Bool { requiredPods != nil }

    func excludes(_ node: Int) -> Bool {
        if let requiredPods, requiredPods.count(on: node) == 0 { return true }
        return excludingPods.contains { $0.count(on: node) > 0 }
            || limitedPods.contains { $0.pods.count(on: node) > $0.countMax }
    }

    /// What the node's images add to its score.
    func imageScore(on node: Int) -> Int32 { images.map { weights.imageLocality &* $0.score(node) } ?? 0 }

    func allows(zone: Int32) -> Bool { isZoneAllowed.isEmpty || isZoneAllowed[Int(zone)] }

    var isSpread: Bool { group != nil }
    func groupPods(on node: Int) -> Int32 { group?.count(on: node) ?? 0 }
    /// - Returns: nil for nodes without a zone.
    func groupPods(inZone zone: Int32) -> Int32? { Int(zone) == Topology.none ? nil : groupInZone[Int(zone)] }

    var hasAffinityScore: Bool { !scoringPods.isEmpty || !affinityInZone.isEmpty }
    func affinity(on node: Int) -> Int32 { scoringPods.reduce(0) { $0 &+ $1.weight &* $1.pods.count(on: node) } }
    func affinity(inZone zone: Int32) -> Int32 { affinityInZone.isEmpty ? 0 : affinityInZone[Int(zone)] }

    /// Returns the number of different zones.
    func zoneCount(among used: some Sequence<Int32>) -> Int {
        var (isUsed, count) = ([Bool](repeating: false, count: zones.domainCount), 0)
        for zone in used where !isUsed[Int(zone)] {
            isUsed[Int(zone)] = true
            count += 1
        }
        return count
    }
}
