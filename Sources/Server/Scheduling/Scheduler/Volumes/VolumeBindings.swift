import Kubernetes
import SchedulerEngine
import VolumeMatching
import Wire

/// Records the claims of pods, their requirements for nodes, and the pods that have a node but still wait for their
/// volumes. Has no client and no clock.
///
/// Claims of a class with `WaitForFirstConsumer` get their volumes after the engine has selected a node for the
/// pod, and before the pod is bound to it.
struct VolumeBindings: Sendable {
    /// A write that is needed before a claim gets its volume.
    enum Step: Sendable {
        case reserve(CoreV1.PersistentVolume, CoreV1.PersistentVolumeClaim)
        /// Requests a new volume that the node can reach.
        case select(node: String, CoreV1.PersistentVolumeClaim)
    }

    private struct Waiting {
        var placement: Placement
        var node: NodeDescription?
        /// Claims that had the node's annotation. If it is removed, provisioning on this node has failed.
        var selected: Set<ClaimName> = []
    }

    /// Pods that use claims.
    private var pods: [PodName: PodWithClaims] = [:]
    private var users: [ClaimName: Set<PodName>] = [:]
    /// Pods whose node depends on the capacity of drivers.
    private var podsWithUnboundClaims: Set<PodName> = []
    private var claims: [ClaimName: ClaimDescription] = [:]
    private var volumes: [String: VolumeDescription] = [:]
    /// Volumes that are not bound yet, by the claim that they name.
    private var reservations: [ClaimName: Set<String>] = [:]
    private var classes: [String: StorageClassDescription] = [:]
    /// CSI drivers that report their capacity.
    private var reportingDrivers: Set<String> = []
    private var capacities: [ClaimName: CapacityDescription] = [:]
    /// The results of ``capacity(_:for:)`` since the last update.
    private var nodesWithCapacity: [VolumeTraits: [EngineSelector]] = [:]
    private var nodes = NodeVolumeTable()
    private var waiting: [PodName: Waiting] = [:]
    /// The waiting pods that ``removeFinished()`` has to look at.
    private var unchecked: Set<PodName> = []

    // MARK: Updates

    /// Updates for the engine.
    struct Changes: Sendable {
        /// Includes the pods whose volume requirements may have changed.
        var pods: [PodUpdates.Update] = []
        var nodes: [(name: String, volumes: NodeVolumes?)] = []
        var freeVolumes: [String: FreeVolume?] = [:]
    }

    mutating func apply(
        pods podUpdates: StorageUpdates.Updates<PodName, PodWithClaims>, _ storage: StorageUpdates
    ) -> Changes {
        var affected: Set<PodName> = []
        for update in storage.claims {
            claims[update.name] = update.description
            affected.formUnion(users[update.name] ?? [])
        }
        for update in storage.volumes { affected.formUnion(apply(update)) }
        for update in storage.classes { classes[update.name] = update.description }
        if !storage.classes.isEmpty { affected.formUnion(pods.keys) }
        for update in storage.drivers {
            if update.description == true {
                reportingDrivers.insert(update.name)
            } else {
                reportingDrivers.remove(update.name)
            }
        }
        for update in storage.capacities { capacities[update.name] = update.description }
        nodesWithCapacity = [:]
        if !storage.drivers.isEmpty || !storage.capacities.isEmpty { affected.formUnion(podsWithUnboundClaims) }
        var updates: [PodUpdates.Update] = []
        updates.reserveCapacity(podUpdates.count + affected.count)
        for update in podUpdates {
            put(update)
            if waiting[update.name] != nil { unchecked.insert(update.name) }
            if pods[update.name] == nil {
                updates.append(.init(name: update.name, description: update.description?.pod))
            } else {
                affected.insert(update.name)
            }
        }
        for name in affected {
            guard let pod = pods[name] else { continue }
            if waiting[name] != nil { unchecked.insert(name) }
            updates.append(.init(name: name, description: described(pod)))
        }
        let changed = nodes.apply(storage).map { ($0, nodes.volumes(of: $0, volumes)) }
        let names: [String] =
            storage.classes.isEmpty ? storage.volumes.map(\.name) : storage.volumes.map(\.name) + volumes.keys
        let free: [String: FreeVolume?] = Dictionary(names.map { ($0, freeVolume($0)) }) { first, _ in first }
        return Changes(pods: updates, nodes: changed, freeVolumes: free)
    }

    /// Returns nil for the volumes that the scheduler does not assign.
    private func freeVolume(_ name: String) -> FreeVolume? {
        guard let volume = volumes[name]?.unbound, volume.isFree, classes[volume.storageClass]?.isDelayed == true else {
            return nil
        }
        return FreeVolume(
            traits: volume.traits, labels: Labels(byKey: volume.metadata.labels), nodes: volumes[name]?.nodes)
    }

    private mutating func apply(
        _ update: PendingUpdates<String, VolumeDescription>.Update
    ) -> Set<PodName> {
        let old = volumes[update.name]
        volumes[update.name] = update.description
        if let claim = old?.claim {
            reservations[claim]?.remove(update.name)
            if reservations[claim]?.isEmpty == true { reservations[claim] = nil }
        }
        if let claim = update.description?.claim, update.description?.unbound != nil {
            reservations[claim, default: []].insert(update.name)
        }
        let owners = [old?.claim, update.description?.claim].compactMap { $0 }
        return owners.reduce(into: Set<PodName>()) { $0.formUnion(users[$1] ?? []) }
    }

    private mutating func put(_ update: PendingUpdates<PodName, PodWithClaims>.Update) {
        let old = pods.removeValue(forKey: update.name)
        for claim in old?.claims ?? [] {
            users[update.name.claim(claim)]?.remove(update.name)
            if users[update.name.claim(claim)]?.isEmpty == true { users[update.name.claim(claim)] = nil }
        }
        podsWithUnboundClaims.remove(update.name)
        guard let pod = update.description, !pod.claims.isEmpty, !pod.pod.isFinished else { return }
        pods[update.name] = pod
        for claim in pod.claims { users[update.name.claim(claim), default: []].insert(update.name) }
    }

    // MARK: Requirements of claims

    /// The description of a pod as if it had no node and were not known yet.
    func described(asNew pod: PodWithClaims) -> PodDescription {
        var new = pod
        new.pod = pod.pod.successor
        var copy = self
        return copy.described(new)
    }

    /// The description of a known pod's successor, whose volumes limit its nodes.
    func successor(of pod: PodDescription) -> PodDescription {
        pods[pod.name].map { described(asNew: $0) } ?? pod.successor
    }

    private mutating func described(_ pod: PodWithClaims) -> PodDescription {
        var description = pod.pod
        let name = description.name
        podsWithUnboundClaims.remove(name)
        for user in pod.claims {
            guard let claim = claims[name.claim(user)] else { continue }
            if volumes[claim.volumeName]?.isLocal == true {
                description.mobility.anchor = description.mobility.anchor ?? .localData
            }
            if !user.isEphemeral, let volume = volumes[claim.volumeName], let terms = volume.nodes,
                volume.isLocal || terms.allSatisfy(\.namesNodes)
            {
                description.mobility.volumePins.append(terms)
            }
            if claim.isForOneNode, !user.isEphemeral { description.mobility.singleNodeClaims.append(user.name) }
            if claim.isExclusive { description.volumes.exclusiveClaims.append(user.name) }
            if let volume = attached(claim, name.claim(user)) { description.volumes.attached.insert(volume) }
        }
        guard description.nodeName == nil else { return description }
        if let obstacle = description.demand.obstacle ?? obstacle(pod) {
            description.demand.obstacle = obstacle
            return description
        }
        var demand = VolumeDemand()
        for claim in pod.claims.compactMap({ claims[name.claim($0)] }) where claim.unbound == nil {
            guard let volume = volumes[claim.volumeName] else { continue }
            if let nodes = volume.nodes { demand.present.append(nodes) }
            demand.zones += volume.zones
        }
        demand.missing = unboundClaims(of: pod).map { missing($0) }
        if !demand.missing.isEmpty { podsWithUnboundClaims.insert(name) }
        if !demand.isEmpty { description.demand.volumes = demand }
        return description
    }

    /// The volume of a claim as its CSI driver counts it, or will.
    private func attached(_ claim: ClaimDescription, _ name: ClaimName) -> AttachedVolume? {
        if let volume = volumes[claim.volumeName] { return volume.attached }
        guard let provisioner = classes[claim.storageClass]?.provisioner else { return nil }
        return AttachedVolume(driver: AttachedVolume.driver(of: provisioner), handle: name.description)
    }

    /// Why the pod's claims prevent it from running on any node, or nil.
    private func obstacle(_ pod: PodWithClaims) -> String? {
        let name = pod.pod.name
        for user in pod.claims {
            let wanted = "persistentvolumeclaim \"\(user.name)\""
            guard let claim = claims[name.claim(user)] else {
                return user.isEphemeral
                    ? "waiting for ephemeral volume controller to create the \(wanted)" : "\(wanted) not found"
            }
            if claim.isLost {
                return "\(wanted) bound to non-existent persistentvolume \"\(claim.volumeName)\""
            }
            if claim.isBeingDeleted { return "\(wanted) is being deleted" }
            if user.isEphemeral, claim.owner != pod.pod.uid {
                return "PVC \(name.claim(user)) was not created for pod \(name) (pod is not owner)"
            }
        }
        let isUnbound = pod.claims.contains { user in
            guard let claim = claims[name.claim(user)], let unbound = claim.unbound else { return false }
            return !claim.volumeName.isEmpty || storageClass(of: unbound)?.isDelayed != true
        }
        return isUnbound ? "pod has unbound immediate PersistentVolumeClaims" : nil
    }

    private func storageClass(of claim: CoreV1.PersistentVolumeClaim) -> StorageClassDescription? {
        classes[claim.storageClass ?? ""]
    }

    /// Each claim once, the smallest first.
    private func unboundClaims(of pod: PodWithClaims) -> [CoreV1.PersistentVolumeClaim] {
        Set(pod.claims.map(pod.pod.name.claim)).compactMap { claims[$0]?.unbound }.sorted {
            ($0.requestedStorage.units, $0.metadata.name) < ($1.requestedStorage.units, $1.metadata.name)
        }
    }

    private mutating func missing(_ claim: CoreV1.PersistentVolumeClaim) -> MissingVolume {
        let names: Set<String> =
            reservations[ClaimName(namespace: claim.metadata.namespace, name: claim.metadata.name)] ?? []
        var missing = MissingVolume(
            selectedNode: claim.metadata.annotation(VolumeAnnotation.selectedNode),
            candidates: claim.reserved(among: names.compactMap { volumes[$0]?.unbound }).map {
                MissingVolume.Candidate(name: $0.metadata.name, nodes: volumes[$0.metadata.name]?.nodes)
            })
        guard missing.candidates.isEmpty else { return missing }
        let selector = EngineSelector(claim.spec.selector.map { requirements(of: $0) } ?? [])
        missing.request = MissingVolume.Request(traits: claim.traits, selector: selector)
        if let storageClass = storageClass(of: claim), let provisioner = storageClass.provisioner {
            missing.provisioning = MissingVolume.Provisioning(
                nodes: storageClass.nodes, capacity: capacity(provisioner, for: claim.traits))
        }
        return missing
    }

    /// The nodes near which a driver has enough storage for a claim; nil if it does not report its capacity.
    private mutating func capacity(_ driver: String, for request: VolumeTraits) -> [EngineSelector]? {
        guard reportingDrivers.contains(driver) else { return nil }
        if let known = nodesWithCapacity[request] { return known }
        let found: [EngineSelector] =
            capacities.filter {
                $0.value.storageClass == request.storageClass && $0.value.volumeBytesMax >= request.bytes
            }
            .sorted { ($0.key.namespace, $0.key.name) < ($1.key.namespace, $1.key.name) }.compactMap(\.value.nodes)
        nodesWithCapacity[request] = found
        return found
    }

    // MARK: Pods that have a node

    /// Returns the writes that are needed before a pod can be bound to its node; nil if all its volumes exist.
    ///
    /// The pod then waits until ``removeFinished()`` returns it.
    mutating func prepare(_ placement: Placement, on node: NodeDescription?) -> [Step]? {
        guard let pod = pods[placement.pod] else { return nil }
        let unbound: [CoreV1.PersistentVolumeClaim] = unboundClaims(of: pod)
        guard !unbound.isEmpty else { return nil }
        waiting[placement.pod] = Waiting(placement: placement, node: node)
        unchecked.insert(placement.pod)
        return unbound.enumerated().compactMap { number, claim -> Step? in
            guard claim.metadata.annotation(VolumeAnnotation.selectedNode) == nil else { return nil }
            let name: String? = placement.volumes.indices.contains(number) ? placement.volumes[number] : nil
            guard let name, let volume = volumes[name]?.unbound else { return .select(node: placement.node, claim) }
            return .reserve(volume, claim)
        }
    }

    /// Removes a placement whose steps could not be written.
    mutating func remove(_ placement: Placement) {
        if waiting[placement.pod]?.placement == placement { waiting[placement.pod] = nil }
    }

    /// Removes and returns the pods whose volumes are ready, and those whose volumes cannot be provided on
    /// their node.
    mutating func removeFinished() -> (ready: [Placement], failed: [Placement]) {
        var (ready, failed): ([Placement], [Placement]) = ([], [])
        for name in exchange(&unchecked, with: []) {
            guard var entry = waiting[name] else { continue }
            switch state(of: &entry) {
            case .waiting:
                waiting[name] = entry
                continue
            case .ready: ready.append(entry.placement)
            case .failed: failed.append(entry.placement)
            }
            waiting[name] = nil
        }
        return (ready, failed)
    }

    private enum WaitingState { case waiting, ready, failed }

    private func state(of entry: inout Waiting) -> WaitingState {
        let placement = entry.placement
        guard let pod = pods[placement.pod], pod.pod.uid == placement.uid, !pod.pod.isBeingDeleted,
            pod.pod.nodeName == nil
        else {
            return .failed
        }
        var isReady = true
        for user in pod.claims {
            let name = placement.pod.claim(user)
            guard let claim = claims[name], !claim.isBeingDeleted, !claim.isLost else { return .failed }
            guard claim.unbound != nil else {
                // Another pod of the claim may have chosen its volume.
                if let node = entry.node,
                    volumes[claim.volumeName]?.nodes?.contains(where: { $0.matches(node) }) == false
                {
                    return .failed
                }
                continue
            }
            isReady = false
            if claim.selectedNode == placement.node {
                entry.selected.insert(name)
            } else if entry.selected.contains(name) {
                return .failed
            }
        }
        return isReady ? .ready : .waiting
    }
}

extension PodName {
    fileprivate func claim(_ user: PodWithClaims.Claim) -> ClaimName {
        ClaimName(namespace: namespace, name: user.name)
    }
}
