import Kubernetes
import SchedulerEngine
import Wire

// Converts claims, classes and slices of devices for the engine, and its allocations for the API.

extension DeviceAmount {
    init(_ quantity: Quantity) {
        let (amount, billion) = (quantity.amount, 9)
        var (billionths, exponent) = (amount.mantissa, amount.exponent + billion)
        while exponent > 0, billionths != 0 {
            let (product, overflows) = billionths.multipliedReportingOverflow(by: 10)
            // Far above the limit of an amount.
            if overflows { break }
            (billionths, exponent) = (product, exponent - 1)
        }
        let format: Format =
            switch quantity.format {
            case .decimalSI: .decimalSI
            case .decimalExponent: .decimalExponent
            case .binarySI: .binarySI
            }
        self.init(billionths: billionths, format: format)
    }
}

extension Quantity {
    init(_ amount: DeviceAmount) {
        let format: Format =
            switch amount.format {
            case .decimalSI: .decimalSI
            case .decimalExponent: .decimalExponent
            case .binarySI: .binarySI
            }
        self.init(Amount(mantissa: amount.billionths, exponent: -9), format: format)
    }
}

// MARK: - Slices and classes

extension ResourceSliceDescription {
    init(_ slice: ResourceV1.ResourceSlice) {
        let (spec, pool) = (slice.spec, slice.spec.pool)
        self.init(
            driver: spec.driver, pool: pool.name, generation: Int64(pool.generation),
            poolSlices: Int64(pool.resourceSliceCount),
            nodes: spec.perDeviceNodeSelection == true
                ? .ofDevice : DeviceNodes(name: spec.nodeName, selector: spec.nodeSelector, isAll: spec.allNodes),
            devices: spec.devices.map(DeviceDescription.init),
            counterSets: spec.sharedCounters.map {
                // Below the limit of amounts, so that a saturated consumption does not fit.
                DeviceCounterSet($0.name, amounts(of: $0.counters).mapValues { min($0, DeviceAmount(Int64.max)) })
            })
    }
}

extension DeviceNodes {
    fileprivate init(name: String?, selector: CoreV1.NodeSelector?, isAll: Bool?) {
        if let name, !name.isEmpty {
            self = .named(name)
        } else if isAll == true {
            self = .all
        } else if let selector {
            self = .matching(selector.nodeSelectorTerms.map(NodeSelectorTerm.init))
        } else {
            self = .unknown
        }
    }
}

private func amounts(of counters: [String: ResourceV1.Counter]) -> [String: DeviceAmount] {
    counters.mapValues { max($0.value.map { DeviceAmount($0) } ?? DeviceAmount(0), DeviceAmount(0)) }
}

extension DeviceDescription {
    fileprivate init(_ device: ResourceV1.Device) {
        self.init(
            name: device.name, attributes: device.attributes.mapValues(DeviceAttribute.init),
            capacity: device.capacity.mapValues(DeviceCapacity.init))
        consumption = device.consumesCounters.map { DeviceCounterSet($0.counterSet, amounts(of: $0.counters)) }
        nodes = DeviceNodes(name: device.nodeName, selector: device.nodeSelector, isAll: device.allNodes)
        taints = device.taints.map { DeviceTaint($0.key, $0.value, $0.effect) }
        (isShareable, bindsToNode) = (device.allowMultipleAllocations == true, device.bindsToNode == true)
        (bindingConditions, bindingFailureConditions) = (device.bindingConditions, device.bindingFailureConditions)
    }
}

extension DeviceAttribute {
    fileprivate init(_ attribute: ResourceV1.DeviceAttribute) {
        if let int = attribute.int {
            self = .int(Int64(int))
        } else if let bool = attribute.bool {
            self = .bool(bool)
        } else if let text = attribute.string {
            self = .string(text)
        } else if let version = attribute.version {
            self = .version(version)
        } else {
            self = .unsupported
        }
    }
}

extension DeviceCapacity {
    fileprivate init(_ capacity: ResourceV1.DeviceCapacity) {
        self.init(
            capacity.value.map { DeviceAmount($0) } ?? DeviceAmount(0),
            policy: capacity.requestPolicy.map { policy in
                Policy(
                    default: policy.default.map { max(DeviceAmount($0), DeviceAmount(0)) },
                    values: policy.validValues.map { DeviceAmount($0) },
                    range: policy.validRange.map { range in
                        Range(
                            min: range.min.map { DeviceAmount($0) } ?? DeviceAmount(0),
                            max: range.max.map { DeviceAmount($0) }, step: range.step.map { DeviceAmount($0) })
                    })
            })
    }
}

extension DeviceClassDescription {
    init(_ deviceClass: ResourceV1.DeviceClass) {
        self.init(
            selectors: deviceClass.spec.selectors.compactMap(\.cel?.expression),
            extendedResource: deviceClass.spec.extendedResourceName,
            createdAtSeconds: deviceClass.metadata.creationTimestamp?.seconds ?? 0)
    }
}

// MARK: - Claims

extension DeviceClaimDescription {
    init(_ claim: ResourceV1.ResourceClaim) {
        let (metadata, status) = (claim.metadata, claim.status)
        let owner = metadata.controllerReference
        self.init(
            uid: metadata.uid, owner: owner?.uid,
            spec: DeviceClaimSpec(claim.spec.devices), allocation: status.allocation.map(DeviceAllocation.init))
        if let owner, owner.kind == "PodGroup", owner.apiVersion.hasPrefix("scheduling.k8s.io/") {
            owningGroup = owner.name
        }
        isBeingDeleted = metadata.isBeingDeleted
        isForResources = metadata.annotations[ResourceV1.ResourceClaim.resourcesAnnotation] == "true"
        users = Set(status.reservedFor.map(\.uid))
        preparation = status.preparation
    }
}

extension ResourceV1.ResourceClaim {
    /// Marks the claims that the scheduler makes in place of resources.
    static let resourcesAnnotation = "resource.kubernetes.io/extended-resource-claim"
}

extension ResourceV1.ResourceClaimStatus {
    /// Whether the conditions are met that drivers have to set before a pod is bound.
    fileprivate var preparation: DevicePreparation {
        var preparation = DevicePreparation.ready
        for result in allocation?.devices.results ?? [] where !result.bindingConditions.isEmpty {
            let device = devices.first {
                $0.driver == result.driver && $0.pool == result.pool && $0.device == result.device
            }
            func isTrue(_ type: String) -> Bool {
                device?.conditions.isTrue(type) ?? false
            }
            if result.bindingFailureConditions.contains(where: isTrue) { return .failed }
            if !result.bindingConditions.allSatisfy(isTrue) { preparation = .pending }
        }
        return preparation
    }
}

extension DeviceClaimSpec {
    init(_ claim: ResourceV1.DeviceClaim) {
        self.init(
            requests: claim.requests.map { request in
                DeviceRequest(
                    request.name,
                    request.exactly.map { [DeviceRequest.Choice($0)] }
                        ?? request.firstAvailable.map(DeviceRequest.Choice.init))
            },
            constraints: claim.constraints.compactMap { constraint in
                let requests = Set(constraint.requests)
                return constraint.matchAttribute.map { DeviceConstraint(.same, $0, requests: requests) }
                    ?? constraint.distinctAttribute.map { DeviceConstraint(.distinct, $0, requests: requests) }
            })
    }
}

extension DeviceRequest.Choice {
    fileprivate init(_ request: ResourceV1.ExactDeviceRequest) {
        self.init(
            deviceClass: request.deviceClassName, selectors: request.selectors.compactMap(\.cel?.expression),
            count: request.allocationMode == "All" ? nil : max(request.count, 0))
        isAdmin = request.adminAccess == true
        (tolerations, capacity) = (
            request.tolerations.map(DeviceToleration.init),
            request.capacity?.requests.mapValues { DeviceAmount($0) } ?? [:]
        )
    }

    fileprivate init(_ request: ResourceV1.DeviceSubRequest) {
        self.init(
            name: request.name, deviceClass: request.deviceClassName,
            selectors: request.selectors.compactMap(\.cel?.expression),
            count: request.allocationMode == "All" ? nil : max(request.count, 0))
        (tolerations, capacity) = (
            request.tolerations.map(DeviceToleration.init),
            request.capacity?.requests.mapValues { DeviceAmount($0) } ?? [:]
        )
    }
}

extension DeviceToleration {
    fileprivate init(_ toleration: ResourceV1.DeviceToleration) {
        self.init(
            key: toleration.key, operator: toleration.operator, value: toleration.value, effect: toleration.effect)
    }
}

extension DeviceAllocation {
    init(_ allocation: ResourceV1.AllocationResult) {
        self.init(
            devices: allocation.devices.results.map { result in
                var device = Device(
                    request: result.request,
                    DeviceID(driver: result.driver, pool: result.pool, device: result.device))
                device.isAdmin = result.adminAccess == true
                device.share = result.shareID.map { _ in
                    result.consumedCapacity.mapValues { max(DeviceAmount($0), DeviceAmount(0)) }
                }
                (device.bindingConditions, device.bindingFailureConditions) = (
                    result.bindingConditions, result.bindingFailureConditions
                )
                return device
            },
            nodes: allocation.nodeSelector.map { $0.nodeSelectorTerms.map(NodeSelectorTerm.init) })
    }
}

extension PodDeviceClaims {
    /// - Returns: nil for a pod without claims.
    convenience init?(_ pod: CoreV1.Pod) {
        let requests = pod.spec.resourceClaims
        guard !requests.isEmpty else { return nil }
        let made = Dictionary(grouping: pod.status.resourceClaimStatuses, by: \.name)
        self.init(
            requests.compactMap { request in
                guard let template = request.resourceClaimTemplateName else {
                    return Claim(label: request.name, name: request.resourceClaimName)
                }
                let status = made[request.name]?.first
                // The pod does not need this claim.
                if let status, status.resourceClaimName == nil { return nil }
                return Claim(label: request.name, name: status?.resourceClaimName, template: template)
            })
    }
}
