import APIClient
import APIErrors
import Kubernetes
import Logging
import PKI
import SchedulerEngine
import Wire

extension SchedulingWriter {
    struct ClaimsResult: Sendable {
        var isWritten: Bool
        /// The last write.
        var revision = ResourceVersion(0)
        /// Whether drivers have to prepare devices before the pod is bound.
        var awaitsDrivers = false
    }

    private static let finalizer = "resource.kubernetes.io/delete-protection"

    /// Writes the devices of a pod's claims, and that the pod may use them.
    func allocate(_ placement: Placement) async -> ClaimsResult {
        var result = ClaimsResult(isWritten: true)
        do throws(APIError) {
            for claim in placement.claims { try await allocateAgain(claim, to: placement, &result) }
        } catch {
            result.isWritten = false
            await report(error, of: placement, step: .devices)
        }
        if result.isWritten, result.awaitsDrivers {
            events.record(
                EventNote(
                    .normal, about: reference(placement.pod, placement.uid), "BindingConditionsPending",
                    "waiting for binding conditions for device on node \(placement.node)"),
                from: placement.schedulerName)
        }
        return result
    }

    /// Begins anew if somebody else has changed the claim meanwhile.
    private func allocateAgain(
        _ claim: PlacedClaim, to placement: Placement, _ result: inout ClaimsResult
    ) async throws(APIError) {
        for attempt in 1...Self.attemptsMax {
            do throws(APIError) {
                return try await allocate(claim, to: placement, &result)
            } catch  where error.isConflict && attempt < Self.attemptsMax {
                continue
            }
        }
    }

    private func allocate(
        _ placed: PlacedClaim, to placement: Placement, _ result: inout ClaimsResult
    ) async throws(APIError) {
        if let extended = placed.extended {
            return try await make(extended, placed.allocation, for: placement, &result)
        }
        var claim = try await client.get(
            ResourceV1.ResourceClaim.self, namespace: placed.name.namespace, name: placed.name.name)
        guard claim.metadata.uid == placed.uid, !claim.metadata.isBeingDeleted else {
            throw .failure("claim \(placed.name) got deleted in the meantime")
        }
        if let allocation = placed.allocation {
            if let known = claim.status.allocation {
                // Another pod of the group may have written it.
                guard DeviceAllocation(known).devices.map(\.id) == allocation.devices.map(\.id) else {
                    throw .failure("claim \(placed.name) got allocated elsewhere in the meantime")
                }
            } else {
                if !claim.metadata.finalizers.contains(Self.finalizer) {
                    claim.metadata.finalizers.append(Self.finalizer)
                    claim = try await client.update(claim)
                    result.record(claim)
                }
                claim.status.allocation = try await status(allocation, of: claim)
            }
        }
        guard claim.status.allocation != nil else {
            throw .failure("claim \(placed.name) got deallocated elsewhere in the meantime")
        }
        let consumer = placed.group?.consumer ?? placement.consumer
        if !claim.status.reservedFor.contains(where: { $0.uid == consumer.uid }) {
            claim.status.reservedFor.append(consumer)
            claim = try await client.updateStatus(claim)
            result.record(claim)
        }
        if DeviceClaimDescription(claim).preparation != .ready { result.awaitsDrivers = true }
    }

    private func status(
        _ allocation: DeviceAllocation, of claim: ResourceV1.ResourceClaim
    ) async throws(APIError) -> ResourceV1.AllocationResult {
        ResourceV1.AllocationResult(
            allocation, for: claim.spec.devices, try await classes(of: claim.spec.devices),
            now: Timestamp(seconds: time.now.seconds), shareID: SecureRandom.uuid)
    }

    /// Makes a claim for resources that devices provide, and tells the pod's kubelet about it.
    private func make(
        _ extended: ExtendedResourceClaim, _ allocation: DeviceAllocation?, for placement: Placement,
        _ result: inout ClaimsResult
    ) async throws(APIError) {
        var claim = ResourceV1.ResourceClaim()
        claim.metadata.generateName = "\(placement.pod.name)-extended-resources-"
        claim.metadata.namespace = placement.pod.namespace
        claim.metadata.annotations = [ResourceV1.ResourceClaim.resourcesAnnotation: "true"]
        claim.metadata.finalizers = [Self.finalizer]
        claim.metadata.ownerReferences = [
            MetaV1.OwnerReference {
                ($0.apiVersion, $0.kind, $0.name, $0.uid) = ("v1", "Pod", placement.pod.name, placement.uid)
                $0.controller = true
            }
        ]
        claim.spec.devices.requests = extended.spec.requests.map(ResourceV1.DeviceRequest.init)
        claim = try await client.create(claim)
        result.record(claim)
        do throws(APIError) {
            if let allocation { claim.status.allocation = try await status(allocation, of: claim) }
            claim.status.reservedFor = [placement.consumer]
            claim = try await client.updateStatus(claim)
            result.record(claim)
            let made = CoreV1.PodExtendedResourceClaimStatus {
                $0.resourceClaimName = claim.metadata.name
                $0.requestMappings = extended.mappings.map { mapping in
                    CoreV1.ContainerExtendedResourceRequest {
                        ($0.containerName, $0.resourceName, $0.requestName) = (
                            mapping.container, mapping.resource, mapping.request
                        )
                    }
                }
            }
            try await changeStatus(of: placement.pod) { (pod: inout CoreV1.Pod) in
                pod.status.extendedResourceClaimStatus = made
                return pod.metadata.uid == placement.uid
            }
        } catch {
            // If the claim stays, a later attempt finds it.
            _ = await deallocate(PodName(placement.pod.namespace, claim.metadata.name), usedBy: placement.uid)
            throw error
        }
        if DeviceClaimDescription(claim).preparation != .ready { result.awaitsDrivers = true }
    }

    private func classes(
        of claim: ResourceV1.DeviceClaim
    ) async throws(APIError) -> [String: ResourceV1.DeviceClass] {
        var classes: [String: ResourceV1.DeviceClass] = [:]
        for name in claim.classNames {
            do throws(APIError) { classes[name] = try await client.get(ResourceV1.DeviceClass.self, name: name) } catch
            {
                // Choices that were not used may name any.
                guard error.isNotFound else { throw error }
            }
        }
        return classes
    }

    /// Takes back the devices of a claim that nobody may use but a pod, or groups without pods on nodes, so that it can get
    /// others. A claim that was made for resources is deleted, as the next node may need another one.
    ///
    /// - Returns: false if a write has failed.
    func deallocate(_ name: PodName, usedBy uid: String) async -> Bool {
        do throws(APIError) {
            var claim = try await client.get(
                ResourceV1.ResourceClaim.self, namespace: name.namespace, name: name.name)
            if claim.metadata.annotations[ResourceV1.ResourceClaim.resourcesAnnotation] == "true" {
                claim.metadata.finalizers.removeAll { $0 == Self.finalizer }
                _ = try await client.update(claim)
                try await client.delete(ResourceV1.ResourceClaim.self, namespace: name.namespace, name: name.name)
                return true
            }
            let idle = try await idleGroups(among: claim.status.reservedFor, in: name.namespace) + [uid]
            try await changeStatus(of: name) { (claim: inout ResourceV1.ResourceClaim) in
                guard claim.status.allocation != nil, claim.status.reservedFor.allSatisfy({ idle.contains($0.uid) })
                else { return false }
                (claim.status.allocation, claim.status.reservedFor, claim.status.devices) = (nil, [], [])
                return true
            }
        } catch  where error.isNotFound || Task.isCancelled {
            // It was deleted, or the scheduler is stopping.
        } catch {
            logger.warning(
                "the devices of a claim could not be taken back",
                metadata: ["claim": "\(name)", "error": "\(error.message)"])
            return false
        }
        return true
    }

    /// Returns the UIDs of the groups that have no pod on a node.
    private func idleGroups(
        among users: [ResourceV1.ResourceClaimConsumerReference], in namespace: String
    ) async throws(APIError) -> [String] {
        let groups = users.filter(\.isPodGroup)
        guard !groups.isEmpty else { return [] }
        let placed = try await client.list(CoreV1.Pod.self, namespace: namespace).filter { !$0.spec.nodeName.isEmpty }
        let busy = Set(placed.compactMap(\.spec.schedulingGroup?.podGroupName))
        return groups.filter { !busy.contains($0.name) }.map(\.uid)
    }
}

extension PlacedClaim.Group {
    fileprivate var consumer: ResourceV1.ResourceClaimConsumerReference {
        ResourceV1.ResourceClaimConsumerReference(SchedulingV1alpha2.PodGroup.messageType, name: name, uid: uid)
    }
}

extension Placement {
    /// The pod as a user of claims.
    fileprivate var consumer: ResourceV1.ResourceClaimConsumerReference {
        ResourceV1.ResourceClaimConsumerReference(CoreV1.Pod.messageType, name: pod.name, uid: uid)
    }
}

extension ResourceV1.DeviceRequest {
    /// A request for a number of devices of a class.
    fileprivate init(_ request: DeviceRequest) {
        self.init()
        name = request.name
        exactly = request.choices.first.map { choice in
            ResourceV1.ExactDeviceRequest {
                $0.deviceClassName = choice.deviceClass
                ($0.allocationMode, $0.count) = ("ExactCount", choice.count ?? 1)
            }
        }
    }
}

extension SchedulingWriter.ClaimsResult {
    fileprivate mutating func record(_ claim: ResourceV1.ResourceClaim) {
        if let version = ResourceVersion(claim.metadata.resourceVersion) { revision = max(revision, version) }
    }
}
