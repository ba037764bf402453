/// The pods that are leaving, by UID, each with the labels of the pod that serves in its place; nil if none does.
public typealias Departures = [String: Labels?]

/// Finds what has no ready pod without a certain one: its workload, Services and disruption budgets.
///
/// A Service's endpoints come from its EndpointSlices. They lag behind the pods, so its selector must agree that one is left.
struct Outages {
    private struct Key: Hashable {
        var namespace: String
        var labels: Labels
    }

    private typealias Group = (title: String, selector: LabelSelector)

    private var known: [Key: [Group]] = [:]
    private var podsByAddress: [String: [PodEntry]]?
    private var hasServiceWithoutSelector: Bool?

    /// Returns titles such as `Service shop/db-primary`.
    ///
    /// - Parameter replacement: The labels of one that is ready before the pod leaves; nil if there is none.
    mutating func caused(
        byRemoving pod: PodDescription, replacement: Labels?, after departures: Departures = [:],
        in engine: borrowing SchedulerEngine
    ) -> [String] {
        guard let entry = engine.pods[pod.name], !pod.isBeingDeleted else { return [] }
        let observed: [String] = services(endingWith: entry, replacement: replacement, departures, engine)
        guard engine.isServing(entry) else { return observed }
        let siblings: [PodEntry] = pod.owner.flatMap { engine.table.podsByOwner[$0] } ?? []
        var titles: [String] = []
        if replacement == nil, pod.isLongRunning,
            !Self.isServed(LabelSelector([]), by: siblings, except: entry, departures, engine)
        {
            titles.append(pod.workloadTitle)
        }
        for (title, selector) in groups(of: pod, in: engine) where replacement.map(selector.accepts) != true {
            // A sibling usually spares the search through all pods.
            if Self.isServed(selector, by: siblings, except: entry, departures, engine) { continue }
            if !Self.isServed(selector, by: engine.pods.values, except: entry, departures, engine) {
                titles.append(title)
            }
        }
        return titles + observed.filter { !titles.contains($0) }
    }

    /// Says why the pod may be the last endpoint of a Service that ``caused(byRemoving:replacement:after:in:)`` misses.
    mutating func doubt(about pod: PodDescription, in engine: borrowing SchedulerEngine) -> KeptNode.Cause? {
        guard engine.endpoints == nil else { return nil }
        let services: [String: [String: Labels]] = engine.interPod.services
        if hasServiceWithoutSelector == nil {
            hasServiceWithoutSelector = services.contains { namespace, selectors in
                selectors.contains { $0.value.isEmpty && PodName(namespace, $0.key) != ServiceEndpoints.apiService }
            }
        }
        let isSelected: Bool = !engine.interPod.serviceSelectors.matching(pod.labels, in: pod.name.namespace).isEmpty
        guard isSelected || hasServiceWithoutSelector == true else { return nil }
        let text: String =
            "may be a Service's last endpoint, which is not checked; grant list and watch for endpointslices"
        return KeptNode.Cause(.lastEndpoint, pod: pod.name, text)
    }

    /// The Services whose slices list no other endpoint that stays. Only a selector shows that a replacement will follow.
    private mutating func services(
        endingWith leaving: PodEntry, replacement: Labels?, _ departures: Departures,
        _ engine: borrowing SchedulerEngine
    ) -> [String] {
        guard let endpoints = engine.endpoints else { return [] }
        var titles: [String] = []
        services: for service in endpoints.services(of: leaving.description) {
            let selector: Labels = engine.interPod.services[service.namespace]?[service.name] ?? [:]
            func selects(_ labels: Labels?) -> Bool {
                !selector.isEmpty && labels.map(LabelSelector(matching: selector).accepts) == true
            }
            if selects(replacement) { continue }
            if !selector.isEmpty, !engine.isServing(leaving) { continue }
            for target in endpoints.targets(of: service) {
                guard let pods = pods(at: target, engine) else { continue services }
                if pods.contains(where: { $0 === leaving }) { continue }
                for pod in pods where engine.isServing(pod) {
                    if departures[pod.description.uid].map(selects) ?? true { continue services }
                }
            }
            titles.append("Service \(service)")
        }
        return titles.sorted()
    }

    /// Returns nil for an address outside of the cluster's pods.
    private mutating func pods(at target: ServiceEndpoints.Target, _ engine: borrowing SchedulerEngine) -> [PodEntry]? {
        switch target {
        case .pod(let name): return engine.pods[name].map { [$0] } ?? []
        case .address(let address):
            if let podsByAddress { return podsByAddress[address] }
            var index: [String: [PodEntry]] = [:]
            for pod in engine.pods.values {
                for own in pod.description.mobility.addresses { index[own, default: []].append(pod) }
            }
            podsByAddress = index
            return index[address]
        }
    }

    private static func isServed(
        _ selector: LabelSelector, by pods: some Sequence<PodEntry>, except leaving: PodEntry, _ departures: Departures,
        _ engine: borrowing SchedulerEngine
    ) -> Bool {
        let namespace: String = leaving.description.name.namespace
        for pod in pods where pod !== leaving && pod.description.name.namespace == namespace {
            let labels: Labels? = departures[pod.description.uid] ?? .some(pod.description.labels)
            if let labels, selector.accepts(labels), engine.isServing(pod) { return true }
        }
        return false
    }

    private mutating func groups(of pod: PodDescription, in engine: borrowing SchedulerEngine) -> [Group] {
        let namespace: String = pod.name.namespace
        let key: Key = Key(namespace: namespace, labels: pod.labels)
        if let groups = known[key] { return groups }
        var groups: [Group] = []
        for (name, selector) in engine.interPod.serviceSelectors.matching(pod.labels, in: namespace) {
            groups.append(("Service \(name)", selector))
        }
        for (name, selector) in engine.interPod.budgetSelectors.matching(pod.labels, in: namespace) {
            groups.append(("PodDisruptionBudget \(name)", selector))
        }
        groups.sort { $1.title < $0.title }
        known[key] = groups
        return groups
    }
}

extension SchedulerEngine {
    /// See ``Outages``.
    public func outages(byRemoving pod: PodDescription, replacement: Labels?, after departures: Departures) -> [String]
    {
        var outages: Outages = Outages()
        return outages.caused(byRemoving: pod, replacement: replacement, after: departures, in: self)
    }

    /// Whether a budget that allows no disruption keeps a pod in spite of a surge. The extra pod satisfies it only if it
    /// selects that pod, and the surge causes no outage.
    public func isKeptByBudget(_ pod: PodDescription, replacement: Labels) -> Bool {
        let exhausted: [DisruptionBudget] = budgets.values.filter { $0.disruptionsAllowed <= 0 && $0.selects(pod) }
        guard exhausted.allSatisfy({ $0.selects(replacement) }) else { return true }
        return !exhausted.isEmpty && !outages(byRemoving: pod, replacement: replacement, after: [:]).isEmpty
    }

    /// The first outage that a move would cause without the user's consent, after the moves that have begun.
    public func unacceptedOutage(by move: PodMove, replacement: Labels?, _ conditions: MoveConditions) -> String? {
        guard let pod = activePod(of: move)?.description else { return nil }
        return unacceptedOutage(byRemoving: pod, replacement: replacement, after: departures(conditions), conditions)
    }

    func unacceptedOutage(
        byRemoving pod: PodDescription, replacement: Labels?, after departures: Departures, _ conditions: MoveConditions
    ) -> String? {
        conditions.options.unaccepted(
            of: outages(byRemoving: pod, replacement: replacement, after: departures),
            isSingle: pod.owner.flatMap { table.podsByOwner[$0] }?.count { !$0.description.isBeingDeleted } == 1)
    }

    /// The pods whose moves have begun, although they may still look ready.
    public func departures(_ conditions: MoveConditions) -> Departures {
        var departures: Departures = conditions.departures
        for place in reservations.places.values where departures[place.move.uid] == nil {
            guard let pod = activePod(of: place.move)?.description else { continue }
            let labels: Labels? = place.move.surges ? pod.replacementLabels(conditions.owners[place.owner]) : nil
            departures.updateValue(labels, forKey: pod.uid)
        }
        return departures
    }
}
