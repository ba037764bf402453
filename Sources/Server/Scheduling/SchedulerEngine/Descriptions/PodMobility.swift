/// Whether a running pod may be moved to another node. Has no effect on where a pod is placed.
public struct PodMobility: Hashable, Sendable {
    /// A property of a pod that keeps it on its node.
    public enum Anchor: Hashable, Sendable {
        case daemonSet
        /// The kubelet runs it from a file.
        case staticPod
        case localData
        /// An annotation forbids its eviction.
        case optedOut
        case podGroup
        /// It runs to completion, and its controller is not known to replace it.
        case runsOnce
        /// It names its node, or a ResourceClaim that is not made for it.
        case pinned
    }

    /// nil if none of the pod's own properties keeps it on its node.
    public var anchor: Anchor?
    public var isReady = false
    /// Kind and name of its controller; empty without one.
    public var ownerKind = ""
    public var ownerName = ""

    public init() {}
}

extension PodDescription {
    /// Whether it can run on one node only.
    public var isTiedToNode: Bool { belongsToNode || demand.nodeNames != nil }

    /// Whether it exists only because its node does, as static pods and the pods of DaemonSets do.
    var belongsToNode: Bool {
        switch mobility.anchor {
        case .daemonSet, .staticPod: true
        case nil: demand.nodeNames != nil
        default: false
        }
    }

    /// Whether its node cannot be removed while it runs there.
    var keepsNodeInUse: Bool { !isTerminating && !belongsToNode }
}
