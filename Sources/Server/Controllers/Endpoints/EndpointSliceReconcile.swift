import APIClient
import Kubernetes
import Wire

/// A service, the pods that it selects, and its slices.
struct ObservedService: Sendable {
    var service: CoreV1.Service
    /// Pods that the service selects.
    var pods: [CoreV1.Pod]
    /// Zones of the pods' nodes, by node name; empty for a node without one. Missing nodes have no entry.
    var zones: [String: String] = [:]
    /// Slices that this controller created for the service.
    var slices: [DiscoveryV1.EndpointSlice] = []
    /// Nil if the service does not ask for them.
    var zoneShares: ZoneShares?
    /// The last ``SliceDecision/zoneHints``.
    var zoneHints: [String: ZoneHintsState] = [:]

    static let manager = "endpointslice-controller.k8s.io"
}

/// How the slices of a service change.
struct SliceDecision: Sendable {
    var writes: [Write] = []
    /// For each address family, whether the endpoints have hints by the zones' CPUs. Empty if the service does not ask
    /// for them.
    var zoneHints: [String: ZoneHintsState] = [:]
}

extension ObservedService {
    /// Returns the writes that make the slices match the pods, with as few changes as possible.
    func reconcileSlices(endpointsMax: Int = ControllerSettings().sliceEndpointsMax) -> SliceDecision {
        var decision = SliceDecision()
        guard service.selectsPods else { return decision }
        let set = SliceSet(
            owner: service.tree, labels: service.endpointLabels, manager: Self.manager, there: slices,
            endpointsMax: endpointsMax)
        let families = service.addressFamilies
        let changeTimes = self.changeTimes
        for family in families {
            var plan = set.plan(groups(family), family)
            decision.zoneHints[family] = setHints(&plan.drafts)
            // The garbage collector deletes the slices of a service that is being deleted. New ones would outlive it.
            decision.writes += plan.writes(creates: !service.metadata.isBeingDeleted) {
                timed($0, plan.isNew, changeTimes)
            }
            decision.writes += note(of: decision.zoneHints[family], family).map { [.announce($0)] } ?? []
        }
        decision.writes += slices.filter { !families.contains($0.addressType) }.map {
            .delete($0.tree, DeleteOptions())
        }
        return decision
    }

    /// The endpoints of an address family, grouped by port.
    private func groups(_ family: String) -> [EndpointGroup] {
        var groups: [EndpointGroup] = []
        let pods = pods.compactMap(PodEndpoint.init).map { (name: $0.pod.metadata.name, pod: $0) }
            .sorted { $0.name < $1.name }.map(\.pod)
        var indexes: [[DiscoveryV1.EndpointPort]: Int] = [:]
        for pod in pods where Budget.spend() {
            guard let endpoint = endpoint(pod, family) else { continue }
            let ports = ports(pod)
            if let index = groups.last?.ports == ports ? groups.count - 1 : indexes[ports] {
                groups[index].endpoints.append(endpoint)
            } else {
                indexes[ports] = groups.count
                groups.append(EndpointGroup(family: family, ports: ports, endpoints: [endpoint]))
            }
        }
        return groups
    }

    /// The service's ports, except those whose named port the pod lacks.
    private func ports(_ pod: PodEndpoint) -> [DiscoveryV1.EndpointPort] {
        pod.numbers(of: service.spec.ports).map { port, number in
            DiscoveryV1.EndpointPort {
                $0.name = port.name
                $0.protocol = port.protocol
                $0.port = number
                $0.appProtocol = port.appProtocol
            }
        }
    }

    /// Nil if the pod has no address of the family, or if its node is missing and the service has not asked for pods that
    /// are not ready.
    private func endpoint(_ pod: PodEndpoint, _ family: String) -> DiscoveryV1.Endpoint? {
        guard let address = pod.address(family) else { return nil }
        let node = pod.pod.spec.nodeName
        let zone = zones[node]
        let publishesAll = service.spec.publishNotReadyAddresses
        guard zone != nil || publishesAll else { return nil }
        return DiscoveryV1.Endpoint {
            $0.addresses = [address]
            $0.conditions.ready = publishesAll || (pod.isServing && !pod.isTerminating)
            $0.conditions.serving = pod.isServing
            $0.conditions.terminating = pod.isTerminating
            $0.hostname = pod.hostname(in: service)
            $0.targetRef = pod.reference
            $0.nodeName = node.isEmpty ? nil : node
            $0.zone = zone.flatMap { $0.isEmpty ? nil : $0 }
        }
    }

    // MARK: Hints

    /// Says for whom the endpoints are. Returns nil if the service does not ask for hints by the zones' CPUs.
    private func setHints(_ drafts: inout [SliceDraft]) -> ZoneHintsState? {
        if let zoneShares { return ZoneAssignment.assign(&drafts, zoneShares) }
        let distribution = service.spec.trafficDistribution
        for draft in drafts.indices {
            // Each access to the field copies the whole list.
            var endpoints = drafts[draft].after.endpoints
            for index in endpoints.indices { endpoints[index].setHints(for: distribution) }
            drafts[draft].after.endpoints = endpoints
        }
        return nil
    }

    /// An event when hints by the zones' CPUs begin or end, or another reason prevents them.
    private func note(of state: ZoneHintsState?, _ family: String) -> EventNote? {
        let before = zoneHints[family]
        guard state != before else { return nil }
        let text: String
        switch (state, before) {
        case (.assigned, _): text = "Topology Aware Hints has been enabled"
        case (.impossible(let reason), _): text = reason
        case (nil, .assigned): text = "Topology Aware Hints has been disabled"
        case (nil, _): return nil
        }
        return EventNote(
            state == .assigned ? .normal : .warning, about: CoreV1.ObjectReference(to: service.tree),
            state == .assigned ? "TopologyAwareHintsEnabled" : "TopologyAwareHintsDisabled",
            "\(text), addressType: \(family)")
    }

    // MARK: Times

    /// When each pod became ready or unready, by its uid.
    private var changeTimes: [String: Timestamp] {
        let times = pods.compactMap { pod in
            pod.condition("Ready")?.lastTransitionTime.map { (pod.metadata.uid, $0) }
        }
        return Dictionary(times) { first, _ in first }
    }

    /// Returns the slice with its trigger time, from which clients measure the propagation delay: the earliest time of its
    /// changed endpoints, or the creation of the service for its first slices.
    private func timed(
        _ draft: SliceDraft, _ isFirst: Bool, _ changeTimes: [String: Timestamp]
    ) -> DiscoveryV1.EndpointSlice {
        let known = Set((draft.before?.endpoints ?? []).map(\.withoutHints))
        let changed = draft.after.endpoints.filter { !known.contains($0.withoutHints) }
        let time =
            isFirst
            ? service.metadata.creationTimestamp
            : changed.compactMap { $0.targetRef.flatMap { changeTimes[$0.uid] } }.min()
        var slice = draft.after
        slice.metadata.annotations[SliceSet.changeTime] = time?.rfc3339
        return slice
    }
}

extension DiscoveryV1.Endpoint {
    fileprivate var withoutHints: Self {
        var endpoint = self
        endpoint.hints = nil
        return endpoint
    }
}
