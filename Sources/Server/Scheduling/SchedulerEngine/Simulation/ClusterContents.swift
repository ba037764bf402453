/// All that decisions depend on, as plain values. Another engine can begin with it.
public struct ClusterContents: Sendable {
    public var nodes: [NodeDescription] = []
    /// By the node's name.
    public var nodeVolumes: [String: NodeVolumes] = [:]
    public var freeVolumes: [String: FreeVolume] = [:]
    public var namespaces: [String: Labels] = [:]
    /// The selectors of services, by namespace and name.
    public var services: [PodName: Labels] = [:]
    /// nil if the EndpointSlices may not be read.
    public var endpoints: ServiceEndpoints? = ServiceEndpoints()
    public var budgets: [PodName: DisruptionBudget] = [:]
    public var usage: ClusterUsage = ClusterUsage()
    /// The time of the contents, in seconds since 1970.
    public var nowSeconds: Int64 = 0
    public var devices = DeviceContents()
    public var pods: [PodDescription] = []
    /// The controllers of pods, by UID. Jobs and custom kinds are missing.
    public var owners: [String: OwnerDescription] = [:]
    /// By scheduler name.
    public var profiles: [String: SchedulerProfile] = [SchedulerProfile.defaultName: SchedulerProfile()]

    public init() {}

    /// Makes results independent of the order in which the objects were received.
    public mutating func sortByName() {
        nodes.sort { $0.name < $1.name }
        let names: [PodName] = pods.map(\.name)
        let order: [Int] = names.indices.sorted {
            (names[$0].namespace, names[$0].name) < (names[$1].namespace, names[$1].name)
        }
        pods = order.map { pods[$0] }
    }
}

/// The devices of a cluster, and the claims for them.
public struct DeviceContents: Sendable {
    public var selectors: any DeviceSelecting = NoDeviceSelectors()
    public var classes: [String: DeviceClassDescription] = [:]
    public var slices: [String: ResourceSliceDescription] = [:]
    /// By namespace and name.
    public var claims: [PodName: DeviceClaimDescription] = [:]

    public init() {}
}

extension PodDescription {
    /// The pod that a controller creates in its place: it has no node and waits.
    public var successor: PodDescription {
        var pod = self
        (pod.nodeName, pod.nominatedNode, pod.startedAtSeconds) = (nil, nil, nil)
        (pod.isBeingDeleted, pod.isPreempted, pod.isFinished) = (false, false, false)
        return pod
    }
}

extension SchedulerEngine {
    public func pod(named name: PodName) -> PodDescription? { pods[name]?.description }

    /// The name of the node at an index of a ``StrategyInput``.
    public func nodeName(at index: Int) -> String? {
        table.nodes.indices.contains(index) ? table.nodes[index]?.description.name : nil
    }

    /// The pods on a node, in the order in which they came.
    func pods(on node: String) -> [PodDescription] {
        guard let info = table.indexByName[node].flatMap({ table.nodes[$0] }) else { return [] }
        return info.pods.sorted { $0.number < $1.number }.map(\.description)
    }

    /// The nodes with their volumes, the budgets, and the pods. Namespaces and services are missing.
    public var contents: ClusterContents {
        var contents = ClusterContents()
        contents.nodes = table.nodes.compactMap { $0?.description }
        contents.nodeVolumes = table.volumes
        contents.freeVolumes = table.freeVolumes.byName
        contents.budgets = budgets
        contents.endpoints = endpoints
        contents.usage = clusterInputs.usage
        contents.profiles = configuration.profiles
        contents.devices = devices.contents
        // In the order in which they came, so that a simulation repeats itself.
        contents.pods = pods.values.sorted { $0.number < $1.number }.map { entry in
            var pod = entry.description
            pod.nodeName = entry.nodeName
            return pod
        }
        return contents
    }

    /// Changes the claims of a placement as if they were written, and makes the one that the scheduler would create.
    mutating func settle(_ placement: Placement) {
        for placed in placement.claims {
            guard let extended = placed.extended else { continue }
            var claim = DeviceClaimDescription(
                uid: "simulated \(placed.uid)", owner: placement.uid, spec: extended.spec, allocation: placed.allocation
            )
            claim.isForResources = true
            claim.users = [placement.uid]
            update(deviceClaim: claim, named: PodName(placement.pod.namespace, claim.uid), now: .zero)
        }
        applyAllocation(of: placement, now: .zero)
    }
}
