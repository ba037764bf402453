/// How many nodes have pods, how full these nodes are, and how well workloads are spread.
public struct ClusterUse: Equatable, Sendable {
    public var nodes = 0
    /// Names of the nodes with a pod that does not belong to its node, as static pods and those of DaemonSets do.
    public var nodesInUse: [String] = []
    /// No fewer nodes have room for the requests of those pods.
    public var nodesMin = 0
    /// What pods request of the nodes in use, in percent.
    public var cpuPercent = 0
    public var memoryPercent = 0
    public var gpus = GPUCount()
    /// By the UID of the controller. Only workloads with several replicas on nodes.
    public var workloads: [String: WorkloadSpread] = [:]

    /// The workloads that are on one node or in one zone here, and were not `before`.
    public func redundancyLost(since before: ClusterUse) -> [WorkloadSpread] {
        workloads.compactMap { owner, spread in
            guard let earlier = before.workloads[owner] else { return nil }
            let isLost: Bool =
                spread.onlyNode != nil && earlier.onlyNode == nil || spread.onlyZone != nil && earlier.hasSeveralZones
            return isLost ? spread : nil
        }.sorted { ($0.name.namespace, $0.name.name) < ($1.name.namespace, $1.name.name) }
    }
}

/// The GPUs of a cluster, as extended resources or as devices.
public struct GPUCount: Equatable, Sendable {
    public var all: SaturatingInt = 0
    public var ofNodesInUse: SaturatingInt = 0
    /// A shared device counts once.
    public var requested: SaturatingInt = 0

    fileprivate mutating func add(_ count: SaturatingInt, requested used: SaturatingInt, isNodeInUse: Bool) {
        all += count
        requested += used
        if isNodeInUse { ofNodesInUse += count }
    }
}

/// Where the replicas of a workload run.
public struct WorkloadSpread: Equatable, Sendable {
    public var kind: String
    public var name: PodName
    public var replicas: Int
    /// nil if they are on several nodes.
    public var onlyNode: String?
    /// nil if they are in several zones, or if the cluster is not.
    public var onlyZone: String?
    var hasSeveralZones: Bool
    /// The largest part of them that is on one node.
    public var nodePercent = 0
    /// The largest part that is in one zone; 0 unless the cluster has several zones.
    public var zonePercent = 0
}

extension SchedulerEngine {
    public var use: ClusterUse {
        let inUse: [Int] = table.nodes.indices.filter { isInUse($0) }
        var use = ClusterUse(nodes: table.nodeCount)
        use.nodesInUse = inUse.compactMap { nodeName(at: $0) }
        use.nodesMin = nodesMin
        use.cpuPercent = percentRequested(NodeTable.cpuRow, of: inUse)
        use.memoryPercent = percentRequested(NodeTable.memoryRow, of: inUse)
        use.gpus = gpus(nodesInUse: Set(inUse))
        use.workloads = table.podsByOwner.compactMapValues { spread(of: $0) }
        return use
    }

    func isInUse(_ node: Int) -> Bool { table.nodes[node]?.pods.contains { $0.description.keepsNodeInUse } ?? false }

    private func percentRequested(_ row: Int, of nodes: [Int]) -> Int {
        let used: Double = nodes.reduce(0) { $0 + Double(table.requested[row * table.stride + $1]) }
        let all: Double = nodes.reduce(0) { $0 + Double(table.allocatable[row * table.stride + $1]) }
        return all > 0 ? Int(min(max(100 * used / all, 0), 1000).rounded()) : 0
    }

    /// For each resource, the number of largest nodes that hold what is requested of it. The highest of these.
    private var nodesMin: Int {
        var rooms: [[Double]] = Array(repeating: [], count: table.rowCount)
        var needs: [Double] = Array(repeating: 0, count: table.rowCount)
        for (node, info) in table.nodes.enumerated() {
            guard let info else { continue }
            var own: [Double] = Array(repeating: 0, count: table.rowCount)
            var ending: [Double] = own
            for pod in info.pods where !pod.description.keepsNodeInUse {
                for (row, amount) in table.rows(of: pod) {
                    if pod.description.belongsToNode {
                        own[row] += Double(amount)
                    } else {
                        ending[row] += Double(amount)
                    }
                }
            }
            for row in 0..<table.rowCount {
                let room: Double = max(0, Double(table.allocatable[row * table.stride + node]) - own[row])
                rooms[row].append(room)
                needs[row] += min(room, Double(table.requested[row * table.stride + node]) - own[row] - ending[row])
            }
        }
        return zip(rooms, needs).map { rooms, need in
            var left: Double = need
            return rooms.sorted(by: >).count { room in
                defer { left -= room }
                return left > 0
            }
        }.max() ?? 0
    }

    private func gpus(nodesInUse: Set<Int>) -> GPUCount {
        var count = GPUCount()
        var nodesWithResource: Set<Int> = []
        for (row, name) in table.resourceNames.enumerated() where name.namesGPUResource {
            for node in table.nodes.indices where table.allocatable[row * table.stride + node] > 0 {
                nodesWithResource.insert(node)
                count.add(
                    table.allocatable[row * table.stride + node], requested: table.requested[row * table.stride + node],
                    isNodeInUse: nodesInUse.contains(node))
            }
        }
        let allocated = Set(devices.claims.values.flatMap { $0.allocation?.devices ?? [] }.map(\.id))
        for slice in devices.slices.values where slice.driver.split(separator: ".").contains("gpu") {
            // A node may offer the same GPUs in both ways.
            guard case .named(let name) = slice.nodes, let node = table.indexByName[name],
                !nodesWithResource.contains(node)
            else { continue }
            let used: Int = slice.devices.count {
                allocated.contains(DeviceID(driver: slice.driver, pool: slice.pool, device: $0.name))
            }
            count.add(
                SaturatingInt(slice.devices.count), requested: SaturatingInt(used),
                isNodeInUse: nodesInUse.contains(node))
        }
        return count
    }

    /// Returns nil unless the pods are several replicas.
    private func spread(of pods: [PodEntry]) -> WorkloadSpread? {
        let nodes: [Int] = pods.compactMap(\.replicaNode)
        guard nodes.count > 1, let pod = pods.first?.description else { return nil }
        let isOneNode: Bool = nodes.allSatisfy { $0 == nodes[0] }
        let isOneZone: Bool = nodes.allSatisfy { table.zoneOfNode[$0] == table.zoneOfNode[nodes[0]] }
        var spread = WorkloadSpread(
            kind: pod.workload.kind, name: pod.workload.name,
            replicas: nodes.count, hasSeveralZones: !isOneZone)
        if isOneNode { spread.onlyNode = nodeName(at: nodes[0]) }
        if isOneZone, table.zoneCount > 1 { spread.onlyZone = table.nodes[nodes[0]]?.description.zone }
        func largestShare(_ places: [Int]) -> Int {
            100 * (Dictionary(places.map { ($0, 1) }, uniquingKeysWith: +).values.max() ?? 0) / places.count
        }
        spread.nodePercent = largestShare(nodes)
        if table.zoneCount > 1 { spread.zonePercent = largestShare(nodes.map { Int(table.zoneOfNode[$0]) }) }
        return spread
    }
}

extension PodEntry {
    /// The node of a replica that is not terminating; nil for other pods.
    var replicaNode: Int? {
        guard case .placed(let node) = state, description.isLongRunning, !description.isBeingDeleted else { return nil }
        return node
    }
}

extension NodeTable {
    /// What a pod requests, for the resources that have a row.
    func rows(of pod: PodEntry) -> [(row: Int, amount: SaturatingInt)] {
        let requests: ResourceAmounts = pod.podClass.key.requests.exact
        var rows: [(row: Int, amount: SaturatingInt)] = [
            (Self.cpuRow, requests.milliCPU), (Self.memoryRow, requests.memoryBytes),
            (Self.ephemeralStorageRow, requests.ephemeralStorageBytes), (Self.podsRow, 1),
        ]
        for resource in requests.extended {
            if let row = row(of: resource.name) { rows.append((row, resource.amount)) }
        }
        return rows
    }
}

extension String {
    /// Whether an extended resource counts whole GPUs, as `nvidia.com/gpu` and `gpu.intel.com/i915` do.
    var namesGPUResource: Bool {
        hasSuffix("/gpu") || self == "gpu.intel.com/i915" || self == "gpu.intel.com/xe"
    }
}
