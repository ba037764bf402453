/// The pods on nodes that carry a term of affinity.
final class TermCarriers {
    let term: PodAffinityTerm
    /// For scores: the weight of the term, negative for anti-affinity; 0 for required affinity.
    private let weight: Int32
    /// Number of pods with the term on each node that has some.
    private(set) var byNode: [Int: Int32] = [:]
    private var sums: (topology: Topology, version: UInt64, pods: [Int32])?

    fileprivate init(_ term: PodAffinityTerm, weight: Int32) { (self.term, self.weight) = (term, weight) }

    /// What a pod with the term adds to the score of a pod that it selects.
    func weight(_ weights: ScoreWeights) -> Int32 { weight == 0 ? weights.requiredAffinity : weight }

    fileprivate func count(_ node: Int, _ difference: Int32) {
        let count = byNode[node, default: 0] + difference
        byNode[node] = count == 0 ? nil : count
        guard let known = sums, known.version == known.topology.version,
            node < known.topology.domainOfNode.count
        else { return sums = nil }
        sums?.pods[known.topology.domain(of: node)] += difference
    }

    /// Returns their number in each domain. Keeps it up to date from then on.
    func inDomains(of topology: Topology) -> [Int32] {
        if let sums, sums.topology === topology, sums.version == topology.version { return sums.pods }
        var pods = [Int32](repeating: 0, count: topology.domainCount)
        for (node, count) in byNode { pods[topology.domain(of: node)] += count }
        sums = (topology, topology.version, pods)
        return pods
    }
}

extension TermCarriers: CountedPods {
    func count(on node: Int) -> Int32 { byNode[node] ?? 0 }
    func forEachNode(_ body: (Int) -> Void) { for node in byNode.keys { body(node) } }
    var nodeCount: Int { byNode.count }
}

/// Terms of pods on nodes, found by the labels that they select.
struct TermIndex {
    private struct Key: Hashable {
        var term: PodAffinityTerm
        var weight: Int32
    }

    private var byKey: [Key: TermCarriers] = [:]
    /// Terms by a label that all pods have which they select.
    private var byLabel: [Label: [TermCarriers]] = [:]
    private var others: [TermCarriers] = []

    var isEmpty: Bool { byKey.isEmpty }

    /// - Returns: Whether the term is new.
    mutating func add(_ term: PodAffinityTerm, weight: Int32 = 0, on node: Int) -> Bool {
        let key = Key(term: term, weight: weight)
        if let carriers = byKey[key] {
            carriers.count(node, 1)
            return false
        }
        let carriers = TermCarriers(term, weight: weight)
        carriers.count(node, 1)
        byKey[key] = carriers
        if let label = term.selector?.requiredLabel {
            byLabel[label, default: []].append(carriers)
        } else {
            others.append(carriers)
        }
        return true
    }

    /// - Returns: Whether no pod carries the term any more.
    mutating func remove(_ term: PodAffinityTerm, weight: Int32 = 0, from node: Int) -> Bool {
        let key = Key(term: term, weight: weight)
        guard let carriers = byKey[key], carriers.byNode[node] != nil else { return false }
        carriers.count(node, -1)
        guard carriers.byNode.isEmpty else { return false }
        byKey[key] = nil
        if let label = term.selector?.requiredLabel {
            if let index = byLabel[label]?.firstIndex(where: { $0 === carriers }) { byLabel[label]?.remove(at: index) }
            if byLabel[label]?.isEmpty == true { byLabel[label] = nil }
        } else if let index = others.firstIndex(where: { $0 === carriers }) {
            others.remove(at: index)
        }
        return true
    }

    func terms(where selects: (PodAffinityTerm) -> Bool, labels: Labels) -> [TermCarriers] {
        if byKey.isEmpty { return [] }
        var found = others.filter { selects($0.term) }
        for label in labels.sorted {
            for carriers in byLabel[label] ?? [] where selects(carriers.term) { found.append(carriers) }
        }
        return found
    }
}

/// The data for rules between pods, except ``PodCounters``: the topologies, the labels of namespaces, the selectors
/// of services and budgets, and the terms of the pods on nodes.
struct InterPodIndex {
    var topologies = Topologies()
    private var labelsOfNamespace: [String: Labels] = [:]
    private(set) var services: [String: [String: Labels]] = [:]
    private(set) var serviceSelectors: SelectorIndex = SelectorIndex()
    private(set) var budgetSelectors: SelectorIndex = SelectorIndex()
    /// Required anti-affinity terms.
    private var antiAffinity = TermIndex()
    /// Terms that attract or repel pods in scores.
    private var scored = TermIndex()
    /// Increases when a term is added or removed, or a namespace or a selector changes.
    private(set) var version: UInt64 = 0

    // MARK: Changes

    /// - Parameter labels: nil if the namespace was deleted.
    /// - Returns: Whether the change affects scheduling.
    mutating func update(namespace: String, _ labels: Labels?) -> Bool {
        guard labelsOfNamespace[namespace] != labels else { return false }
        labelsOfNamespace[namespace] = labels
        version += 1
        return true
    }

    /// - Parameter selector: nil if the service was deleted or selects no pods.
    mutating func update(service name: String, in namespace: String, _ selector: Labels?) {
        guard services[namespace]?[name] != selector else { return }
        serviceSelectors[PodName(namespace, name)] = selector.flatMap { $0.isEmpty ? nil : LabelSelector(matching: $0) }
        services[namespace, default: [:]][name] = selector
        if services[namespace]?.isEmpty == true { services[namespace] = nil }
        version += 1
    }

    /// - Parameter selector: nil if the budget was deleted or selects no pods.
    mutating func update(budget: PodName, _ selector: LabelSelector?) {
        guard budgetSelectors[budget] != selector else { return }
        budgetSelectors[budget] = selector
        version += 1
    }

    mutating func add(_ pod: PodDescription, on node: Int) {
        let rules = pod.interPodRules
        for term in rules.antiAffinity where antiAffinity.add(term, on: node) { version += 1 }
        for term in rules.affinity where scored.add(term, on: node) { version += 1 }
        for preferred in rules.preferred where scored.add(preferred.term, weight: preferred.weight, on: node) {
            version += 1
        }
    }

    mutating func remove(_ pod: PodDescription, from node: Int) {
        let rules = pod.interPodRules
        for term in rules.antiAffinity where antiAffinity.remove(term, from: node) { version += 1 }
        for term in rules.affinity where scored.remove(term, from: node) { version += 1 }
        for preferred in rules.preferred where scored.remove(preferred.term, weight: preferred.weight, from: node) {
            version += 1
        }
    }

    // MARK: Queries

    /// The anti-affinity terms of pods on nodes that match a class.
    func terms(against podClass: PodClass) -> [TermCarriers] {
        if antiAffinity.isEmpty || podClass.key.demand.profile.unusedFilters.contains(.interPodAffinity) { return [] }
        if let known = podClass.termsAgainst, known.version == version { return known.terms }
        let terms = matching(podClass, antiAffinity)
        podClass.termsAgainst = (version, terms)
        return terms
    }

    /// The terms of pods on nodes that change the scores for a class.
    func termsScoring(_ podClass: PodClass) -> [TermCarriers] {
        if scored.isEmpty { return [] }
        if let known = podClass.termsScoring, known.version == version { return known.terms }
        let terms = matching(podClass, scored)
        podClass.termsScoring = (version, terms)
        return terms
    }

    private func matching(_ podClass: PodClass, _ index: TermIndex) -> [TermCarriers] {
        let key = podClass.key
        return index.terms(where: { selects($0, key.namespace, key.labels) }, labels: key.labels)
    }

    /// The pods over which default spreading distributes a class; nil for none.
    func group(of podClass: PodClass) -> PodCounter.Key? {
        let key = podClass.key
        if key.isReplica, let owner = key.owner { return .owner(owner, namespace: key.namespace) }
        guard services[key.namespace] != nil else { return nil }
        if let known = podClass.group, known.version == version { return known.key }
        let selectors = serviceSelectors.matching(key.labels, in: key.namespace)
            .compactMap { services[key.namespace]?[$0.name.name] }
        let merged = Labels(selectors.flatMap { $0.sorted.map { ($0.key, $0.value) } })
        let group: PodCounter.Key? =
            merged.isEmpty ? nil : .spread(LabelSelector(matching: merged), namespace: key.namespace)
        podClass.group = (version, group)
        return group
    }

    /// The groups of long-running pods that a class is in: those of its controller, its budgets and its Services.
    func workloads(of podClass: PodClass) -> [PodCounter.Key] {
        guard podClass.key.isLongRunning else { return [] }
        if let known = podClass.workloads, known.version == version { return known.keys }
        let namespace: String = podClass.key.namespace
        let labels: Labels = podClass.key.labels
        var keys: [PodCounter.Key] = podClass.key.owner.map { [.owner($0, namespace: namespace)] } ?? []
        for index in [budgetSelectors, serviceSelectors] {
            for (_, selector) in index.matching(labels, in: namespace).prefix(Workload.selectorsMax) {
                let key: PodCounter.Key = .spread(selector, namespace: namespace)
                if !keys.contains(key) { keys.append(key) }
            }
        }
        podClass.workloads = (version, keys)
        return keys
    }

    /// Resolves a term's namespace selector with the current labels of namespaces.
    func selection(of term: PodAffinityTerm) -> PodSelection {
        guard let wanted = term.namespaceSelector else {
            return PodSelection(namespaces: term.namespaces, selector: term.selector)
        }
        if wanted.requirements.isEmpty {
            return PodSelection(namespaces: nil, selector: term.selector)
        }
        let matching = labelsOfNamespace.filter { wanted.accepts($0.value) }.keys
        return PodSelection(namespaces: term.namespaces.union(matching), selector: term.selector)
    }

    /// Whether adding a pod to a node, or removing it, can affect where a class may run.
    func concerns(_ pod: PodDescription, _ podClass: PodClass) -> Bool {
        let (key, name) = (podClass.key, pod.name)
        let rules = podClass.rules
        return rules.affinity.contains { selects($0, name.namespace, pod.labels) }
            || rules.antiAffinity.contains { selects($0, name.namespace, pod.labels) }
            || name.namespace == key.namespace
                && (rules.spread.contains { $0.countsPeers || $0.selector?.accepts(pod.labels) ?? false }
                    || key.volumes.exclusiveClaims.contains(where: pod.volumes.claims.contains))
            || pod.interPodRules.antiAffinity.contains { selects($0, key.namespace, key.labels) }
    }

    /// Whether the anti-affinity of a pod excludes a class from its node, which has these labels.
    func excludes(_ pod: PodDescription, _ podClass: PodClass, from node: Labels) -> Bool {
        pod.interPodRules.antiAffinity.contains {
            node[$0.topologyKey] != nil && selects($0, podClass.key.namespace, podClass.key.labels)
        }
    }

    func selects(_ term: PodAffinityTerm, _ namespace: String, _ labels: Labels) -> Bool {
        guard term.selector?.accepts(labels) ?? false else { return false }
        return term.namespaces.contains(namespace)
            || term.namespaceSelector?.accepts(labelsOfNamespace[namespace] ?? [:]) ?? false
    }
}

/// Selects pods by namespace and labels.
struct PodSelection: Hashable {
    /// nil for all namespaces.
    var namespaces: Set<String>?
    /// nil for no pod.
    var selector: LabelSelector?

    func accepts(namespace: String, _ labels: Labels) -> Bool {
        (namespaces?.contains(namespace) ?? true) && selector?.accepts(labels) ?? false
    }
}
