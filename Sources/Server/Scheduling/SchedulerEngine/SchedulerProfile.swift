/// How pods with one scheduler name are scheduled: a profile of Kubernetes' scheduler.
public struct SchedulerProfile: Hashable, Sendable {
    /// The scheduler name that pods have if they name none.
    public static let defaultName = "default-scheduler"

    public var weights = ScoreWeights()
    /// Requirements for the nodes of all its pods, and the filters that it does not use.
    public var demand = ProfileDemand()
    /// For pods without spread constraints. nil: they are spread over hosts and zones, which affects scores only.
    public var defaultSpread: DefaultSpread?
    /// Time in which drivers must have prepared the devices of a claim.
    public var devicePreparationMax = Duration.seconds(600)
    /// Whether less important pods are deleted for a pod that fits nowhere.
    public var preempts: Bool = true
    /// Whether the idle claims of a pod that fits nowhere lose their devices, so that they can get others.
    public var deallocatesClaims: Bool = true

    public struct DefaultSpread: Hashable, Sendable {
        public var required: [SpreadConstraint]
        /// These affect scores only.
        public var preferred: [SpreadConstraint]

        public init(required: [SpreadConstraint] = [], preferred: [SpreadConstraint] = []) {
            (self.required, self.preferred) = (required, preferred)
        }
    }

    public init() {}

    /// The rules of a pod that the profile applies.
    func rules(of pod: PodClassKey) -> InterPodRules {
        var rules = pod.interPodRules
        if let defaultSpread, rules.spread.isEmpty, rules.preferredSpread.isEmpty {
            (rules.spread, rules.preferredSpread) = (defaultSpread.required, defaultSpread.preferred)
        }
        if demand.unusedFilters.contains(.podTopologySpread) { rules.spread = [] }
        if demand.unusedFilters.contains(.interPodAffinity) { (rules.affinity, rules.antiAffinity) = ([], []) }
        return rules
    }

    /// Whether a pod is spread over hosts and zones.
    func isSpreadByDefault(_ pod: PodClassKey) -> Bool {
        defaultSpread == nil && pod.interPodRules.spread.isEmpty && pod.interPodRules.preferredSpread.isEmpty
    }
}

/// What a profile changes in the demands of all its pods.
public struct ProfileDemand: Hashable, Sendable {
    public var unusedFilters: FilterSet = []
    /// One of the terms must match, in addition to the pod's own terms; nil for none.
    public var required: [NodeSelectorTerm]?
    public var preferred: [PreferredTerm] = []

    public init() {}
}

/// A set of filters.
public struct FilterSet: Hashable, Sendable, ExpressibleByArrayLiteral {
    /// A bit for each filter, as each decision reads several.
    private var bits: UInt16 = 0

    public init(arrayLiteral filters: FilterPlugin...) { for filter in filters { insert(filter) } }

    func contains(_ filter: FilterPlugin) -> Bool { bits & 1 << filter.rawValue != 0 }
    public mutating func insert(_ filter: FilterPlugin) { bits |= 1 << filter.rawValue }
    public mutating func remove(_ filter: FilterPlugin) { bits &= ~(1 << filter.rawValue) }
}
