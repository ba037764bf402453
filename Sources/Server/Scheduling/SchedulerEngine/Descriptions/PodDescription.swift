/// Namespace and name of a pod.
public struct PodName: Hashable, Sendable, CustomStringConvertible {
    public var namespace: String
    public var name: String

    public init(_ namespace: String, _ name: String) {
        self.namespace = namespace
        self.name = name
    }

    public var description: String { "\(namespace)/\(name)" }
}

/// A pod's toleration of a taint.
public struct Toleration: Hashable, Sendable {
    public enum Operator: String, Hashable, Sendable {
        case equal = "Equal"
        case exists = "Exists"
    }

    /// Empty for any key.
    public var key: String
    public var `operator`: Operator
    public var value: String
    /// nil for any effect.
    public var effect: Taint.Effect?

    public init(
        key: String = "", operator: Operator = .equal, value: String = "",
        effect: Taint.Effect? = nil
    ) {
        self.key = key
        self.operator = `operator`
        self.value = value
        self.effect = effect
    }

    public func tolerates(_ taint: Taint) -> Bool {
        if let effect, effect != taint.effect { return false }
        if !key.isEmpty, key != taint.key { return false }
        return `operator` == .exists || value == taint.value
    }
}

/// A host port that a pod requests.
public struct HostPort: Hashable, Sendable {
    /// Empty or "0.0.0.0" for every address of the node.
    public var address: String
    public var networkProtocol: String
    public var port: Int32

    public init(address: String = "", networkProtocol: String = "TCP", port: Int32) {
        self.address = address.isEmpty ? "0.0.0.0" : address
        self.networkProtocol = networkProtocol.isEmpty ? "TCP" : networkProtocol
        self.port = port
    }

    /// Whether two pods with these ports cannot run on the same node.
    public func conflicts(with other: HostPort) -> Bool {
        port == other.port && networkProtocol == other.networkProtocol
            && (address == other.address || address == "0.0.0.0" || other.address == "0.0.0.0")
    }
}

/// A pod's requirements for its node that do not depend on other pods.
public struct NodeDemand: Hashable, Sendable {
    public var nodeSelector: Labels
    /// Required node affinity: one of the terms must match. nil for none.
    public var required: [NodeSelectorTerm]?
    public var preferred: [PreferredTerm]
    public var tolerations: [Toleration]
    /// The name of the only possible node. Pods with spec.nodeName are not scheduled, so this is used only to
    /// check whether a pod would fit on a node.
    public var nodeName: String?
    /// The requirements of its volumes; nil for none.
    public var volumes: VolumeDemand?
    /// Features that the node must declare.
    public var features: Set<String>
    /// Why the pod cannot run on any node yet; nil if that depends on the node.
    public var obstacle: String?
    /// Why its claims for devices prevent it from running on any node. The engine sets it.
    var deviceObstacle: String?
    /// What the profile of the pod's scheduler name adds. The engine sets it.
    var profile = ProfileDemand()
    /// Where the other pods of its group are; nil for any nodes. The engine sets it.
    var domain: NodeDomain?

    public init(
        nodeSelector: Labels = [:], required: [NodeSelectorTerm]? = nil,
        preferred: [PreferredTerm] = [], tolerations: [Toleration] = [],
        nodeName: String? = nil, volumes: VolumeDemand? = nil, features: Set<String> = [],
        obstacle: String? = nil
    ) {
        self.nodeSelector = nodeSelector
        self.required = required
        self.preferred = preferred
        self.tolerations = tolerations
        self.nodeName = nodeName
        self.volumes = volumes
        self.features = features
        self.obstacle = obstacle
    }
}

/// The properties of a pod that the scheduler uses.
public struct PodDescription: Sendable {
    public var name: PodName
    public var uid: String
    public var labels: Labels
    /// spec.nodeName: the node that the pod is bound to, if any.
    public var nodeName: String?
    public var schedulerName: String
    public var priority: Int32
    /// spec.preemptionPolicy is not Never.
    public var mayPreempt: Bool
    /// metadata.creationTimestamp, seconds since 1970.
    public var createdAtSeconds: Int64
    /// status.startTime, seconds since 1970; nil if it has not started.
    public var startedAtSeconds: Int64?
    /// status.nominatedNodeName: the node on which room is being made for it.
    public var nominatedNode: String?
    /// spec.schedulingGates is not empty.
    public var isGated: Bool
    /// Whether an extender filters or scores its nodes.
    public var needsExtenders: Bool = false
    /// metadata.deletionTimestamp is set.
    public var isBeingDeleted: Bool
    /// It is terminating because a scheduler made room for a more important pod.
    public var isPreempted: Bool
    /// status.phase is Succeeded or Failed: the pod uses no resources.
    public var isFinished: Bool
    public var demand: NodeDemand
    public var requests: PodRequests
    public var hostPorts: [HostPort]
    /// UID of its controller.
    public var owner: String?
    /// Whether its controller is one whose pods are spread by default: a ReplicaSet, ReplicationController or
    /// StatefulSet.
    public var isReplica: Bool
    /// spec.restartPolicy is Always.
    public var alwaysRestarts = false
    public var interPodRules: InterPodRules
    public var volumes: PodVolumes
    public var images = PodImages()
    /// Nil while no strategy needs them.
    public var details: PodDetails?
    public var mobility = PodMobility()
    /// UID of the pod that it was created to replace in a surge.
    public var replaces: String?
    /// spec.schedulingGroup: the name of its group.
    public var group: String?
    /// Its claims for devices; nil for none.
    public var deviceClaims: PodDeviceClaims?
    /// The requests that devices may satisfy; nil for none.
    public var containerDevices: ContainerDeviceRequests?
    /// What these ask of its node. The engine sets it.
    var devices: DeviceDemand?
    /// Whether one of them does not exist yet, or another pod is getting its devices. The engine sets it.
    var awaitsClaims = false

    public init(
        name: PodName, uid: String, labels: Labels = [:], nodeName: String? = nil,
        schedulerName: String = "default-scheduler", priority: Int32 = 0,
        mayPreempt: Bool = true, createdAtSeconds: Int64 = 0,
        startedAtSeconds: Int64? = nil, nominatedNode: String? = nil, isGated: Bool = false,
        isBeingDeleted: Bool = false, isPreempted: Bool = false, isFinished: Bool = false,
        demand: NodeDemand = NodeDemand(), requests: PodRequests,
        hostPorts: [HostPort] = [], owner: String? = nil, isReplica: Bool = false,
        interPodRules: InterPodRules = InterPodRules(), volumes: PodVolumes = PodVolumes()
    ) {
        self.name = name
        self.uid = uid
        self.labels = labels
        self.nodeName = nodeName
        self.schedulerName = schedulerName
        self.priority = priority
        self.mayPreempt = mayPreempt
        self.createdAtSeconds = createdAtSeconds
        self.startedAtSeconds = startedAtSeconds
        self.nominatedNode = nominatedNode
        self.isGated = isGated
        self.isBeingDeleted = isBeingDeleted
        self.isPreempted = isPreempted
        self.isFinished = isFinished
        self.demand = demand
        self.requests = requests
        self.hostPorts = hostPorts
        self.owner = owner
        self.isReplica = isReplica
        self.interPodRules = interPodRules
        self.volumes = volumes
    }
}
