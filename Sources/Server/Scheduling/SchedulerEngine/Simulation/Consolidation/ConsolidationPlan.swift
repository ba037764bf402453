/// The eviction of a pod, and the node for its replacement.
public struct PodMove: Equatable, Sendable {
    public var pod: PodName
    public var uid: String
    public var from: String
    public var to: String
    /// The waiting pod that gets the room on ``from``; nil if the move helps to free that node.
    public var makesRoomFor: PodName?

    public init(pod: PodName, uid: String, from: String, to: String, makesRoomFor: PodName? = nil) {
        self.pod = pod
        self.uid = uid
        self.from = from
        self.to = to
        self.makesRoomFor = makesRoomFor
    }
}

/// What a consolidation plan may do.
public struct ConsolidationLimits: Equatable, Sendable {
    public var evictionsMax: Int
    public var evictionsPerNodeMax: Int
    /// UIDs of controllers whose pods stay, because a move has failed.
    public var sparedOwners: Set<String> = []

    public init(evictionsMax: Int? = nil, evictionsPerNodeMax: Int? = nil) {
        self.evictionsMax = evictionsMax ?? .max
        self.evictionsPerNodeMax = evictionsPerNodeMax ?? .max
    }
}

/// The moves that make room for waiting pods and free nodes.
public struct ConsolidationPlan: Equatable, Sendable {
    /// In the order of execution. The moves from one node are adjacent, and no pod moves twice.
    public var moves: [PodMove] = []
    public var freedNodes: [String] = []
    /// The nodes that stay in use, by name.
    public var keptNodes: [KeptNode] = []

    public init() {}
}

/// A node that a plan does not free.
public struct KeptNode: Equatable, Sendable {
    public enum Reason: String, Sendable {
        case noRoom = "NoRoom"
        case receivesPods = "ReceivesPods"
        case evictionLimit = "EvictionLimit"
        case disruptionBudget = "DisruptionBudget"
        case redundancy = "Redundancy"
        case noController = "NoController"
        case otherScheduler = "OtherScheduler"
        case localData = "LocalData"
        case optedOut = "OptedOut"
        case podGroup = "PodGroup"
        case extender = "Extender"
        case pinned = "Pinned"
        case pendingPod = "PendingPod"
        case controlPlane = "ControlPlane"
        case nodeNotReady = "NodeNotReady"
        case recentFailure = "RecentFailure"
    }

    public struct Cause: Equatable, Sendable {
        public var reason: Reason
        /// nil if the cause is not one pod.
        public var pod: PodName?
        public var message: String

        init(_ reason: Reason, _ message: String) {
            self.reason = reason
            self.message = message
        }

        /// - Parameter predicate: Follows the pod's name in the message.
        init(_ reason: Reason, pod: PodName, _ predicate: String) {
            self.init(reason, "pod \(pod) \(predicate)")
            self.pod = pod
        }
    }

    public var name: String
    public var cause: Cause
}

extension Int {
    /// `1 pod`, `2 pods`
    package func counting(_ noun: String) -> String { "\(self) \(noun)\(self == 1 ? "" : "s")" }
}
