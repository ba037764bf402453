/// A taint of a node. Pods that do not tolerate it avoid the node.
public struct Taint: Hashable, Sendable {
    public enum Effect: String, Hashable, Sendable {
        case noSchedule = "NoSchedule"
        case preferNoSchedule = "PreferNoSchedule"
        case noExecute = "NoExecute"
    }

    public var key: String
    public var value: String
    public var effect: Effect

    public init(_ key: String, _ value: String = "", _ effect: Effect) {
        self.key = key
        self.value = value
        self.effect = effect
    }

    /// The taint of a cordoned node, which is added shortly after the node is cordoned.
    static let unschedulable = Taint("node.kubernetes.io/unschedulable", "", .noSchedule)
}

/// The properties of a node that the scheduler uses.
public struct NodeDescription: Hashable, Sendable {
    public var name: String
    public var labels: Labels
    /// Empty while no strategy needs them.
    public var annotations: Labels = [:]
    public var taints: [Taint]
    /// spec.unschedulable: cordoned.
    public var isUnschedulable: Bool
    /// status.allocatable.
    public var allocatable: ResourceAmounts
    /// status.declaredFeatures.
    public var features: Set<String>
    /// status.images, each image under all its names.
    public var images: [NodeImage] = []
    /// Whether an annotation forbids emptying it.
    public var isOptedOut = false
    /// metadata.creationTimestamp, seconds since 1970.
    public var createdAtSeconds: Int64 = 0

    public init(
        name: String, labels: Labels = [:], taints: [Taint] = [],
        isUnschedulable: Bool = false, allocatable: ResourceAmounts, features: Set<String> = []
    ) {
        self.name = name
        self.labels = labels
        self.taints = taints
        self.isUnschedulable = isUnschedulable
        self.allocatable = allocatable
        self.features = features
    }

    public static let hostnameLabel = "kubernetes.io/hostname"
    public static let zoneLabel = "topology.kubernetes.io/zone"

    /// The zone from the node's labels, if set.
    public var zone: String? { labels[Self.zoneLabel] }
}
