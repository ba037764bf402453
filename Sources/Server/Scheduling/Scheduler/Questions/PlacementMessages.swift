import Kubernetes
import SchedulerEngine
import Wire

// Converts the engine's answers to objects of the API.

extension MartletSchedulingV1.PodPlacementStatus {
    init(_ explanation: PlacementExplanation) {
        self.init()
        feasibleNodes = explanation.feasibleCount
        totalNodes = explanation.nodes.count
        expectedUsage = explanation.expectedUsage?.quantities ?? [:]
        smallestChange = explanation.smallestChange?.text ?? (explanation.nodes.isEmpty ? "one node" : "")
        nodes = explanation.nodes.map(MartletSchedulingV1.NodePlacement.init)
    }
}

extension MartletSchedulingV1.NodePlacement {
    fileprivate init(_ node: PlacementExplanation.Node) {
        self.init()
        name = node.name
        guard node.isFeasible else {
            failed = node.obstacles.map(MartletSchedulingV1.FailedFilter.init)
            change = node.changes.text
            return
        }
        score = node.score
        usage = node.usage?.quantities ?? [:]
        scores = Dictionary(node.scores.map { ($0.name, $0.weight * $0.normalized) }, uniquingKeysWith: +)
    }
}

extension MartletSchedulingV1.FailedFilter {
    fileprivate init(_ obstacle: PlacementExplanation.Obstacle) {
        self.init()
        (name, reason) = (obstacle.filter, obstacle.reason)
        guard !obstacle.missing.isEmpty else { return }
        missing = Dictionary(
            obstacle.missing.map { ($0.name, Quantity($0.amount, of: $0.name)) }, uniquingKeysWith: { $1 })
    }
}

extension ResourceAmounts {
    fileprivate var quantities: [String: Quantity] {
        ["cpu": Quantity(milliCPU, of: "cpu"), "memory": .roundedUp(bytes: memoryBytes)]
    }
}

extension Quantity {
    /// - Parameter amount: In thousandths of a core for cpu, otherwise in whole units.
    fileprivate init(_ amount: SaturatingInt, of resource: String) {
        switch resource {
        case "cpu": self.init(milli: Int(amount))
        case "memory", "ephemeral-storage": self.init(Int(amount), format: .binarySI)
        default: self.init(Int(amount))
        }
    }

    /// Rounded up to a unit of 1024 that leaves at most four digits.
    fileprivate static func roundedUp(bytes: SaturatingInt) -> Quantity {
        var unit: SaturatingInt = 1
        while bytes / unit >= 10_000 { unit *= 1024 }
        let count: SaturatingInt = bytes / unit + (bytes % unit == 0 ? 0 : 1)
        return Quantity(Int(count * unit), format: .binarySI)
    }
}

extension PlacementChanges {
    /// `300m less cpu, tolerate taint dedicated=db:NoSchedule`
    var text: String { all.map(\.text).joined(separator: ", ") }
}

extension PlacementChange {
    var text: String {
        switch self {
        case .less(let resource, let amount):
            let isBytes = resource == "memory" || resource == "ephemeral-storage"
            let quantity = isBytes ? Quantity.roundedUp(bytes: amount) : Quantity(amount, of: resource)
            return "\(quantity.text) less \(resource)"
        case .tolerate(let taint):
            return "tolerate taint \(taint.key)\(taint.value.isEmpty ? "" : "=\(taint.value)"):\(taint.effect.rawValue)"
        case .label(let node, let labels):
            let said = labels.sorted.map { $0.value.isEmpty ? $0.key : "\($0.key)=\($0.value)" }
            return "label \(node) with \(said.joined(separator: ","))"
        case .acceptNode(let node): return "a node affinity that accepts \(node)"
        case .uncordon(let node): return "uncordon \(node)"
        case .otherPort(let port): return "another host port than \(port.port)"
        case .removePod(let node): return "one pod less on \(node)"
        case .addPeer(let key): return "a pod that its affinity selects \(Self.place(key))"
        case .addNode(let model): return "one more node like \(model)"
        case .addNodeIn(NodeDescription.hostnameLabel, _): return "one more node"
        case .addNodeIn(NodeDescription.zoneLabel, let zone):
            return "one more node in \(zone.map { "zone \($0)" } ?? "another zone")"
        case .addNodeIn(let key, let value):
            return "one more node with \(value.map { "\(key)=\($0)" } ?? "another \(key)")"
        case .otherVolumes: return "other volumes"
        case .moreDevices(let classes): return "free devices of class \(classes.joined(separator: ", "))"
        case .otherClaims: return "other claims for devices"
        case .otherStrategy: return "a strategy that accepts the node"
        case .declare(let features): return "a node with the features \(features.joined(separator: ", "))"
        }
    }

    private static func place(_ topologyKey: String) -> String {
        switch topologyKey {
        case NodeDescription.hostnameLabel: "on the node"
        case NodeDescription.zoneLabel: "in the zone"
        default: "where \(topologyKey) is the same"
        }
    }
}
