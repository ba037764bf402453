/// One change that removes an obstacle between a pod and a node.
public enum PlacementChange: Hashable, Sendable {
    /// The pod requests less of a resource. CPU is in thousandths of a core.
    case less(resource: String, amount: SaturatingInt)
    case tolerate(Taint)
    /// The node gets labels that the pod's node selector requires.
    case label(node: String, Labels)
    /// The pod's affinity accepts the node.
    case acceptNode(String)
    case uncordon(node: String)
    case otherPort(HostPort)
    /// A pod leaves the node.
    case removePod(node: String)
    /// A pod with the labels that the affinity requires runs in the node's domain.
    case addPeer(topologyKey: String)
    /// The cluster gets a node like this one, without pods.
    case addNode(like: String)
    /// The cluster gets a node in a domain of a topology; nil for a new domain.
    case addNodeIn(topologyKey: String, value: String?)
    /// The pod uses other volumes, or fewer.
    case otherVolumes
    /// The node declares features.
    case declare(features: [String])
    /// The node gets devices of these classes, or other claims free them.
    case moreDevices(classes: [String])
    /// The pod has other claims, or theirs have other devices.
    case otherClaims
    /// The cluster uses a strategy whose filter accepts the node.
    case otherStrategy

    /// How large the change is, for comparisons. Changes of the pod cost less than those of the cluster.
    fileprivate var cost: Double {
        switch self {
        case .less: 1
        case .tolerate, .otherPort: 1.1
        case .label, .acceptNode, .uncordon: 1.2
        case .removePod: 1.5
        case .addPeer, .addNode, .addNodeIn, .moreDevices: 2
        case .otherVolumes, .otherClaims, .declare, .otherStrategy: 3
        }
    }
}

/// All changes that are needed for a pod to fit on a node.
public struct PlacementChanges: Equatable, Sendable {
    public private(set) var all: [PlacementChange] = []
    private var cost = 0.0

    /// - Parameter part: For a request: the part of it that is too much, from 0 to 1.
    mutating func add(_ change: PlacementChange, part: Double = 1) {
        guard !all.contains(change) else { return }
        all.append(change)
        cost += change.cost * part
    }

    func isSmaller(than other: PlacementChanges) -> Bool {
        all.count != other.all.count ? all.count < other.all.count : cost < other.cost
    }
}
