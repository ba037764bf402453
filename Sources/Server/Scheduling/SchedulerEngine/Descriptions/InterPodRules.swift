/// Selects pods by their namespace and labels, within a domain of a topology.
public struct PodAffinityTerm: Hashable, Sendable {
    /// Nodes with the same value of this label are in the same domain.
    public var topologyKey: String
    /// nil selects no pod.
    public var selector: LabelSelector?
    public var namespaces: Set<String>
    /// Also selects the pods of namespaces with matching labels; nil for no additional namespaces.
    public var namespaceSelector: LabelSelector?

    public init(
        topologyKey: String, selector: LabelSelector?, namespaces: Set<String>,
        namespaceSelector: LabelSelector? = nil
    ) {
        self.topologyKey = topologyKey
        self.selector = selector
        self.namespaces = namespaces
        self.namespaceSelector = namespaceSelector
    }
}

/// A preferred term and its weight, which is negative for anti-affinity.
public struct WeightedPodTerm: Hashable, Sendable {
    public var weight: Int32
    public var term: PodAffinityTerm

    public init(weight: Int32, _ term: PodAffinityTerm) {
        self.weight = weight
        self.term = term
    }
}

/// Limits how unevenly pods may be spread over the domains of a topology.
public struct SpreadConstraint: Hashable, Sendable {
    public var topologyKey: String
    public var skewMax: Int32
    /// Selects the pods of the same namespace that count; nil for none.
    public var selector: LabelSelector?
    /// If there are fewer eligible domains, the minimum number of pods in a domain counts as 0.
    public var domainsMin: Int32
    /// Only nodes that match the pod's node selector and affinity are eligible.
    public var honorsNodeAffinity: Bool
    /// Only nodes whose taints the pod tolerates are eligible.
    public var honorsNodeTaints: Bool
    /// Counts the pods of the same controller and services, instead of those that `selector` selects. Defaults of a
    /// profile do.
    public var countsPeers = false

    public init(
        topologyKey: String, skewMax: Int32, selector: LabelSelector?,
        domainsMin: Int32 = 1, honorsNodeAffinity: Bool = true,
        honorsNodeTaints: Bool = false
    ) {
        self.topologyKey = topologyKey
        self.skewMax = skewMax
        self.selector = selector
        self.domainsMin = domainsMin
        self.honorsNodeAffinity = honorsNodeAffinity
        self.honorsNodeTaints = honorsNodeTaints
    }
}

/// A pod's required and preferred rules for other pods in its domains.
public struct InterPodRules: Hashable, Sendable {
    /// For each term, the node's domain must contain a pod that matches all terms.
    public var affinity: [PodAffinityTerm]
    /// For each term, the node's domain must not contain a matching pod.
    public var antiAffinity: [PodAffinityTerm]
    /// Constraints that must hold (`whenUnsatisfiable: DoNotSchedule`).
    public var spread: [SpreadConstraint]
    /// Constraints that only affect scores (`ScheduleAnyway`).
    public var preferredSpread: [SpreadConstraint]
    /// Terms that only affect scores.
    public var preferred: [WeightedPodTerm]

    public init(
        affinity: [PodAffinityTerm] = [], antiAffinity: [PodAffinityTerm] = [],
        spread: [SpreadConstraint] = [], preferredSpread: [SpreadConstraint] = [],
        preferred: [WeightedPodTerm] = []
    ) {
        self.affinity = affinity
        self.antiAffinity = antiAffinity
        self.spread = spread
        self.preferredSpread = preferredSpread
        self.preferred = preferred
    }

    /// Whether they exclude no node.
    var excludeNothing: Bool { affinity.isEmpty && antiAffinity.isEmpty && spread.isEmpty }

    /// The labels of pods that its selectors read.
    var labelKeys: Set<String> {
        var keys: Set<String> = []
        func add(_ selector: LabelSelector?) {
            for requirement in selector?.requirements ?? [] { keys.insert(requirement.key) }
        }
        for term in affinity + antiAffinity + preferred.map(\.term) { add(term.selector) }
        for constraint in spread + preferredSpread { add(constraint.selector) }
        return keys
    }
}
