import APIClient
import Kubernetes
import Wire

/// A service, the pods that it selects, and its slices.
struct ObservedService: Sendable {
    var service: CoreV1.Service
    /// Pods that the service selects.
    var pods: [PodDigest]
    /// Zones of the pods' nodes, by node name; empty for a node without one. Missing nodes have no entry.
    var zones: [String: String] = [:]
    /// Slices that this controller created for the service.
    var slices: [SliceDigest] = []
    /// Nil if the service does not ask for them.
    var zoneShares: ZoneShares?
    /// The last ``SliceDecision/zoneHints``.
    var zoneHints: [String: ZoneHintsState] = [:]

    static let manager = "endpointslice-controller.k8s.io"

    /// Differs for each version of the service and of its pods.
    var fingerprint: Int {
        pods.reduce(service.metadata.resourceVersion.hashValue) { $0 &+ $1.version.hashValue }
    }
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
        var set = SliceSet(
            owner: service.tree, labels: service.endpointLabels, manager: Self.manager, there: slices.map(\.slice),
            endpointsMax: endpointsMax)
        let families = service.addressFamilies
        for family in families {
            let (groups, changeTimes) = groups(family, &set)
            var plan = set.plan(groups, family)
            decision.zoneHints[family] = setHints(&plan.drafts)
            // The garbage collector deletes the slices of a service that is being deleted. New ones would outlive it.
            decision.writes += plan.writes(creates: !service.metadata.isBeingDeleted) {
                timed($0, plan.isNew, changeTimes)
            }
            decision.writes += note(of: decision.zoneHints[family], family).map { [.announce($0)] } ?? []
        }
        decision.writes += set.there.filter { !families.contains($0.addressType) }.map {
            .delete($0.tree, DeleteOptions())
        }
        return decision
    }

    /// The endpoints of an address family, grouped by port, and when each changed pod became ready or unready, by its uid. Both
    /// lack the pods of the slices that are current, which are added to `set`.
    private func groups(_ family: String, _ set: inout SliceSet) -> ([EndpointGroup], [String: Timestamp]) {
        let (endpoints, lists) = endpoints(family)
        var groups: [EndpointGroup] = lists.map { EndpointGroup(family: family, ports: Self.ports($0)) }
        let (publishesAll, distribution) = (service.spec.publishNotReadyAddresses, service.spec.trafficDistribution)
        var wanted: [Int: Int] = Dictionary(minimumCapacity: endpoints.count)
        for (index, endpoint) in endpoints.enumerated() {
            if let fields = fields(of: endpoint, publishesAll, distribution) { wanted[fields.hashValue] = index }
        }
        var others: [Int] = []
        for (slice, digest) in zip(set.there, slices) where set.keeps(slice, family) {
            guard let group = digest.hashes.first.flatMap({ wanted[$0] }).map({ endpoints[$0].ports }),
                Set(slice.ports) == Set(groups[group].ports), Set(digest.hashes).count == digest.hashes.count,
                digest.hashes.allSatisfy({ wanted[$0].map { endpoints[$0].ports } == group })
            else {
                others += digest.hashes
                continue
            }
            for hash in digest.hashes { wanted[hash] = nil }
            set.current.insert(slice.metadata.name)
        }
        var changeTimes: [String: Timestamp] = [:]
        let published: Set<Int> = Set(others)
        let namespace: String = service.metadata.namespace
        let names: [(name: String, index: Int, hash: Int)] = wanted.map { (endpoints[$1].pod.name, $1, $0) }
        for (_, index, hash) in names.sorted(by: { $0.name < $1.name }) {
            let endpoint: PodEndpoint = endpoints[index]
            guard let fields = fields(of: endpoint, publishesAll, distribution) else { continue }
            groups[endpoint.ports].endpoints.append(Self.message(fields, endpoint.reference(in: namespace)))
            if !published.contains(hash) { changeTimes[endpoint.pod.uid] = endpoint.pod.readinessChanged }
        }
        return (groups, changeTimes)
    }

    private static func ports(_ list: ServicePorts.List) -> [DiscoveryV1.EndpointPort] {
        list.map { port, number in
            DiscoveryV1.EndpointPort {
                $0.name = port.name
                $0.protocol = port.protocol
                $0.port = number
                $0.appProtocol = port.appProtocol
            }
        }
    }

    /// Nil if the pod's node is missing, and the service has not asked for pods that are not ready.
    private func fields(of endpoint: PodEndpoint, _ publishesAll: Bool, _ distribution: String?) -> EndpointFields? {
        let (pod, node) = (endpoint.pod, endpoint.node)
        let known: String? = node.flatMap { zones[$0] }
        guard known != nil || publishesAll else { return nil }
        let zone: String? = known?.isEmpty == true ? nil : known
        let isReady: Bool = publishesAll || (pod.isReady && !pod.isBeingDeleted)
        return EndpointFields(
            addresses: endpoint.address, hostname: endpoint.hostname, uid: pod.uid, node: node, zone: zone,
            isReady: isReady, isServing: pod.isReady, isTerminating: pod.isBeingDeleted,
            hints: TrafficHint(distribution, isReady: isReady, zone: zone, node: node))
    }

    /// Without hints.
    private static func message(_ fields: EndpointFields, _ reference: CoreV1.ObjectReference) -> DiscoveryV1.Endpoint {
        DiscoveryV1.Endpoint {
            $0.addresses = [fields.addresses]
            $0.conditions = DiscoveryV1.EndpointConditions {
                $0.ready = fields.isReady
                $0.serving = fields.isServing
                $0.terminating = fields.isTerminating
            }
            $0.hostname = fields.hostname
            $0.targetRef = reference
            $0.nodeName = fields.node
            $0.zone = fields.zone
        }
    }

    // MARK: Hints

    /// Says for whom the endpoints are. Returns nil if the service does not ask for hints by the zones' CPUs.
    private func setHints(_ drafts: inout [SliceDraft]) -> ZoneHintsState? {
        if let zoneShares { return ZoneAssignment.assign(&drafts, zoneShares) }
        let distribution = service.spec.trafficDistribution
        for draft in drafts.indices where !drafts[draft].isCurrent || drafts[draft].isChanged {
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

    /// Returns the slice with its trigger time, from which clients measure the propagation delay: the earliest time of its
    /// changed endpoints, or the creation of the service for its first slices.
    private func timed(
        _ draft: SliceDraft, _ isFirst: Bool, _ changeTimes: [String: Timestamp]
    ) -> DiscoveryV1.EndpointSlice {
        func hasTime(_ endpoint: DiscoveryV1.Endpoint) -> Bool { changeTimes[endpoint.targetRef?.uid ?? ""] != nil }
        let known = Set((draft.before?.endpoints ?? []).filter(hasTime).map(\.withoutHints))
        let changed = draft.after.endpoints.filter { hasTime($0) && !known.contains($0.withoutHints) }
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
