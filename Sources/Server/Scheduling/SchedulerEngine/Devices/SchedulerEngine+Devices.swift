// MARK: - Devices, classes and claims

extension SchedulerEngine {
    /// - Parameters:
    ///   - slice: Devices that a driver publishes; nil if the ResourceSlice was deleted.
    ///   - name: The name of the ResourceSlice.
    public mutating func update(slice: ResourceSliceDescription?, named name: String) {
        record(devices.update(slice: slice, named: name))
    }

    /// - Parameter deviceClass: nil if it was deleted.
    public mutating func update(deviceClass: DeviceClassDescription?, named name: String, now: Duration) {
        guard devices.update(deviceClass: deviceClass, named: name) else { return }
        record(.all)
        // Whether their classes exist decides if they can be placed at all.
        for pod in pods.values where pod.description.needsDevices { refreshDevices(of: pod, now: now) }
    }

    /// - Parameters:
    ///   - claim: nil if it was deleted.
    ///   - name: Its namespace and name.
    public mutating func update(deviceClaim claim: DeviceClaimDescription?, named name: PodName, now: Duration) {
        record(devices.update(claim: claim, named: name))
        refreshUsers(of: name, now: now)
    }

    /// Records that the claims of a placement are written, or will not be, and that the engine has received all updates
    /// of them up to that moment. Devices that the claims do not have are free again.
    public mutating func finishAllocation(of claims: [PlacedClaim], now: Duration) {
        record(devices.end(claims))
        for claim in claims where claim.allocation != nil { refreshUsers(of: claim.name, now: now) }
    }

    /// Records a change of devices, which may make nodes feasible.
    mutating func record(_ change: DeviceTable.Change) {
        if case .none = change { return }
        deviceChanges.record(change, table)
        for podClass in blockedClasses where podClass.key.devices != nil { podClass.mayBeUnblocked = true }
    }

    private mutating func refreshUsers(of claim: PodName, now: Duration) {
        for name in devices.users(of: claim).sorted(by: { $0.name < $1.name }) {
            if let pod = pods[name] { refreshDevices(of: pod, now: now) }
        }
    }

    /// Compares a waiting pod by what its claims mean now.
    private mutating func refreshDevices(of entry: PodEntry, now: Duration) {
        guard entry.nodeName == nil else { return }
        guard entry.isWaiting else { return reclassify(entry) }
        var pod = entry.description
        resolveDevices(&pod)
        update(entry, to: pod, now: now)
    }

    /// Sets what the claims of a pod mean for its placement.
    func resolveDevices(_ pod: inout PodDescription) {
        guard pod.needsDevices else { return }
        (pod.devices, pod.demand.deviceObstacle, pod.awaitsClaims) = (nil, nil, false)
        guard !pod.demand.profile.unusedFilters.contains(.dynamicResources) else { return }
        switch devices.resolve(pod) {
        case nil: break
        case .waits(let reason): (pod.demand.deviceObstacle, pod.awaitsClaims) = (reason, true)
        case .impossible(let reason): pod.demand.deviceObstacle = reason
        case .demand(let demand): pod.devices = demand
        }
    }
}

// MARK: - Placement

extension SchedulerEngine {
    /// Takes the devices for a pod that gets this node.
    mutating func allocateDevices(for entry: PodEntry, on node: Int, preferring scores: [DeviceID: Int32]) {
        guard let demand = entry.podClass.key.devices, let description = table.nodes[node]?.description else { return }
        var work = DeviceWork()
        var result = devices.evaluate(demand, on: description, preferring: scores, work: &work)
        // The search may exceed its limit in another order.
        if result.status != .feasible {
            work = .unlimited
            result = devices.evaluate(demand, on: description, work: &work)
        }
        let (placed, change) = devices.place(entry.description, of: groups[of: entry.description]?.description, result)
        record(change)
        entry.placedClaims = placed
        for claim in placed where claim.allocation != nil { refreshUsers(of: claim.name, now: entry.lastAttemptAt) }
    }

    /// Gives back devices of which nothing was written.
    mutating func returnDevices(of entry: PodEntry) {
        guard !entry.placedClaims.isEmpty else { return }
        let placed = entry.placedClaims
        entry.placedClaims = []
        finishAllocation(of: placed, now: entry.lastAttemptAt)
    }
}

// MARK: - Rejections

extension SchedulerEngine {
    /// A claim of the pod that could get devices on other nodes, if it gave back those that it has.
    func idleClaim(of pod: PodDescription, _ cache: ClassCache) -> PodName? {
        guard pod.devices != nil else { return nil }
        // It is left from a binding that failed.
        if pod.devices?.extended != nil,
            let left = devices.claims.first(where: { $0.value.isForResources && $0.value.owner == pod.uid })
        {
            return left.key
        }
        let nodes = (0..<table.slotCount).filter { cache.status(of: $0) == .claimElsewhere }
        var idleUsers: Set = [pod.uid]
        if let group = groups[of: pod], group.placedCount == 0, let uid = group.description?.uid {
            idleUsers.insert(uid)
        }
        return pod.claimNames.first { name in
            guard let claim = devices.claims[name], let reached = claim.allocation?.nodes,
                claim.users.isSubset(of: idleUsers)
            else { return false }
            return nodes.contains { node in
                table.nodes[node].map { info in !reached.contains { $0.matches(info.description) } } ?? false
            }
        }
    }
}

extension DeviceTable {
    /// Describes a failure with the name of the pod's claim.
    func text(of failure: DeviceFailure, for pod: PodDescription) -> String {
        guard let index = failure.claim else { return failure.text }
        let missing = pod.claimNames.filter { claims[$0]?.allocation == nil }
        return missing.indices.contains(index) ? "claim \(missing[index])\(failure.text)" : failure.text
    }
}

// MARK: - Claims that nobody writes

extension SchedulerEngine {
    /// Changes the claims of a placement as if they were written.
    public mutating func applyAllocation(of placement: Placement, now: Duration) {
        for placed in placement.claims {
            guard var claim = devices.claims[placed.name], claim.uid == placed.uid else { continue }
            claim.allocation = claim.allocation ?? placed.allocation
            claim.users.insert(placed.group?.uid ?? placement.uid)
            update(deviceClaim: claim, named: placed.name, now: now)
        }
        finishAllocation(of: placement.claims, now: now)
    }

    /// Takes back the devices that only this pod uses, as if it had ended.
    ///
    /// - Returns: The claims as they were, by namespace and name.
    public mutating func releaseDevices(
        of pod: PodDescription, now: Duration
    ) -> [(name: PodName, claim: DeviceClaimDescription)] {
        var names = pod.claimNames
        if pod.containerDevices != nil {
            names += devices.claims.filter { $0.value.isForResources && $0.value.owner == pod.uid }.map(\.key)
        }
        var before: [(PodName, DeviceClaimDescription)] = []
        for name in names {
            guard let claim = devices.claims[name], claim.users.contains(pod.uid) else { continue }
            before.append((name, claim))
            var released = claim
            released.users.remove(pod.uid)
            if released.users.isEmpty { released.allocation = nil }
            update(deviceClaim: released.isForResources ? nil : released, named: name, now: now)
        }
        return before
    }
}
