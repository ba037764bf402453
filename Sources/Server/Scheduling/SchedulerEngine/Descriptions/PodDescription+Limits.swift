/// A scheduling step compares a pod's rules with every node or pod. It fills caches that other pods share, so it cannot stop
/// halfway. Its work is therefore limited before the engine gets the pod.
extension PodDescription {
    /// The limit for each sort of rule.
    public static let rulesMax: Int = 1000
    /// The limit for the keys and values of selectors, which may name every node of a cluster.
    public static let selectorSizeMax: Int = 20_000
    public static let hostPortsMax: Int = 20_000

    /// Makes a pod that exceeds a limit unschedulable. If it has a node already, it keeps what it occupies there, and is
    /// never moved.
    public mutating func enforceLimits() {
        let ofPeers: String? = interPodRules.exceededLimit
        guard let limit = ofPeers ?? exceededLimit else { return }
        demand = NodeDemand(obstacle: "the pod exceeds the scheduler's limit of \(limit), so recreate it with fewer")
        if ofPeers != nil { interPodRules = InterPodRules() }
        mobility.anchor = mobility.anchor ?? .pinned
        containerDevices = nil
        guard nodeName == nil else { return }
        requests = PodRequests(exact: ResourceAmounts())
        hostPorts = []
        volumes = PodVolumes()
        deviceClaims = nil
    }

    private var exceededLimit: String? {
        let ofContainers: Int = containerDevices?.containers.reduce(0) { $0 + $1.requests.count } ?? 0
        if max(ofContainers, requests.exact.extended.count) > Self.rulesMax {
            return "\(Self.rulesMax) resource requests"
        }
        if hostPorts.count > Self.hostPortsMax { return "\(Self.hostPortsMax) host ports" }
        if demand.tolerations.count > Self.rulesMax { return "\(Self.rulesMax) tolerations" }
        if volumes.claims.count + volumes.disks.count > Self.rulesMax { return "\(Self.rulesMax) persistent volumes" }
        if deviceClaims?.claims.count ?? 0 > Self.rulesMax { return "\(Self.rulesMax) resource claims" }
        var size: Int = demand.nodeSelector.sorted.count * 2
        for term in demand.required ?? [] { size += term.size }
        for preferred in demand.preferred { size += preferred.term.size }
        return size > Self.selectorSizeMax ? "\(Self.selectorSizeMax) keys and values in node selectors" : nil
    }
}

extension InterPodRules {
    fileprivate var exceededLimit: String? {
        let count: Int = affinity.count + antiAffinity.count + preferred.count + spread.count + preferredSpread.count
        guard count > 0 else { return nil }
        if count > PodDescription.rulesMax {
            return "\(PodDescription.rulesMax) pod affinity terms and spread constraints"
        }
        var size: Int = 0
        for term in affinity + antiAffinity + preferred.map(\.term) {
            size += term.selector?.requirements.size ?? 0
            size += term.namespaceSelector?.requirements.size ?? 0
        }
        for constraint in spread + preferredSpread { size += constraint.selector?.requirements.size ?? 0 }
        return size > PodDescription.selectorSizeMax
            ? "\(PodDescription.selectorSizeMax) keys and values in pod selectors" : nil
    }
}

extension NodeSelectorTerm {
    fileprivate var size: Int { max(1, expressions.size + fields.count * 2) }
}

extension [LabelRequirement] {
    fileprivate var size: Int { reduce(0) { $0 + 1 + $1.values.count } }
}
