/// The devices of the cluster, the claims for them, and what is allocated.
struct DeviceTable {
    /// Nodes whose devices have changed.
    enum Change {
        case none
        case nodes(Set<String>)
        case all

        mutating func add(_ other: Change) {
            switch (self, other) {
            case (_, .none), (.all, _): break
            case (.none, _), (_, .all): self = other
            case (.nodes(let names), .nodes(let more)): self = .nodes(names.union(more))
            }
        }
    }

    private struct Pool {
        var slices: [String: PoolSlice] = [:]
        /// The nodes that slices name.
        var nodes: Set<String> = []
        /// Whether other nodes may reach it, too.
        var isShared = false

        mutating func locate() {
            (nodes, isShared) = ([], false)
            for slice in slices.values where !slice.hasOnlyCounters {
                if case .named(let name) = slice.description.nodes { nodes.insert(name) } else { isShared = true }
            }
        }

        var change: Change { isShared ? .all : .nodes(nodes) }
    }

    private struct PendingAllocation {
        var allocation: DeviceAllocation
        /// Number of placements that write it.
        var writers = 1
        /// The group whose pods may share it before it is written.
        var group: PodName?
    }

    /// Evaluates the selectors.
    let selectors: any DeviceSelecting
    private(set) var classes: [String: DeviceClassDescription] = [:]
    /// By namespace and name.
    private(set) var claims: [PodName: DeviceClaimDescription] = [:]
    private(set) var slices: [String: ResourceSliceDescription] = [:]
    private var pools: [PoolID: Pool] = [:]
    private var poolsOfNode: [String: Set<PoolID>] = [:]
    private var sharedPools: Set<PoolID> = []
    /// Pods that name a claim.
    private var users: [PodName: Set<PodName>] = [:]
    /// Claims whose allocation is being written, by UID.
    private var pending: [String: PendingAllocation] = [:]
    private(set) var usage = DeviceUsage()
    /// The drivers whose devices strategies see, in the order in which they first published a slice.
    private(set) var drivers: [String] = []
    private let poolCache = PoolCache()

    init(_ selectors: any DeviceSelecting) { self.selectors = selectors }

    var contents: DeviceContents {
        var contents = DeviceContents()
        (contents.selectors, contents.classes) = (selectors, classes)
        (contents.slices, contents.claims) = (slices, claims)
        return contents
    }
}

// MARK: - Devices and classes

extension DeviceTable {
    mutating func update(slice: ResourceSliceDescription?, named name: String) -> Change {
        let old = slices[name]
        guard old != slice else { return .none }
        var change = Change.none
        if let old { change.add(self.change(PoolID(driver: old.driver, pool: old.pool)) { $0[name] = nil }) }
        slices[name] = slice
        if let slice {
            if drivers.count < Self.driversMax, !drivers.contains(slice.driver) { drivers.append(slice.driver) }
            let new = PoolSlice(name, slice)
            change.add(self.change(new.pool) { $0[name] = new })
        }
        poolCache.forget(change)
        return change
    }

    private mutating func change(_ id: PoolID, _ body: (inout [String: PoolSlice]) -> Void) -> Change {
        var pool = pools.removeValue(forKey: id) ?? Pool()
        var change = pool.change
        for node in pool.nodes {
            poolsOfNode[node]?.remove(id)
            if poolsOfNode[node]?.isEmpty == true { poolsOfNode[node] = nil }
        }
        sharedPools.remove(id)
        body(&pool.slices)
        pool.locate()
        change.add(pool.change)
        guard !pool.slices.isEmpty else { return change }
        for node in pool.nodes { poolsOfNode[node, default: []].insert(id) }
        if pool.isShared { sharedPools.insert(id) }
        pools[id] = pool
        return change
    }

    /// - Returns: Whether something has changed.
    mutating func update(deviceClass: DeviceClassDescription?, named name: String) -> Bool {
        guard classes[name] != deviceClass else { return false }
        classes[name] = deviceClass
        return true
    }

    /// Call when a node has changed.
    func forget(node: String) { poolCache.forget(.nodes([node])) }

    /// The pools that a node reaches, in the order in which claims get their devices.
    func pools(of node: NodeDescription) -> [DevicePool] {
        if let known = poolCache.pools[node.name] { return known }
        let ids = sharedPools.union(poolsOfNode[node.name] ?? []).sorted()
        let all = ids.compactMap { id in DevicePool(id, Array((pools[id]?.slices ?? [:]).values), on: node) }
        let sorted = all.filter { !$0.hasBindingConditions } + all.filter(\.hasBindingConditions)
        poolCache.pools[node.name] = sorted
        return sorted
    }

    /// Returns nil if no slice has the device.
    func device(_ id: DeviceID) -> PoolDevice? {
        let slices = pools[PoolID(driver: id.driver, pool: id.pool)]?.slices.values
        let versions = slices?.compactMap { slice in slice.device(named: id.device).map { (slice: slice, device: $0) } }
        return versions?.max { $0.slice.description.generation < $1.slice.description.generation }?.device
    }

    /// The nodes for which the devices of an allocation matter.
    private func nodes(of allocation: DeviceAllocation) -> Change {
        allocation.devices.reduce(into: .none) { change, device in
            change.add(pools[PoolID(driver: device.id.driver, pool: device.id.pool)]?.change ?? .none)
        }
    }
}

/// The pools of nodes, which rarely change.
private final class PoolCache {
    var pools: [String: [DevicePool]] = [:]

    func forget(_ change: DeviceTable.Change) {
        switch change {
        case .none: break
        case .nodes(let names): for name in names { pools[name] = nil }
        case .all: pools = [:]
        }
    }
}

// MARK: - Claims

extension DeviceTable {
    /// The devices that a claim has or is getting.
    func allocation(of claim: DeviceClaimDescription?) -> DeviceAllocation? {
        claim.flatMap { $0.allocation ?? pending[$0.uid]?.allocation }
    }

    mutating func update(claim: DeviceClaimDescription?, named name: PodName) -> Change {
        let old = allocation(of: claims[name])
        if let known = claims[name], known.uid != claim?.uid { pending[known.uid] = nil }
        claims[name] = claim
        return replace(old, by: allocation(of: claim))
    }

    private mutating func replace(_ old: DeviceAllocation?, by new: DeviceAllocation?) -> Change {
        guard old?.devices != new?.devices else { return .none }
        if let old { usage.remove(old) }
        if let new { usage.add(new) }
        var change = old.map(nodes) ?? .none
        change.add(new.map(nodes) ?? .none)
        return change
    }

    /// Takes the devices of claims for a pod, which will be written.
    ///
    /// - Parameter result: Has allocations for its claims without devices, in their order.
    mutating func place(
        _ pod: PodDescription, of group: PodGroupDescription?, _ result: NodeResult
    ) -> (claims: [PlacedClaim], Change) {
        var (placed, change, next): ([PlacedClaim], Change, _) = ([], .none, result.allocations.makeIterator())
        for name in pod.claimNames {
            guard let claim = claims[name] else { continue }
            var entry = PlacedClaim(name: name, uid: claim.uid)
            if let group, let groupName = pod.group, group.shares(name, with: pod) {
                entry.group = PlacedClaim.Group(name: groupName, uid: group.uid)
            }
            if claim.allocation == nil {
                if let known = pending[claim.uid] {
                    entry.allocation = known.allocation
                    pending[claim.uid]?.writers += 1
                } else if let allocation = next.next() {
                    entry.allocation = allocation
                    pending[claim.uid] = PendingAllocation(allocation: allocation, group: pod.groupName)
                    change.add(replace(nil, by: allocation))
                }
            }
            placed.append(entry)
        }
        if let extended = result.extended, let allocation = next.next() {
            var entry = PlacedClaim(name: PodName(pod.name.namespace, ""), uid: "for resources of \(pod.uid)")
            (entry.allocation, entry.extended) = (allocation, extended)
            pending[entry.uid] = PendingAllocation(allocation: allocation)
            change.add(replace(nil, by: allocation))
            placed.append(entry)
        }
        return (placed, change)
    }

    /// Frees the devices unless the API shows that the claims have them.
    mutating func end(_ placed: [PlacedClaim]) -> Change {
        placed.reduce(into: .none) { change, claim in
            guard claim.allocation != nil, let entry = pending[claim.uid] else { return }
            guard entry.writers == 1 else {
                pending[claim.uid]?.writers -= 1
                return
            }
            pending[claim.uid] = nil
            let isWritten = claims[claim.name].map { $0.uid == claim.uid && $0.allocation != nil } ?? false
            if !isWritten { change.add(replace(entry.allocation, by: nil)) }
        }
    }

    // MARK: Pods

    mutating func add(_ pod: PodDescription) {
        for name in pod.claimNames { users[name, default: []].insert(pod.name) }
    }

    mutating func remove(_ pod: PodDescription) {
        for name in pod.claimNames {
            users[name]?.remove(pod.name)
            if users[name]?.isEmpty == true { users[name] = nil }
        }
    }

    func users(of claim: PodName) -> Set<PodName> { users[claim] ?? [] }

    /// What the claims of a pod mean for its placement.
    enum Resolution {
        /// Nothing can be decided yet, for this reason.
        case waits(String)
        /// The pod fits nowhere, for this reason.
        case impossible(String)
        case demand(DeviceDemand)
    }

    /// - Returns: nil if the pod needs no claims.
    func resolve(_ pod: PodDescription) -> Resolution? {
        let extended = extendedDemand(of: pod)
        guard pod.deviceClaims != nil || extended != nil else { return nil }
        var resolved: [DeviceDemand.Claim] = []
        for request in pod.deviceClaims?.claims ?? [] {
            guard let name = request.name.map({ PodName(pod.name.namespace, $0) }) else {
                return .waits("pod \"\(pod.name)\": ResourceClaim not created yet")
            }
            guard let claim = claims[name] else { return .waits("resourceclaim \"\(name.name)\" not found") }
            if claim.isBeingDeleted { return .waits("resourceclaim \"\(name.name)\" is being deleted") }
            if request.template != nil, claim.owner != pod.uid, claim.owningGroup ?? "" != pod.group {
                return .waits("ResourceClaim \(name) was not created for Pod \(pod.name) (Pod is not owner)")
            }
            if let allocation = claim.allocation {
                resolved.append(
                    .allocated(nodes: allocation.nodes, preference: claim.spec.preference(of: allocation)))
                continue
            }
            if let pending = pending[claim.uid] {
                if pending.group != nil, pending.group == pod.groupName {
                    let preference = claim.spec.preference(of: pending.allocation)
                    resolved.append(.allocated(nodes: pending.allocation.nodes, preference: preference))
                    continue
                }
                return .waits("resource claim \(name) is in the process of being allocated")
            }
            if let missing = missingClass(claim.spec) { return .impossible(missing) }
            resolved.append(.missing(claim.spec))
        }
        return .demand(DeviceDemand(resolved, extended))
    }

    private func missingClass(_ spec: DeviceClaimSpec) -> String? {
        for request in spec.requests {
            for choice in request.choices where classes[choice.deviceClass] == nil {
                let name = choice.name.isEmpty ? request.name : "\(request.name)/\(choice.name)"
                return "request \(name): device class \(choice.deviceClass) does not exist"
            }
        }
        return nil
    }
}

// MARK: - Allocation

extension DeviceTable {
    /// The result of the claims of a pod on a node.
    struct NodeResult {
        var status = FilterStatus.feasible
        /// The claim that the pod needs on this node in place of resources.
        var extended: ExtendedResourceClaim?
        /// For the claims without devices, ``extended`` included.
        var allocations: [DeviceAllocation] = []
        var preference: Int32 = 0
        var failure: DeviceFailure?
    }

    /// - Parameter scores: Within a pool, devices with higher scores are tried first.
    func evaluate(
        _ demand: DeviceDemand, on node: NodeDescription, preferring scores: [DeviceID: Int32] = [:],
        work: inout DeviceWork
    ) -> NodeResult {
        var result = NodeResult()
        result.extended = demand.extended?.claim(on: node)
        let missing = demand.missing + (result.extended.map { [$0.spec] } ?? [])
        if !missing.isEmpty {
            let pools = scores.isEmpty ? pools(of: node) : pools(of: node).map { $0.preferring(scores) }
            switch DeviceAllocator.allocate(missing, on: node.name, pools, usage, classes, selectors, work: &work) {
            case .found(let allocations): result.allocations = allocations
            case .nothing: result.status = .devices
            case .invalidPools: result.status = .invalidPools
            case .failure(let failure): (result.status, result.failure) = (.deviceFailure, failure)
            }
        }
        guard result.status == .feasible else { return result }
        for claim in demand.claims {
            guard case .allocated(let nodes, let preference) = claim else { continue }
            result.preference += preference
            if let nodes, !nodes.contains(where: { $0.matches(node) }) { result.status = .claimElsewhere }
        }
        for (spec, allocation) in zip(missing, result.allocations) {
            result.preference += spec.preference(of: allocation)
        }
        return result
    }
}

extension PodDescription {
    /// The claim that it waits for; nil if all exist.
    public var waitsForClaims: String? { demand.deviceObstacle }

    /// Whether it may need devices, in claims or in place of resources.
    var needsDevices: Bool { deviceClaims != nil || containerDevices != nil }

    /// Namespaces and names of the claims that exist or should.
    var claimNames: [PodName] {
        (deviceClaims?.claims ?? []).compactMap { claim in claim.name.map { PodName(name.namespace, $0) } }
    }
}
