/// A pod that leaves its node.
public struct PodMove: Equatable, Sendable {
    public var pod: PodName
    public var uid: String
    public var from: String
    /// A forecast, since the cluster's scheduler places the replacement. Empty if there is none.
    public var to: String
    /// The kind of imbalance that it reduces.
    public var balances: Imbalance.Reason?
    /// Whether the replacement starts before the pod is removed.
    public var surges = false
    /// Whether the target had no workload when the plan was made.
    public var opensNode = false

    /// Whether its purpose is that ``from`` has no workload.
    public var freesSource: Bool { balances == nil }

    public init(pod: PodName, uid: String, from: String, to: String) {
        self.pod = pod
        self.uid = uid
        self.from = from
        self.to = to
    }
}

/// What a consolidation plan may do.
public struct ConsolidationLimits: Equatable, Sendable {
    public var evictionsMax: Int
    public var evictionsPerNodeMax: Int
    /// UIDs of controllers whose pods stay, because a move has failed.
    public var sparedOwners: Set<String> = []
    /// If there are any, the plan moves pods off these nodes, and does nothing else.
    public var drainedNodes: Set<String> = []
    /// If there are any, the plan only judges them. It has a kept node, with the pod, for each that does not help.
    public var placed: [PlacedMove] = []
    /// From before the first move of the plan that ``placed`` belongs to.
    public var crowding = Crowding()
    public var options = PlanOptions()

    public init(evictionsMax: Int? = nil, evictionsPerNodeMax: Int? = nil) {
        self.evictionsMax = evictionsMax ?? .max
        self.evictionsPerNodeMax = evictionsPerNodeMax ?? .max
    }
}

/// The moves that free, drain or balance nodes.
public struct ConsolidationPlan: Equatable, Sendable {
    /// In the order of execution. The moves from one node are adjacent, and no pod moves twice.
    public var moves: [PodMove] = []
    public var freedNodes: [String] = []
    /// The nodes that stay in use, by name, and then the spare nodes. A drain has one element for each pod that stays.
    public var keptNodes: [KeptNode] = []
    /// The nodes without a workload that the plan starts to use.
    public var openedNodes: [String] = []
    /// The most serious first.
    public var risks: [PlanRisk] = []
    /// In descending order of what removing them would save.
    public var obstacles: [PlanObstacle] = []
    /// Empty unless the plan balances.
    public var imbalances: [Imbalance] = []
    public var nodeLoss: LossCheck?
    /// nil unless the cluster has several zones.
    public var zoneLoss: LossCheck?

    public init() {}
}

/// A workload whose pods are spread unevenly, or an overloaded node.
public struct Imbalance: Equatable, Sendable {
    public enum Reason: String, CaseIterable, Sendable {
        case topologySpread = "TopologySpread"
        case zones = "Zones"
        case nodes = "Nodes"
        case usage = "Usage"
    }

    public var reason: Reason
    /// `Deployment shop/web`, `Node node-1`
    public var subject: String
    /// The state before the plan.
    public var message: String
    /// Why the plan does not repair it completely; nil if it does.
    public var obstacle: String?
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
        case job = "Job"
        case criticalPod = "CriticalPod"
        case singleReplica = "SingleReplica"
        case lastEndpoint = "LastEndpoint"
        case workloadNotReady = "WorkloadNotReady"
        case sharedVolume = "SharedVolume"
        case softRule = "SoftRule"
        case topologySpread = "TopologySpread"
        case platform = "Platform"
        case idleGPUs = "IdleGPUs"
        case headroom = "Headroom"
        case usage = "Usage"
        case skew = "Skew"
        case outOfScope = "OutOfScope"
        case minAge = "MinAge"
        case nodeLoss = "NodeLoss"
        case noSurge = "NoSurge"
        case moving = "Moving"
    }

    public struct Cause: Equatable, Sendable {
        public var reason: Reason
        /// nil if the cause is not one pod.
        public var pod: PodName?
        /// The message without the pod's name.
        public var predicate: String
        /// The change to the pod's workload that removes the cause; nil if there is none.
        public var remedy: String?
        /// The permission that removes the cause.
        public var permission: PlanOptions.Permission?

        public var message: String { pod.map { "pod \($0) \(predicate)" } ?? predicate }

        init(_ reason: Reason, _ message: String) {
            self.reason = reason
            predicate = message
        }

        /// - Parameter predicate: Follows the pod's name in the message.
        init(
            _ reason: Reason, pod: PodName, _ predicate: String, remedy: String? = nil,
            or permission: PlanOptions.Permission? = nil
        ) {
            self.init(reason, predicate)
            self.remedy = remedy
            self.permission = permission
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
