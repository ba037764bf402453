/// A workload, a Service or a disruption budget that a pod serves.
public struct Dependent: Equatable, Sendable {
    /// `Service shop/db-primary`
    public var title: String
    /// Other pods that serve it, and are ready on a healthy node. Not all are listed, except for a workload.
    public var others: [PodName]
    /// Accepts the labels of the new pods that will serve it; nil if that is not known of any.
    var selector: LabelSelector?

    /// - Parameter replacement: The labels of a pod that is ready before the old one leaves; nil if there is none.
    public func isServed(by replacement: Labels?) -> Bool { replacement.flatMap { selector?.accepts($0) } ?? false }
}

/// Finds what depends on a pod.
///
/// A Service's endpoints come from its EndpointSlices. They lag behind the pods, so a Service is a ``Dependent`` a second
/// time by its selector.
struct Outages {
    private struct Key: Hashable {
        var namespace: String
        var labels: Labels
    }

    typealias Group = (title: String, selector: LabelSelector)

    /// Largest number of staying pods that a search beyond the pod's workload returns.
    private static let foreignPodsMax: Int = 8

    /// The nodes that pods are leaving. Their pods are listed, but end no search.
    private let sources: Set<String>
    private var known: [Key: [Group]] = [:]
    private var podsByAddress: [String: [PodEntry]]?
    private var hasServiceWithoutSelector: Bool?

    init(sources: Set<String> = []) { self.sources = sources }

    /// - Parameters:
    ///   - owners: UIDs of the controllers of its workload.
    ///   - othersMax: How many other pods suffice for each result.
    mutating func dependents(
        of pod: PodDescription, owners: [String], othersMax: Int, in engine: borrowing SchedulerEngine
    ) -> [Dependent] {
        guard let entry = engine.pods[pod.name], !pod.isBeingDeleted else { return [] }
        let observed: [Dependent] = services(listing: entry, othersMax: othersMax, engine)
        guard engine.isServing(entry) else { return observed }
        var families: [[PodEntry]] = []
        for owner in owners { families.append(engine.table.podsByOwner[owner] ?? []) }
        var dependents: [Dependent] = []
        if pod.isLongRunning {
            let all = LabelSelector([])
            let others: [PodEntry] = serving(families.joined(), all, beside: entry, countMax: othersMax, engine)
            dependents.append(
                Dependent(title: pod.workloadTitle, others: others.map(\.description.name), selector: all))
        }
        for (title, selector) in groups(of: pod, in: engine) {
            var others: [PodEntry] = serving(families.joined(), selector, beside: entry, countMax: othersMax, engine)
            // A sibling usually spares the search through all pods.
            if others.allSatisfy({ $0.description.mobility.isDetached || sources.contains($0.nodeName ?? "") }) {
                let countMax: Int = min(othersMax, Self.foreignPodsMax)
                others = serving(engine.pods.values, selector, beside: entry, countMax: countMax, engine)
            }
            dependents.append(Dependent(title: title, others: others.map(\.description.name), selector: selector))
        }
        return dependents + observed
    }

    /// The title of something that has no ready pod without this one; nil if there is nothing.
    ///
    /// - Parameter replacement: The labels of one that is ready before the pod leaves; nil if there is none.
    mutating func first(
        byRemoving pod: PodDescription, replacement: Labels?, in engine: borrowing SchedulerEngine
    ) -> String? {
        dependents(of: pod, owners: pod.owner.map { [$0] } ?? [], othersMax: 1, in: engine)
            .first { $0.others.isEmpty && !$0.isServed(by: replacement) }?.title
    }

    /// Says why the pod may be the last endpoint of a Service that is not among its dependents.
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

    /// The Services whose slices list the pod, except those with an endpoint outside of the cluster's pods.
    private mutating func services(
        listing entry: PodEntry, othersMax: Int, _ engine: borrowing SchedulerEngine
    ) -> [Dependent] {
        guard let endpoints = engine.endpoints else { return [] }
        var dependents: [Dependent] = []
        services: for service in endpoints.services(of: entry.description) {
            var others: [PodName] = []
            for target in endpoints.targets(of: service) {
                guard let pods = pods(at: target, engine) else { continue services }
                if pods.contains(where: { $0 === entry }) { continue }
                for pod in pods where engine.isServing(pod) { others.append(pod.description.name) }
                if others.count >= othersMax { break }
            }
            let labels: Labels = engine.interPod.services[service.namespace]?[service.name] ?? [:]
            let selector: LabelSelector? = labels.isEmpty ? nil : LabelSelector(matching: labels)
            dependents.append(Dependent(title: "Service \(service)", others: others, selector: selector))
        }
        return dependents.sorted { $0.title < $1.title }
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

    /// The Services and budgets that select a pod.
    mutating func groups(of pod: PodDescription, in engine: borrowing SchedulerEngine) -> [Group] {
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

    /// Those of `pods` that serve beside a pod, in its namespace.
    private func serving(
        _ pods: some Sequence<PodEntry>, _ selector: LabelSelector, beside pod: PodEntry, countMax: Int,
        _ engine: borrowing SchedulerEngine
    ) -> [PodEntry] {
        let namespace: String = pod.description.name.namespace
        var found: [PodEntry] = []
        var staying: Int = 0
        for other in pods where other !== pod && other.description.name.namespace == namespace {
            guard selector.accepts(other.description.labels), engine.isServing(other) else { continue }
            found.append(other)
            if !sources.contains(other.nodeName ?? "") { staying += 1 }
            if staying == countMax { break }
        }
        return found
    }
}
