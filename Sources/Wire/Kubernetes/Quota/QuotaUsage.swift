public import Wire

/// What objects use of the quotas of their namespace, by the names that quotas have for it.
///
/// - Source: pkg/quota/v1/evaluator/core of Kubernetes v1.36.
public enum QuotaUsage {
    /// Whether quotas can count objects of a type.
    public static func counts(_ type: MessageType) -> Bool {
        type.resource?.isNamespaced == true && type.resource?.name != "events"
    }

    /// Returns what an object uses.
    ///
    /// - Parameters:
    ///   - now: Pods that should have ended before use nothing but their name.
    ///   - resources: What the devices of claims are as resources; nil to count them as devices only.
    public static func of(
        _ object: Message, now: Timestamp, resources: DeviceResources? = nil
    ) -> [String: Quantity] {
        var used =
            if let pod = CoreV1.Pod(object) {
                PodUsage.of(pod, now: now)
            } else if let claim = CoreV1.PersistentVolumeClaim(object) {
                ClaimUsage.of(claim)
            } else if let service = CoreV1.Service(object) {
                ServiceUsage.of(service)
            } else if let claim = ResourceV1.ResourceClaim(object) {
                DeviceUsage.of(claim, resources)
            } else if let alias = alias(of: object.type) {
                [alias: one]
            } else {
                [String: Quantity]()
            }
        used[countName(of: object.type)] = one
        return used
    }

    /// Whether an update is known to keep an object's usage and scopes. Adds up nothing.
    public static func isUnchanged(from old: Message, to new: Message, now: Timestamp) -> Bool {
        switch new.type {
        case CoreV1.Pod.messageType:
            PodUsage.isUnchanged(from: CoreV1.Pod(unchecked: old), to: CoreV1.Pod(unchecked: new), now: now)
        case CoreV1.PersistentVolumeClaim.messageType, ResourceV1.ResourceClaim.messageType: false
        case CoreV1.Service.messageType: new.hasSame("spec", as: old)
        default: true
        }
    }

    /// Returns whether objects of a type can use a resource of a quota.
    public static func covers(_ name: String, for type: MessageType) -> Bool {
        if name == countName(of: type) || name == alias(of: type) { return true }
        if type === CoreV1.Pod.messageType { return PodUsage.covers(name) }
        if type === CoreV1.PersistentVolumeClaim.messageType { return ClaimUsage.covers(name) }
        if type === CoreV1.Service.messageType { return ServiceUsage.names.contains(name) }
        if type === ResourceV1.ResourceClaim.messageType { return DeviceUsage.covers(name) }
        return false
    }

    static let one = Quantity(1)

    /// `count/deployments.apps`
    private static func countName(of type: MessageType) -> String {
        let name = "count/\(type.resource?.name ?? type.kind)"
        return type.group.isEmpty ? name : "\(name).\(type.group)"
    }

    /// The older name for the number of objects of some kinds.
    private static func alias(of type: MessageType) -> String? {
        guard type.group.isEmpty, let name = type.resource?.name else { return nil }
        return ["configmaps", "resourcequotas", "replicationcontrollers", "secrets"].contains(name) ? name : nil
    }
}

enum ServiceUsage {
    static let names: Set = ["services", "services.nodeports", "services.loadbalancers"]

    static func of(_ service: CoreV1.Service) -> [String: Quantity] {
        let ports = service.spec.ports
        var used = ["services": QuotaUsage.one, "services.nodeports": .zero, "services.loadbalancers": .zero]
        switch service.spec.type {
        case "NodePort": used["services.nodeports"] = Quantity(ports.count)
        case "LoadBalancer":
            let allocates = service.spec.allocateLoadBalancerNodePorts != false
            used["services.nodeports"] = Quantity(allocates ? ports.count : ports.count { $0.nodePort != 0 })
            used["services.loadbalancers"] = QuotaUsage.one
        default: break
        }
        return used
    }
}

enum ClaimUsage {
    private static let names = ["persistentvolumeclaims", "requests.storage"]
    /// Between the name of a storage class and what is limited for its claims.
    private static let ofClass = ".storageclass.storage.k8s.io/"

    static func covers(_ name: String) -> Bool {
        names.contains { name == $0 || name.hasSuffix(ofClass + $0) }
    }

    static func of(_ claim: CoreV1.PersistentVolumeClaim) -> [String: Quantity] {
        var used = [names[0]: QuotaUsage.one]
        if let requested = claim.spec.resources.requests["storage"] {
            let allocated = claim.status.allocatedResources["storage"] ?? .zero
            used[names[1]] = (allocated.compare(requested) > 0 ? allocated : requested).inWholeUnits
        }
        guard let storageClass = claim.storageClass, !storageClass.isEmpty else { return used }
        for (name, amount) in used { used[storageClass + ofClass + name] = amount }
        return used
    }
}

/// The resources that pods can ask for in place of devices.
public struct DeviceResources {
    /// Returns the extended resource of a device class; nil if it has none.
    public var ofClass: (String) -> String?
    /// Returns the pod for whose resources a claim was made, as these count already; nil for other claims.
    public var podOf: (ResourceV1.ResourceClaim) -> CoreV1.Pod?

    public init(
        ofClass: @escaping (String) -> String?, podOf: @escaping (ResourceV1.ResourceClaim) -> CoreV1.Pod?
    ) {
        (self.ofClass, self.podOf) = (ofClass, podOf)
    }
}

extension ResourceV1.ResourceClaim {
    /// The pod for whose resources a claim says that it was made; nil for most claims.
    public var podOfResources: MetaV1.OwnerReference? {
        guard metadata.annotations["resource.kubernetes.io/extended-resource-claim"] == "true" else { return nil }
        return metadata.controllerReference.flatMap { $0.kind == "Pod" && $0.apiVersion == "v1" ? $0 : nil }
    }
}

enum DeviceUsage {
    /// After the name of a device class.
    static let suffix = ".deviceclass.resource.k8s.io/devices"
    /// The number of devices that a request for all devices counts as, which is the limit of an allocation.
    private static let devicesMax = 32

    static func covers(_ name: String) -> Bool {
        name.hasSuffix(suffix) || PodUsage.isExtendedRequest(name)
    }

    /// A request with alternatives counts as the largest one of each class.
    static func of(_ claim: ResourceV1.ResourceClaim, _ resources: DeviceResources?) -> [String: Quantity] {
        var used: [String: Quantity] = [:]
        for request in claim.spec.devices.requests {
            var most: [String: Int] = [:]
            for option in request.firstAvailable {
                let count = count(option.allocationMode, option.count)
                most[option.deviceClassName] = max(most[option.deviceClassName] ?? 0, count)
            }
            if let exactly = request.exactly, most.isEmpty {
                most[exactly.deviceClassName] = count(exactly.allocationMode, exactly.count)
            }
            for (name, count) in most { used[name + suffix, default: .zero] += Quantity(count) }
        }
        guard let resources else { return used }
        return used.merging(asResources(used, of: claim, resources), uniquingKeysWith: +)
    }

    /// A device counts under both names that pods can use for it, whichever its pod has used.
    private static func asResources(
        _ devices: [String: Quantity], of claim: ResourceV1.ResourceClaim, _ resources: DeviceResources
    ) -> [String: Quantity] {
        var used: [String: Quantity] = [:]
        for (name, count) in devices {
            let deviceClass = String(name.dropLast(suffix.count))
            guard let resource = resources.ofClass(deviceClass) else { continue }
            used["requests.\(resource)", default: .zero] += count
            used["requests.deviceclass.resource.kubernetes.io/\(deviceClass)"] = count
        }
        guard let pod = resources.podOf(claim) else { return used }
        for (name, counted) in PodAmounts(pod).requests {
            guard let count = used["requests.\(name)"] else { continue }
            used["requests.\(name)"] = count.compare(counted) > 0 ? count - counted : nil
        }
        return used
    }

    private static func count(_ mode: String, _ count: Int) -> Int {
        switch mode {
        case "ExactCount": count
        case "All": devicesMax
        default: 0
        }
    }
}

extension Quantity {
    /// The quantity, rounded up if it has a fraction.
    fileprivate var inWholeUnits: Quantity {
        let whole = Quantity(Int(units), format: format)
        return whole.compare(self) == 0 ? self : whole
    }
}
