/// The result of the filters for a node: feasible, or why the first filter rejected the node.
///
/// In the order in which Kubernetes runs its filters.
enum FilterStatus: UInt8 {
    case feasible = 0
    /// The pod waits for something, whatever nodes there are. Evaluated before all filters.
    case waits
    /// The pod's affinity names other nodes. Evaluated before all filters.
    case notNamed
    case unschedulable
    case otherNodeName
    case taint
    case affinity
    case ports
    case resources
    case disk
    case claimInUse
    case volumeLimit
    case volumeBinding
    case volumeZone
    /// The node lacks the topology label of a spread constraint.
    case noSpreadTopology
    case spread
    case affinityToPods
    case antiAffinityToPods
    /// The anti-affinity of a pod in the node's domain excludes the new pod.
    case antiAffinityOfPods
    /// A claim has devices that the node does not reach.
    case claimElsewhere
    /// The node has too few devices that claims ask for.
    case devices
    case invalidPools
    /// A claim or class has a fault, so that the pod is placed nowhere.
    case deviceFailure
    case features
    /// There is no node at this index.
    case absent

    /// What is known about a rejection.
    private struct Row {
        /// What must change so that the node becomes feasible.
        enum Dependency {
            case node
            /// Pods on the node.
            case podsOnNode
            /// Pods on the node and on others.
            case podsInCluster
        }

        let filter: FilterPlugin?
        let dependency: Dependency
        /// Whether the node may become feasible if pods are removed from it. Kubernetes calls other rejections
        /// UnschedulableAndUnresolvable.
        let isResolvable: Bool
        let reason: String

        @inline(__always)
        init(_ filter: FilterPlugin?, _ dependency: Dependency, isResolvable: Bool? = nil, _ reason: String = "") {
            (self.filter, self.dependency, self.reason) = (filter, dependency, reason)
            self.isResolvable = isResolvable ?? (dependency != .node)
        }
    }

    @inline(__always)
    private var row: Row {
        switch self {
        case .feasible, .waits, .absent: Row(nil, .node)
        case .notNamed: Row(.nodeAffinity, .node, "node(s) didn't satisfy plugin(s) [NodeAffinity]")
        case .unschedulable: Row(.nodeUnschedulable, .node, "node(s) were unschedulable")
        case .otherNodeName: Row(.nodeName, .node, "node(s) didn't match the requested node name")
        case .taint: Row(.taintToleration, .node, "node(s) had untolerated taint(s)")
        case .affinity: Row(.nodeAffinity, .node, "node(s) didn't match Pod's node affinity/selector")
        case .ports: Row(.nodePorts, .podsOnNode, "node(s) didn't have free ports for the requested pod ports")
        // The reasons name the resources.
        case .resources: Row(.nodeResourcesFit, .podsOnNode)
        case .disk: Row(.volumeRestrictions, .podsOnNode, "node(s) had no available disk")
        case .claimInUse:
            Row(
                .volumeRestrictions, .podsInCluster,
                "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by "
                    + "another pod")
        case .volumeLimit: Row(.nodeVolumeLimits, .podsOnNode, "node(s) exceed max volume count")
        // The reasons are those of the pod's volumes.
        case .volumeBinding: Row(.volumeBinding, .node)
        case .volumeZone: Row(.volumeZone, .node, "node(s) had no available volume zone")
        case .noSpreadTopology:
            Row(
                .podTopologySpread, .node,
                "node(s) didn't match pod topology spread constraints (missing required label)")
        case .spread: Row(.podTopologySpread, .podsInCluster, "node(s) didn't match pod topology spread constraints")
        case .affinityToPods:
            Row(.interPodAffinity, .podsInCluster, isResolvable: false, "node(s) didn't match pod affinity rules")
        case .antiAffinityToPods:
            Row(.interPodAffinity, .podsInCluster, "node(s) didn't match pod anti-affinity rules")
        case .antiAffinityOfPods:
            Row(.interPodAffinity, .podsInCluster, "node(s) didn't satisfy existing pods anti-affinity rules")
        case .claimElsewhere:
            Row(.dynamicResources, .podsInCluster, isResolvable: false, "resourceclaim not available on the node")
        case .devices: Row(.dynamicResources, .podsInCluster, isResolvable: false, "cannot allocate all claims")
        case .invalidPools:
            Row(.dynamicResources, .podsInCluster, isResolvable: false, "invalid resource pools were encountered")
        case .deviceFailure:
            Row(.dynamicResources, .podsInCluster, isResolvable: false, "devices could not be selected")
        case .features: Row(.nodeDeclaredFeatures, .node, "node(s) didn't match Pod's required features")
        }
    }

    /// The filter that rejected the node; nil if none did.
    var filter: FilterPlugin? { row.filter }

    /// Kubernetes' message. Empty if ``NodeTable/reasons(for:_:_:)`` has more exact ones.
    var reason: String { row.reason }

    /// Whether the node may become feasible if pods are removed from it.
    var isResolvable: Bool { row.isResolvable }

    /// Whether a change on another node may make the node feasible.
    var dependsOnOtherNodes: Bool { row.dependency == .podsInCluster }
}

/// Kubernetes' plugins that filter nodes, in the order in which they run.
public enum FilterPlugin: UInt8, CaseIterable, Sendable {
    case nodeUnschedulable
    case nodeName
    case taintToleration
    case nodeAffinity
    case nodePorts
    case nodeResourcesFit
    case volumeRestrictions
    case nodeVolumeLimits
    case volumeBinding
    case volumeZone
    case podTopologySpread
    case interPodAffinity
    case dynamicResources
    case nodeDeclaredFeatures

    /// The name in Kubernetes.
    public var name: String {
        switch self {
        case .nodeUnschedulable: "NodeUnschedulable"
        case .nodeName: "NodeName"
        case .taintToleration: "TaintToleration"
        case .nodeAffinity: "NodeAffinity"
        case .nodePorts: "NodePorts"
        case .nodeResourcesFit: "NodeResourcesFit"
        case .volumeRestrictions: "VolumeRestrictions"
        case .nodeVolumeLimits: "NodeVolumeLimits"
        case .volumeBinding: "VolumeBinding"
        case .volumeZone: "VolumeZone"
        case .podTopologySpread: "PodTopologySpread"
        case .interPodAffinity: "InterPodAffinity"
        case .dynamicResources: "DynamicResources"
        case .nodeDeclaredFeatures: "NodeDeclaredFeatures"
        }
    }

    /// Whether the plugin's PreFilter finds something to check for a class of pods. Kubernetes skips the others, and
    /// doesn't count plugins without a PreFilter.
    ///
    /// - Parameter rules: Those of the pods that the profile applies.
    func hasWork(for pod: PodClassKey, _ rules: InterPodRules) -> Bool {
        let (demand, volumes) = (pod.demand, pod.volumes)
        return switch self {
        case .nodeUnschedulable, .nodeName, .taintToleration: false
        case .nodeAffinity: !demand.nodeSelector.isEmpty || demand.required != nil || demand.profile.required != nil
        case .nodePorts: !pod.hostPorts.isEmpty
        case .nodeResourcesFit: true
        case .volumeRestrictions: !volumes.exclusiveClaims.isEmpty || !volumes.disks.isEmpty
        case .nodeVolumeLimits: !volumes.claims.isEmpty || !volumes.attached.isEmpty
        case .volumeBinding, .volumeZone: !volumes.claims.isEmpty
        case .podTopologySpread: !rules.spread.isEmpty
        case .interPodAffinity: !rules.affinity.isEmpty || !rules.antiAffinity.isEmpty
        case .dynamicResources: pod.devices != nil
        case .nodeDeclaredFeatures: !demand.features.isEmpty
        }
    }
}
