/// The result of scheduling the waiting pods of a group together: nodes for enough of them, or for none.
public struct PodGroupResult: Equatable, Sendable {
    /// Namespace and name.
    public var group: PodName
    public var uid: String
    /// Empty if fewer pods than the group requires would have a node.
    public var placements: [Placement] = []
    /// All others.
    public var rejections: [Rejection] = []

    public var isPlaced: Bool { !placements.isEmpty }
}
