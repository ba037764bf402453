/// All that decisions depend on, as plain values. Another engine can begin with it.
public struct ClusterContents: Sendable {
    public var nodes: [NodeDescription] = []
    /// By the node's name.
    public var nodeVolumes: [String: NodeVolumes] = [:]
    public var namespaces: [String: Labels] = [:]
    /// The selectors of services, by namespace and name.
    public var services: [PodName: Labels] = [:]
    public var budgets: [PodName: DisruptionBudget] = [:]
    public var devices = DeviceContents()
    public var pods: [PodDescription] = []

    public init() {}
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

/// How many nodes have pods, and how full these nodes are.
public struct ClusterUse: Equatable, Sendable {
    public var nodes = 0
    /// Nodes with a pod that could run elsewhere. Those of DaemonSets cannot.
    public var nodesInUse = 0
    /// What pods request of the nodes in use, in percent.
    public var cpuPercent = 0
    public var memoryPercent = 0
}

extension PodDescription {
    /// Whether it can run on one node only, as the pods of DaemonSets do.
    public var isTiedToNode: Bool { demand.nodeNames != nil }

    /// The pod that a controller creates in its place: it has no node and waits.
    public var successor: PodDescription {
        var pod = self
        (pod.nodeName, pod.nominatedNode, pod.startedAtSeconds) = (nil, nil, nil)
        (pod.isTerminating, pod.isPreempted, pod.isFinished) = (false, false, false)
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
        contents.budgets = budgets
        contents.devices = devices.contents
        // In the order in which they came, so that a simulation repeats itself.
        contents.pods = pods.values.sorted { $0.number < $1.number }.map { entry in
            var pod = entry.description
            pod.nodeName = entry.nodeName
            return pod
        }
        return contents
    }

    public var use: ClusterUse {
        var use = ClusterUse(nodes: table.nodeCount)
        var (cpu, memory) = ((used: 0.0, all: 0.0), (used: 0.0, all: 0.0))
        for (node, info) in table.nodes.enumerated() {
            guard info?.pods.contains(where: { $0.podClass.nodeNames == nil }) == true else { continue }
            use.nodesInUse += 1
            func add(_ row: Int, to sum: inout (used: Double, all: Double)) {
                sum.used += Double(table.requested[row * table.stride + node])
                sum.all += Double(table.allocatable[row * table.stride + node])
            }
            add(NodeTable.cpuRow, to: &cpu)
            add(NodeTable.memoryRow, to: &memory)
        }
        func percent(_ sum: (used: Double, all: Double)) -> Int {
            sum.all > 0 ? Int(min(max(100 * sum.used / sum.all, 0), 1000).rounded()) : 0
        }
        (use.cpuPercent, use.memoryPercent) = (percent(cpu), percent(memory))
        return use
    }
}
