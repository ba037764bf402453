/// Finds all filters that exclude a node for a class of pods. Scheduling itself stops at the first one.
struct NodeExplainer {
    private typealias Node = PlacementExplanation.Node

    private let podClass: PodClass
    private let cache: ClassCache
    private let demand: NodeDemand
    private let domains: [DomainStatuses]
    /// By topology, the label of the domain with the fewest pods that count for a spread constraint.
    private var emptiest: [String: Label] = [:]

    /// - Parameter cache: The up-to-date cache of the class.
    init(_ podClass: PodClass, _ cache: ClassCache, _ table: borrowing NodeTable) {
        (self.podClass, self.cache, demand) = (podClass, cache, podClass.key.demand)
        domains = cache.domainFilters?.statuses ?? []
        for (topology, domain) in cache.domainFilters?.emptiestDomains ?? [] {
            let node = (0..<table.slotCount).first { topology.domain(of: $0) == domain }
            let value = node.flatMap { table.nodes[$0]?.description.labels[topology.key] }
            emptiest[topology.key] = value.map { Label(topology.key, $0) }
        }
    }

    /// Returns nil if there is no node at this index.
    func exclusion(
        of node: Int, _ table: borrowing NodeTable, _ devices: borrowing DeviceTable
    ) -> PlacementExplanation.Node? {
        guard let name = table.nodes[node]?.description.name else { return nil }
        var rejections: [(status: FilterStatus, topologyKey: String)] = []
        func add(_ status: FilterStatus) -> Bool {
            rejections.append((status, NodeDescription.hostnameLabel))
            return false
        }
        // Most nodes pass the filters that read the description, and copying it takes longer than all else here.
        if cache.demand?.statuses[node] != FilterStatus.feasible.rawValue,
            let description = table.nodes[node]?.description
        {
            demand.filter(description, table, add)
        }
        table.filter(NodeTrial(node), for: podClass, add)
        for domain in domains where domain.status(of: node) != .feasible {
            rejections.append((domain.status(of: node), domain.topology.key))
        }
        if let status = cache.devices?.status(of: node, devices, table), status != .feasible {
            rejections.append((status, NodeDescription.hostnameLabel))
        }
        rejections.sort { ($0.status.filter?.rawValue ?? 0) < ($1.status.filter?.rawValue ?? 0) }
        var found = Node(name: name)
        for (status, topologyKey) in rejections {
            switch status {
            case .resources: table.addShortages(on: node, for: podClass, to: &found)
            case .taint:
                let isCordoned = rejections.contains { $0.status == .unschedulable }
                for taint in table.nodes[node]?.description.taints ?? [] where demand.hasUntoleratedTaint(in: [taint]) {
                    // Uncordoning a node removes this taint.
                    if taint == .unschedulable, isCordoned { continue }
                    found.add(status, "node(s) had untolerated taint {\(taint.key): \(taint.value)}")
                    found.changes.add(.tolerate(taint))
                }
            default:
                for reason in table.reasons(for: status, NodeTrial(node), podClass) { found.add(status, reason) }
                for change in changes(for: status, topologyKey, on: node, table) { found.changes.add(change) }
            }
        }
        if found.obstacles.isEmpty, cache.status(of: node) == .feasible {
            let reason = cache.hasStrategyFailed ? RejectionText.strategyFailed : RejectionText.narrowed
            found.obstacles = [.init(filter: "Strategy", reason: reason)]
            found.changes.add(.otherStrategy)
        } else if found.obstacles.isEmpty {
            found.add(cache.status(of: node), "room is reserved for more important pods")
            found.changes.add(.addNode(like: name))
        }
        return found
    }

    /// What would make a node feasible that a filter rejects.
    ///
    /// - Parameter topologyKey: Of the domain that is rejected. For filters that judge single nodes, that of hosts.
    private func changes(
        for status: FilterStatus, _ topologyKey: String, on node: Int, _ table: borrowing NodeTable
    ) -> [PlacementChange] {
        guard let description = table.nodes[node]?.description else { return [] }
        switch status {
        case .unschedulable: return [.uncordon(node: description.name)]
        case .otherNodeName: return [.acceptNode(description.name)]
        case .affinity: return [changeOfAffinity(for: description)]
        case .ports:
            return podClass.key.hostPorts.filter { table.hasPortConflict(NodeTrial(node), [$0]) }.map { .otherPort($0) }
        case .devices:
            let requests = podClass.key.devices?.missing.flatMap(\.requests) ?? []
            let classes = Set(requests.flatMap { $0.choices.map(\.deviceClass) })
                .union(podClass.key.devices?.extended.map { $0.classes.values.map { $0 } } ?? [])
            return [.moreDevices(classes: classes.sorted())]
        case .claimElsewhere, .invalidPools, .deviceFailure: return [.otherClaims]
        case .disk, .claimInUse, .volumeLimit, .volumeBinding, .volumeZone: return [.otherVolumes]
        case .noSpreadTopology:
            return [.label(node: description.name, Labels(sorted: [Label(topologyKey, "")]))]
        case .spread: return [.addNodeIn(topologyKey: topologyKey, value: emptiest[topologyKey]?.value)]
        case .affinityToPods: return [.addPeer(topologyKey: topologyKey)]
        case .features: return [.declare(features: demand.features.subtracting(description.features).sorted())]
        default: return [.addNodeIn(topologyKey: topologyKey, value: nil)]
        }
    }

    private func changeOfAffinity(for node: NodeDescription) -> PlacementChange {
        let missing = demand.nodeSelector.sorted.filter { node.labels[$0.key] != $0.value }
        guard !missing.isEmpty, demand.required?.contains(where: { $0.matches(node) }) ?? true else {
            return .acceptNode(node.name)
        }
        return .label(node: node.name, Labels(sorted: missing))
    }
}

extension PlacementExplanation.Node {
    fileprivate mutating func add(_ status: FilterStatus, _ reason: String, missing: [ExtendedAmount] = []) {
        obstacles.append(
            PlacementExplanation.Obstacle(filter: status.filter?.name ?? "", reason: reason, missing: missing))
    }
}

extension NodeTable {
    /// Adds the resources of which a node has too little for a class of pods.
    fileprivate func addShortages(on node: Int, for podClass: PodClass, to found: inout PlacementExplanation.Node) {
        let name = found.name
        func add(_ resource: String, _ reason: String, missing: SaturatingInt) {
            found.add(.resources, reason, missing: [ExtendedAmount(resource, missing)])
        }
        let freePods = free(Self.podsRow, node)
        if freePods < 1 {
            add("pods", "Too many pods", missing: 1 - freePods)
            found.changes.add(.removePod(node: name))
        }
        func check(
            _ resource: String, _ reason: String, _ request: SaturatingInt, offered: SaturatingInt, free: SaturatingInt
        ) {
            guard request > 0, request > free else { return }
            let missing = request - free
            add(resource, reason, missing: missing)
            if missing < request {
                found.changes.add(.less(resource: resource, amount: missing), part: Double(missing) / Double(request))
            } else if request <= offered {
                found.changes.add(.addNode(like: name))
            } else {
                let excess = offered > 0 ? request - offered : request
                found.changes.add(.less(resource: resource, amount: excess))
                if offered > 0 { found.changes.add(.addNode(like: name)) }
            }
        }
        let requests = podClass.key.requests.exact
        func check(_ resource: String, _ reason: String, _ request: SaturatingInt, row: Int) {
            check(resource, reason, request, offered: allocatable[row * stride + node], free: free(row, node))
        }
        check("cpu", "Insufficient cpu", requests.milliCPU, row: Self.cpuRow)
        check("memory", "Insufficient memory", requests.memoryBytes, row: Self.memoryRow)
        check(
            "ephemeral-storage", "Insufficient ephemeral-storage", requests.ephemeralStorageBytes,
            row: Self.ephemeralStorageRow)
        for resource in requests.extended {
            let amounts = amounts(of: resource.name, node)
            check(
                resource.name, "Insufficient \(resource.name)", resource.amount, offered: amounts.offered,
                free: amounts.free)
        }
    }
}
