/// A group of pods that name it.
public struct PodGroupDescription: Equatable, Sendable {
    public var uid: String
    /// How many of its pods must have a node at the same time; 0 if each is placed for itself.
    public var minCount: Int
    /// The node label that must be equal for all of its pods; nil for any nodes.
    public var topologyKey: String?
    /// The priority of all of its pods; nil if each has its own.
    public var priority: Int32?
    /// Whether more important pods can only replace all of its pods, not single ones.
    public var isDisruptedWhole: Bool
    /// The device claims that its pods share. Those from templates have no name.
    public var claims: [PodDeviceClaims.Claim] = []

    public init(
        uid: String, minCount: Int, topologyKey: String? = nil, priority: Int32? = nil, isDisruptedWhole: Bool = false
    ) {
        (self.uid, self.minCount, self.topologyKey) = (uid, minCount, topologyKey)
        (self.priority, self.isDisruptedWhole) = (priority, isDisruptedWhole)
    }

    /// Whether a ResourceClaim of one of its pods is the group's: both ask for it in the same way.
    func shares(_ name: PodName, with pod: PodDescription) -> Bool {
        pod.deviceClaims?.claims.contains { claim in
            claim.name == name.name
                && claims.contains {
                    $0.label == claim.label && $0.template == claim.template && ($0.name ?? name.name) == name.name
                }
        } ?? false
    }
}

/// Nodes with the same value of a label.
struct NodeDomain: Hashable, Sendable {
    var key: String
    /// Nil for no node.
    var value: String?

    func contains(_ node: NodeDescription) -> Bool { value != nil && node.labels[key] == value }
}
