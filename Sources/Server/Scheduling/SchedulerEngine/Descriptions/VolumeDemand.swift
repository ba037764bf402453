public import VolumeMatching

/// The requirements of a pod's claims for its node.
public struct VolumeDemand: Hashable, Sendable {
    /// The nodes that reach its existing volumes. For each volume, one of the terms must match.
    public var present: [[NodeSelectorTerm]]
    /// Labels that nodes need because existing volumes have them.
    public var zones: [VolumeZoneRule]
    /// Its claims without a volume, those for the smallest volumes first.
    public var missing: [MissingVolume]

    public init(
        present: [[NodeSelectorTerm]] = [], zones: [VolumeZoneRule] = [], missing: [MissingVolume] = []
    ) {
        (self.present, self.zones, self.missing) = (present, zones, missing)
    }

    public var isEmpty: Bool { present.isEmpty && zones.isEmpty && missing.isEmpty }
}

/// A label of a volume that names its zones or region.
public struct VolumeZoneRule: Hashable, Sendable {
    public var key: String
    public var values: Set<String>

    public init(key: String, values: Set<String>) { (self.key, self.values) = (key, values) }
}

/// A volume that any claim may take when its pod gets a node.
public struct FreeVolume: Hashable, Sendable {
    public var traits: VolumeTraits
    public var labels: Labels
    /// The nodes that reach it: one of the terms must match; nil for all nodes.
    public var nodes: [NodeSelectorTerm]?

    public init(traits: VolumeTraits, labels: Labels = [:], nodes: [NodeSelectorTerm]? = nil) {
        self.traits = traits
        self.labels = labels
        self.nodes = nodes
    }
}

/// A claim that gets its volume when its pod has a node.
public struct MissingVolume: Hashable, Sendable {
    /// What the claim asks of a ``FreeVolume``.
    public struct Request: Hashable, Sendable {
        public var traits: VolumeTraits
        public var selector: LabelSelector

        public init(traits: VolumeTraits, selector: LabelSelector = LabelSelector([])) {
            self.traits = traits
            self.selector = selector
        }
    }

    /// A volume that is reserved for the claim.
    public struct Candidate: Hashable, Sendable {
        public var name: String
        /// The nodes that reach it: one of the terms must match; nil for all nodes.
        public var nodes: [NodeSelectorTerm]?

        public init(name: String, nodes: [NodeSelectorTerm]?) { (self.name, self.nodes) = (name, nodes) }
    }

    /// How new volumes are made for the claim.
    public struct Provisioning: Hashable, Sendable {
        /// The nodes for which they can be made: one of the terms must match; nil for all nodes.
        public var nodes: [NodeSelectorTerm]?
        /// The nodes near which there is enough storage: one of the selectors must match; nil if the driver does
        /// not report its capacity.
        public var capacity: [LabelSelector]?

        public init(nodes: [NodeSelectorTerm]? = nil, capacity: [LabelSelector]? = nil) {
            (self.nodes, self.capacity) = (nodes, capacity)
        }
    }

    /// The node for which a volume is being made.
    public var selectedNode: String?
    /// The best comes first.
    public var candidates: [Candidate]
    /// nil if the claim takes no free volume.
    public var request: Request?
    /// nil if volumes of its class are not made on demand.
    public var provisioning: Provisioning?

    public init(selectedNode: String? = nil, candidates: [Candidate] = [], provisioning: Provisioning? = nil) {
        (self.selectedNode, self.candidates, self.provisioning) = (selectedNode, candidates, provisioning)
    }
}
