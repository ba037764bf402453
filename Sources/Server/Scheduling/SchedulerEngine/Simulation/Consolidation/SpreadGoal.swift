/// How evenly some pods should be spread: by a constraint of theirs, or else over zones and over nodes.
struct SpreadGoal {
    /// Pods with the same identity are spread together.
    struct Identity: Hashable {
        var pods: PodCounter.Key
        var topologyKey: String
        var skewMax: Int
    }

    let identity: Identity
    let reason: Imbalance.Reason
    let isRequired: Bool
    let topology: Topology
    /// Those that have a node to which the pods could move, if it had room. In ascending order.
    let domains: [Int]

    var domainsName: String {
        reason == .nodes ? "nodes" : identity.topologyKey == NodeDescription.zoneLabel ? "zones" : identity.topologyKey
    }

    /// The number of pods in each of ``domains``.
    func counts(in engine: inout SchedulerEngine) -> [Int] {
        let all: [Int32] = engine.counters.counter(identity.pods, engine.table).inDomains(of: topology)
        return domains.map { Int(all[$0]) }
    }

    /// The fewest moves after which no two counts differ by more than the maximum skew.
    func movesNeeded(_ counts: [Int]) -> Int {
        guard let least = counts.min(), let most = counts.max(), most - least > identity.skewMax else { return 0 }
        let total: Int = counts.reduce(0, +)
        let highest: Int = total / counts.count
        let lowest: Int = max(0, (total + counts.count - 1) / counts.count - identity.skewMax)
        return (lowest...highest).lazy.map { floor in
            let missing: Int = counts.reduce(0) { $0 + max(0, floor - $1) }
            return max(missing, counts.reduce(0) { $0 + max(0, $1 - floor - identity.skewMax) })
        }.min() ?? 0
    }

    func additions(in engine: inout SchedulerEngine) -> Additions { Additions(self, counts(in: &engine)) }

    /// The effect of one more pod, wherever it is placed.
    struct Additions {
        private let goal: SpreadGoal
        private var counts: [Int]
        /// By the number of pods that a domain has, which is all that matters.
        private var known: [Int?: Int] = [:]
        /// Spares the search for each further node of a domain.
        private var byDomain: [Int?]

        fileprivate init(_ goal: SpreadGoal, _ counts: [Int]) {
            self.goal = goal
            self.counts = counts
            byDomain = Array(repeating: nil, count: goal.topology.domainCount)
        }

        /// The pods in the node's domain; nil if that does not count.
        func pods(around node: Int) -> Int? { index(of: node).map { counts[$0] } }

        mutating func movesNeeded(withPodOn node: Int) -> Int {
            let domain: Int = goal.topology.domain(of: node)
            if let moves = byDomain[domain] { return moves }
            let moves: Int = movesNeeded(withPodAt: index(of: node))
            byDomain[domain] = moves
            return moves
        }

        private mutating func movesNeeded(withPodAt index: Int?) -> Int {
            let count: Int? = index.map { counts[$0] }
            if let moves = known[count] { return moves }
            var more: [Int] = counts
            if let index { more[index] += 1 }
            let moves: Int = goal.movesNeeded(more)
            known[count] = moves
            return moves
        }

        private func index(of node: Int) -> Int? {
            let domain: Int = goal.topology.domain(of: node)
            var range: Range<Int> = goal.domains.indices
            while !range.isEmpty {
                let middle: Int = range.lowerBound + range.count / 2
                if goal.domains[middle] == domain { return middle }
                range = goal.domains[middle] < domain ? middle + 1..<range.upperBound : range.lowerBound..<middle
            }
            return nil
        }
    }
}

/// The goals of pods, while the nodes do not change.
struct SpreadGoals {
    private struct Reach: Hashable {
        var demand: NodeDemand
        var topologyKey: String
    }

    private let nodes: LabelSelector
    private let separatesReplicas: Bool
    /// Holds each class, so that its identifier is not used again.
    private var byClass: [ObjectIdentifier: (podClass: PodClass, goals: [SpreadGoal])] = [:]
    private var domains: [Reach: [Int]] = [:]

    /// - Parameters:
    ///   - nodes: Those that pods may move to.
    ///   - separatesReplicas: Whether there are goals over nodes that the pods do not ask for. They would keep most
    ///     nodes from being freed.
    init(nodes: LabelSelector, separatesReplicas: Bool) {
        self.nodes = nodes
        self.separatesReplicas = separatesReplicas
    }

    /// Only long-running pods have goals.
    mutating func goals(of podClass: PodClass, in engine: inout SchedulerEngine) -> [SpreadGoal] {
        guard podClass.key.isLongRunning, let owner = podClass.key.owner else { return [] }
        if let known = byClass[ObjectIdentifier(podClass)] { return known.goals }
        let namespace: String = podClass.key.namespace
        let constraints: [SpreadConstraint] = podClass.rules.spread + podClass.rules.preferredSpread
        var goals: [SpreadGoal] = []
        for (index, constraint) in constraints.enumerated() {
            guard constraint.countsPeers || constraint.selector?.accepts(podClass.key.labels) == true,
                let pods = constraint.countedPods(in: namespace, engine.interPod.group(of: podClass))
            else { continue }
            let identity = SpreadGoal.Identity(
                pods: pods, topologyKey: constraint.topologyKey, skewMax: max(1, Int(constraint.skewMax)))
            goals.append(
                goal(identity, .topologySpread, isRequired: index < podClass.rules.spread.count, podClass, &engine))
        }
        if engine.table.zoneCount > 1, !constraints.contains(where: { $0.topologyKey == NodeDescription.zoneLabel }) {
            let identity = SpreadGoal.Identity(
                pods: .owner(owner, namespace: namespace), topologyKey: NodeDescription.zoneLabel, skewMax: 1)
            goals.append(goal(identity, .zones, isRequired: false, podClass, &engine))
        }
        let keys: [String] = constraints.map(\.topologyKey) + podClass.rules.affinity.map(\.topologyKey)
        if separatesReplicas, !keys.contains(NodeDescription.hostnameLabel) {
            let identity = SpreadGoal.Identity(
                pods: .owner(owner, namespace: namespace), topologyKey: NodeDescription.hostnameLabel, skewMax: 1)
            goals.append(goal(identity, .nodes, isRequired: false, podClass, &engine))
        }
        byClass[ObjectIdentifier(podClass)] = (podClass, goals)
        return goals
    }

    private mutating func goal(
        _ identity: SpreadGoal.Identity, _ reason: Imbalance.Reason, isRequired: Bool, _ podClass: PodClass,
        _ engine: inout SchedulerEngine
    ) -> SpreadGoal {
        let topology: Topology = engine.interPod.topologies.current(identity.topologyKey, engine.table)
        let reach = Reach(demand: podClass.key.demand, topologyKey: identity.topologyKey)
        if domains[reach] == nil {
            var found: Set<Int> = [Topology.none]
            for case (let node, let info?) in engine.table.nodes.enumerated()
            where !found.contains(topology.domain(of: node)) {
                let description: NodeDescription = info.description
                guard description.acceptsMoves, nodes.accepts(description.labels),
                    reach.demand.status(of: description, names: podClass.nodeNames, engine.table) == .feasible
                else { continue }
                found.insert(topology.domain(of: node))
            }
            domains[reach] = found.subtracting([Topology.none]).sorted()
        }
        return SpreadGoal(
            identity: identity, reason: reason, isRequired: isRequired, topology: topology,
            domains: domains[reach] ?? [])
    }
}
