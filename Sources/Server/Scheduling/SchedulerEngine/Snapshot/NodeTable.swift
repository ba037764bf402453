/// All nodes as arrays. Each resource has a row with one element for each node.
///
/// A node keeps its index until it is removed. Free indices are reused.
struct NodeTable: ~Copyable {
    /// The data of one node that is not stored in rows.
    struct NodeInfo {
        var description: NodeDescription
        /// Pods bound to the node or with a binding in progress, in no order.
        var pods: [PodEntry] = []
        /// Requests of its pods for resources without a row.
        fileprivate(set) var requestedWithoutRow: [String: SaturatingInt] = [:]

        fileprivate mutating func remove(_ pod: PodEntry) -> Bool {
            guard let index = pods.firstIndex(where: { $0 === pod }) else { return false }
            pods.swapAt(index, pods.count - 1)
            pods.removeLast()
            return true
        }
    }

    static let cpuRow = 0
    static let memoryRow = 1
    static let ephemeralStorageRow = 2
    static let podsRow = 3
    /// Largest number of extended resources with a row. Strategies see only these. Others are counted for each
    /// node, because a row uses memory for every node.
    static let extendedRowsMax = 128

    /// Nodes in zones above this number are treated as if they had no zone.
    static let zonesMax = 4096

    private(set) var nodes: [NodeInfo?] = []
    private(set) var indexByName: [String: Int] = [:]
    private(set) var nodeIndex: NodeIndex = NodeIndex()
    private var freeSlots: [Int] = []
    /// Capacity for nodes; a multiple of 64.
    private(set) var stride = 64
    /// Increases when the size of the arrays changes.
    private(set) var shape = 0

    private(set) var resourceNames = ["cpu", "memory", "ephemeral-storage", "pods"]
    private var rowByName: [String: Int] = [:]
    /// Element [row * stride + node].
    private(set) var allocatable = AmountColumn(count: 64 * 4)
    private(set) var requested = AmountColumn(count: 64 * 4)
    /// Rows for cpu and memory only.
    private(set) var scoringRequested = AmountColumn(count: 64 * 2)
    /// Nodes on which a sum of requests has saturated. No pod can be subtracted from it, so the others are added again.
    private(set) var saturatedNodes: Set<Int> = []
    private(set) var zoneOfNode = Column<Int32>(count: 64)
    /// Number of pods that can run on this node only.
    private(set) var tiedPods = Column<Int32>(count: 64)
    private var zoneByName: [String: Int32] = [:]

    /// Number of pods on nodes by priority.
    private var podsByPriority: [Int32: Int] = [:]
    /// Pods on nodes by the UID of their controller, in no order.
    private(set) var podsByOwner: [String: [PodEntry]] = [:]
    /// Pods on nodes by their class, in no order.
    private(set) var podsByClass: [ClassPods] = []
    /// Those classes by each label that selectors read.
    private(set) var classesByLabel: [Label: Set<PodClass>] = [:]

    struct ClassPods {
        let podClass: PodClass
        fileprivate(set) var pods: [PodEntry] = []
    }

    /// Number of pods on nodes that use a claim.
    private(set) var claimUsers: [ClaimReference: Int] = [:]
    private(set) var images = ImageTable()
    /// The volumes of CSI drivers by the node's name, which may be received before the node.
    private(set) var volumes: [String: NodeVolumes] = [:]
    private(set) var freeVolumes: FreeVolumes = FreeVolumes()

    /// Changes of nodes: of their descriptions, or of their pods.
    private(set) var changes = ChangeLog()
    /// Changes of nodes' descriptions, and of the free volumes that they reach.
    private(set) var descriptionChanges = ChangeLog()
    /// Nodes that may have become feasible for more pods since ``drainImproved()``.
    private(set) var improved: [Int] = []
    private var isImproved = Column<UInt8>(count: 64)
    /// Number of nodes with a PreferNoSchedule taint. If it is 0, no column for these taints is needed.
    private(set) var nodesWithAvoidedTaint = 0

    var nodeCount: Int { indexByName.count }
    /// Length of ``nodes``, indices without a node included.
    var slotCount: Int { nodes.count }
    var zoneCount: Int { zoneByName.count }
    var rowCount: Int { resourceNames.count }

    /// Of the pods on nodes; nil if there are none.
    var lowestPriority: Int32? { podsByPriority.keys.min() }

    /// The row of an extended resource, or nil.
    func row(of extended: String) -> Int? { rowByName[extended] }

    /// A node's total and free amount of an extended resource.
    func amounts(of extended: String, _ node: Int) -> (offered: SaturatingInt, free: SaturatingInt) {
        if let row = rowByName[extended] {
            return (allocatable[row * stride + node], free(row, node))
        }
        guard let info = nodes[node] else { return (0, 0) }
        let offered = info.description.allocatable[extended]
        return (offered, offered - (info.requestedWithoutRow[extended] ?? 0))
    }

    @inline(__always)
    func free(_ row: Int, _ node: Int) -> SaturatingInt {
        allocatable[row * stride + node] - requested[row * stride + node]
    }
}

// MARK: - Nodes

extension NodeTable {
    /// Adds or replaces a node. - Returns: its index.
    mutating func upsert(_ description: NodeDescription) -> Int {
        let node: Int
        if let known = indexByName[description.name], let info = nodes[known] {
            if info.description == description { return known }
            if info.description.hasAvoidedTaint { nodesWithAvoidedTaint -= 1 }
            if info.description.images != description.images {
                images.remove(info.description.images, from: known)
                images.add(description.images, on: known)
            }
            nodeIndex.update(known, from: info.description, to: description)
            nodes[known]?.description = description
            node = known
        } else {
            node = allocateSlot(description)
            nodeIndex.update(node, from: nil, to: description)
            images.add(description.images, on: node)
        }
        if description.hasAvoidedTaint { nodesWithAvoidedTaint += 1 }
        write(description.allocatable, at: node)
        zoneOfNode[node] = description.zone.map { zone(named: $0) } ?? -1
        descriptionChanges.append(node)
        touch(node, improves: true)
        return node
    }

    /// Removes a node. - Returns: its pods.
    mutating func remove(_ name: String) -> [PodEntry] {
        guard let node = indexByName.removeValue(forKey: name), let info = nodes[node] else {
            return []
        }
        if info.description.hasAvoidedTaint { nodesWithAvoidedTaint -= 1 }
        images.remove(info.description.images, from: node)
        nodeIndex.update(node, from: info.description, to: nil)
        nodes[node] = nil
        freeSlots.append(node)
        for row in 0..<rowCount { allocatable[row * stride + node] = 0 }
        clearRequests(on: node)
        (zoneOfNode[node], tiedPods[node]) = (-1, 0)
        descriptionChanges.append(node)
        touch(node, improves: false)
        for pod in info.pods { unlist(pod) }
        return info.pods
    }

    /// Records that a pod is no longer nominated to a node, so that others may fit there.
    mutating func removeNomination(on name: String) {
        if let node = indexByName[name] { touch(node, improves: true) }
    }

    /// Records that a pod is nominated to a node, so that others may no longer fit there.
    mutating func addNomination(on name: String) {
        if let node = indexByName[name] { touch(node, improves: false) }
    }

    /// - Parameter volumes: nil if nothing is known any more.
    mutating func update(_ volumes: NodeVolumes?, ofNode name: String) {
        guard self.volumes[name] != volumes else { return }
        self.volumes[name] = volumes
        if let node = indexByName[name] { touch(node, improves: true) }
    }

    /// - Parameter volume: nil if it is no longer free.
    mutating func update(_ volume: FreeVolume?, named name: String) {
        guard freeVolumes.byName[name] != volume else { return }
        touchNodes(reaching: name, improves: false)
        freeVolumes.update(volume, named: name)
        touchNodes(reaching: name, improves: true)
    }

    private mutating func set(_ volumes: [String?], areTaken: Bool) {
        for case let name? in volumes {
            freeVolumes.set(name, isTaken: areTaken)
            touchNodes(reaching: name, improves: !areTaken)
        }
    }

    private mutating func touchNodes(reaching name: String, improves: Bool) {
        guard let volume = freeVolumes.byName[name] else { return }
        mask(ofAny: volume.nodes).forEachNode { node in
            guard node < nodes.count, nodes[node] != nil else { return }
            descriptionChanges.append(node)
            touch(node, improves: improves)
        }
    }

    private mutating func allocateSlot(_ description: NodeDescription) -> Int {
        let node: Int
        if let free = freeSlots.popLast() {
            node = free
            nodes[node] = NodeInfo(description: description)
        } else {
            node = nodes.count
            nodes.append(NodeInfo(description: description))
            if nodes.count > stride { reshape(stride: stride * 2, rows: rowCount) }
        }
        indexByName[description.name] = node
        return node
    }

    private mutating func write(_ amounts: ResourceAmounts, at node: Int) {
        for resource in amounts.extended where rowByName[resource.name] == nil {
            guard rowByName.count < Self.extendedRowsMax else { break }
            reshape(stride: stride, rows: rowCount + 1)
            moveToRow(rowCount, resource.name)
            rowByName[resource.name] = rowCount
            resourceNames.append(resource.name)
        }
        allocatable[Self.cpuRow * stride + node] = amounts.milliCPU
        allocatable[Self.memoryRow * stride + node] = amounts.memoryBytes
        allocatable[Self.ephemeralStorageRow * stride + node] = amounts.ephemeralStorageBytes
        allocatable[Self.podsRow * stride + node] = amounts.pods
        for (name, row) in rowByName { allocatable[row * stride + node] = amounts[name] }
    }

    /// Moves the requests for a resource to its new row. Pods may have requested it before a node offered it.
    private mutating func moveToRow(_ row: Int, _ name: String) {
        for node in nodes.indices {
            let amount = nodes[node]?.requestedWithoutRow.removeValue(forKey: name)
            requested[row * stride + node] = amount ?? 0
        }
    }

    private mutating func zone(named name: String) -> Int32 {
        if let known = zoneByName[name] { return known }
        if zoneByName.count == Self.zonesMax { renumberZones() }
        guard zoneByName.count < Self.zonesMax else { return -1 }
        let zone = Int32(zoneByName.count)
        zoneByName[name] = zone
        return zone
    }

    /// Removes the zones without nodes.
    private mutating func renumberZones() {
        zoneByName.removeAll()
        for (node, info) in nodes.enumerated() {
            guard let name = info?.description.zone else { continue }
            let zone = zoneByName[name] ?? Int32(zoneByName.count)
            zoneByName[name] = zone
            zoneOfNode[node] = zone
        }
        shape += 1
    }

    private mutating func reshape(stride newStride: Int, rows: Int) {
        func moved(_ old: AmountColumn, rows oldRows: Int, to newRows: Int) -> AmountColumn {
            let new = AmountColumn(count: newStride * newRows)
            for row in 0..<oldRows {
                for node in 0..<stride { new[row * newStride + node] = old[row * stride + node] }
            }
            return new
        }
        allocatable = moved(allocatable, rows: rowCount, to: rows)
        requested = moved(requested, rows: rowCount, to: rows)
        scoringRequested = moved(scoringRequested, rows: 2, to: 2)
        if newStride != stride {
            let (zones, flags) = (Column<Int32>(count: newStride), Column<UInt8>(count: newStride))
            let tied = Column<Int32>(count: newStride)
            for node in 0..<stride {
                zones[node] = zoneOfNode[node]
                flags[node] = isImproved[node]
                tied[node] = tiedPods[node]
            }
            (zoneOfNode, isImproved, tiedPods) = (zones, flags, tied)
        }
        stride = newStride
        shape += 1
    }
}

// MARK: - Pods

extension NodeTable {
    mutating func add(_ pod: PodEntry, to node: Int) {
        nodes[node]?.pods.append(pod)
        list(pod)
        if let demand = pod.description.demand.volumes, let description = nodes[node]?.description,
            case .success(let volumes) = demand.plan(on: description, freeVolumes)
        {
            pod.placedVolumes = volumes
            set(volumes, areTaken: true)
        }
        if pod.isTied { tiedPods[node] += 1 }
        account(pod, on: node, sign: 1)
        touch(node, improves: false)
    }

    mutating func remove(_ pod: PodEntry, from node: Int) {
        precondition(nodes[node]?.remove(pod) == true, "a pod is taken from a node it is not on")
        unlist(pod)
        if pod.isTied { tiedPods[node] -= 1 }
        if saturatedNodes.contains(node) {
            clearRequests(on: node)
            for other in nodes[node]?.pods ?? [] { account(other, on: node, sign: 1) }
        } else {
            account(pod, on: node, sign: -1)
        }
        touch(node, improves: true)
    }

    /// Gives a node other pods and their sums, for a strategy's input. The caller must put the old pods back, because
    /// the lists of the whole cluster keep them.
    mutating func replacePods(on node: Int, with pods: [PodEntry]) {
        nodes[node]?.pods = pods
        tiedPods[node] = Int32(pods.count { $0.isTied })
        clearRequests(on: node)
        for pod in pods { account(pod, on: node, sign: 1) }
        touch(node, improves: false)
    }

    private mutating func clearRequests(on node: Int) {
        for row in 0..<rowCount { requested[row * stride + node] = 0 }
        for row in 0..<2 { scoringRequested[row * stride + node] = 0 }
        nodes[node]?.requestedWithoutRow = [:]
        saturatedNodes.remove(node)
    }

    private mutating func account(_ pod: PodEntry, on node: Int, sign: SaturatingInt) {
        var largest: SaturatingInt = 0
        func count(_ column: AmountColumn, _ row: Int, _ amount: SaturatingInt) {
            let sum: SaturatingInt = column[row * stride + node] + sign * amount
            column[row * stride + node] = sum
            largest = max(largest, sum)
        }
        let requests = pod.description.requests
        count(requested, Self.cpuRow, requests.exact.milliCPU)
        count(requested, Self.memoryRow, requests.exact.memoryBytes)
        count(requested, Self.ephemeralStorageRow, requests.exact.ephemeralStorageBytes)
        count(requested, Self.podsRow, 1)
        for resource in requests.exact.extended {
            if let row = rowByName[resource.name] {
                count(requested, row, resource.amount)
            } else {
                let before: SaturatingInt = nodes[node]?.requestedWithoutRow[resource.name] ?? 0
                let sum: SaturatingInt = before + sign * resource.amount
                nodes[node]?.requestedWithoutRow[resource.name] = sum == 0 ? nil : sum
                largest = max(largest, sum)
            }
        }
        count(scoringRequested, Self.cpuRow, requests.scoringMilliCPU)
        count(scoringRequested, Self.memoryRow, requests.scoringMemoryBytes)
        if largest == .max { saturatedNodes.insert(node) }
    }

    private mutating func list(_ pod: PodEntry) {
        countClaims(pod, sign: 1)
        podsByPriority[pod.description.priority, default: 0] += 1
        listInClass(pod)
        guard let owner = pod.description.owner else { return }
        pod.ownerIndex = podsByOwner[owner]?.count ?? 0
        podsByOwner[owner, default: []].append(pod)
    }

    private mutating func unlist(_ pod: PodEntry) {
        countClaims(pod, sign: -1)
        set(exchange(&pod.placedVolumes, with: []), areTaken: false)
        let priority = pod.description.priority
        let others = podsByPriority[priority, default: 1] - 1
        podsByPriority[priority] = others == 0 ? nil : others
        unlistInClass(pod)
        guard let owner = pod.description.owner, let last = podsByOwner[owner]?.popLast() else { return }
        if last !== pod {
            podsByOwner[owner]?[pod.ownerIndex] = last
            last.ownerIndex = pod.ownerIndex
        }
        if podsByOwner[owner]?.isEmpty == true { podsByOwner[owner] = nil }
    }

    private mutating func listInClass(_ pod: PodEntry) {
        let podClass = pod.podClass
        if podClass.placedIndex < 0 {
            podClass.placedIndex = podsByClass.count
            podsByClass.append(ClassPods(podClass: podClass))
            for label in podClass.key.labels.sorted { classesByLabel[label, default: []].insert(podClass) }
        }
        pod.classIndex = podsByClass[podClass.placedIndex].pods.count
        podsByClass[podClass.placedIndex].pods.append(pod)
    }

    private mutating func unlistInClass(_ pod: PodEntry) {
        let (podClass, place) = (pod.podClass, pod.podClass.placedIndex)
        guard place >= 0, pod.classIndex >= 0, let last = podsByClass[place].pods.popLast() else { return }
        if last !== pod {
            podsByClass[place].pods[pod.classIndex] = last
            last.classIndex = pod.classIndex
        }
        pod.classIndex = -1
        guard podsByClass[place].pods.isEmpty, let lastClass = podsByClass.popLast() else { return }
        if lastClass.podClass !== podClass {
            podsByClass[place] = lastClass
            lastClass.podClass.placedIndex = place
        }
        podClass.placedIndex = -1
        for label in podClass.key.labels.sorted { classesByLabel.remove(podClass, from: label) }
    }

    /// Calls `change`, which gives a pod another class. The pod may be on a node.
    mutating func reassign(_ pod: PodEntry, _ change: () -> Void) {
        guard pod.classIndex >= 0 else { return change() }
        unlistInClass(pod)
        change()
        listInClass(pod)
    }

    private mutating func countClaims(_ pod: PodEntry, sign: Int) {
        for name in pod.description.volumes.claims {
            let claim = ClaimReference(namespace: pod.description.name.namespace, name: name)
            let users = claimUsers[claim, default: 0] + sign
            claimUsers[claim] = users == 0 ? nil : users
        }
    }

    private mutating func touch(_ node: Int, improves: Bool) {
        changes.append(node)
        guard improves, isImproved[node] == 0 else { return }
        isImproved[node] = 1
        improved.append(node)
    }

    /// Returns the nodes that may have become feasible for more pods, and clears the list.
    mutating func drainImproved() -> [Int] {
        defer { improved.removeAll(keepingCapacity: true) }
        for node in improved { isImproved[node] = 0 }
        return improved
    }
}

/// Namespace and name of a claim.
struct ClaimReference: Hashable {
    var namespace: String
    var name: String
}

extension PodEntry {
    /// Whether it can run on one node only.
    fileprivate var isTied: Bool { podClass.nodeNames != nil || description.mobility.isPartOfNode }
}

extension NodeDescription {
    fileprivate var hasAvoidedTaint: Bool { taints.contains { $0.effect == .preferNoSchedule } }
}
