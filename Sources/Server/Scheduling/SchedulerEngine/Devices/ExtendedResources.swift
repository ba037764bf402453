/// The requests of a pod's containers, if there is one for a resource that a device class may provide, such as
/// `example.com/gpu`.
public final class ContainerDeviceRequests: Hashable, Sendable {
    public struct Container: Hashable, Sendable {
        public var name: String
        /// Whether it ends before the others begin, which then get its devices.
        public var endsEarly: Bool
        /// By the names of all its resources.
        public var requests: [String: SaturatingInt]

        public init(_ name: String, endsEarly: Bool, requests: [String: SaturatingInt]) {
            (self.name, self.endsEarly, self.requests) = (name, endsEarly, requests)
        }
    }

    /// The init containers come first.
    public let containers: [Container]

    /// - Returns: nil if no class can provide any of the resources.
    public init?(_ containers: [Container]) {
        let areAny = containers.contains { $0.requests.contains { $0.value > 0 && Self.mayBeDevice($0.key) } }
        guard areAny else { return nil }
        self.containers = containers
    }

    /// The resource of a class that names none is its name with this prefix.
    static let classPrefix = "deviceclass.resource.kubernetes.io/"

    private static func mayBeDevice(_ resource: String) -> Bool {
        resource.hasPrefix(classPrefix)
            || resource.contains("/") && !resource.contains("kubernetes.io/") && !resource.hasPrefix("requests.")
    }

    public static func == (one: ContainerDeviceRequests, other: ContainerDeviceRequests) -> Bool {
        one === other || one.containers == other.containers
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(containers) }
}

/// A container gets the devices of a request in place of a resource.
public struct ExtendedResourceMapping: Hashable, Sendable {
    public var container: String
    public var resource: String
    public var request: String
}

/// The claim that the scheduler makes for the resources of a pod.
public struct ExtendedResourceClaim: Hashable, Sendable {
    public var spec: DeviceClaimSpec
    public var mappings: [ExtendedResourceMapping]
}

/// The resources of a pod that device classes provide, on nodes that do not have them otherwise.
struct ExtendedDemand: Hashable, Sendable {
    let requests: ContainerDeviceRequests
    /// The names of the classes by resource.
    let classes: [String: String]

    /// Returns the claim for the resources that a node does not have otherwise; nil if it has all.
    func claim(on node: NodeDescription) -> ExtendedResourceClaim? {
        let resources = classes.keys.filter { node.allocatable[$0] <= 0 }.sorted()
        guard !resources.isEmpty else { return nil }
        var claim = ExtendedResourceClaim(spec: DeviceClaimSpec(requests: []), mappings: [])
        for resource in resources { add(resource, to: &claim) }
        claim.spec.requests.sort { $0.name < $1.name }
        return claim
    }

    /// Containers that end early use the devices of later ones. If these are too few, the request of the one that needs
    /// most beside them is for all.
    private func add(_ resource: String, to claim: inout ExtendedResourceClaim) {
        let containers = requests.containers
        func amount(_ index: Int) -> Int { Int(containers[index].requests[resource] ?? 0) }
        func name(_ index: Int) -> String {
            let position = containers[index].requests.keys.sorted().firstIndex(of: resource) ?? 0
            return "container-\(index)-request-\(position)"
        }
        func request(_ name: String, _ count: Int) -> DeviceRequest {
            DeviceRequest(name, [DeviceRequest.Choice(deviceClass: classes[resource] ?? "", count: count)])
        }
        func mapping(_ index: Int, to request: String) -> ExtendedResourceMapping {
            ExtendedResourceMapping(container: containers[index].name, resource: resource, request: request)
        }
        let asking = containers.indices.filter { amount($0) > 0 }
        let lasting = asking.filter { !containers[$0].endsEarly }
        for index in lasting {
            claim.spec.requests.append(request(name(index), amount(index)))
            claim.mappings.append(mapping(index, to: name(index)))
        }
        var extra: (name: String, count: Int)?
        var ofEarly: [ExtendedResourceMapping] = []
        for index in asking where containers[index].endsEarly {
            var missing = amount(index)
            for later in lasting where later > index && missing > 0 {
                ofEarly.append(mapping(index, to: name(later)))
                missing -= amount(later)
            }
            guard missing > 0 else { continue }
            ofEarly.append(mapping(index, to: ""))
            if missing > extra?.count ?? 0 { extra = (name(index), missing) }
        }
        if let extra {
            claim.spec.requests.append(request(extra.name, extra.count))
            for index in ofEarly.indices where ofEarly[index].request.isEmpty { ofEarly[index].request = extra.name }
        }
        claim.mappings += ofEarly
    }
}

extension DeviceTable {
    /// The resources of a pod that classes can provide; nil if there are none.
    func extendedDemand(of pod: PodDescription) -> ExtendedDemand? {
        guard let requests = pod.containerDevices else { return nil }
        var found: [String: String] = [:]
        for container in requests.containers {
            for (resource, amount) in container.requests where amount > 0 { found[resource] = className(of: resource) }
        }
        return found.isEmpty ? nil : ExtendedDemand(requests: requests, classes: found)
    }

    /// The class that provides a resource. Of several, the newest one, so that one can replace another.
    private func className(of resource: String) -> String? {
        if resource.hasPrefix(ContainerDeviceRequests.classPrefix) {
            let name = String(resource.dropFirst(ContainerDeviceRequests.classPrefix.count))
            return classes[name] == nil ? nil : name
        }
        let candidates = classes.filter { $0.value.extendedResource == resource }
        return candidates.min { one, other in
            one.value.createdAtSeconds != other.value.createdAtSeconds
                ? one.value.createdAtSeconds > other.value.createdAtSeconds : one.key < other.key
        }?.key
    }
}
