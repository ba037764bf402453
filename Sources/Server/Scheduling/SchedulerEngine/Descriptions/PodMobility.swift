/// Whether a running pod may be moved to another node.
public struct PodMobility: Hashable, Sendable {
    /// A property of a pod that keeps it on its node.
    public enum Anchor: Hashable, Sendable {
        case daemonSet
        /// The kubelet runs it from a file.
        case staticPod
        /// It uses a PersistentVolume on the disk of its node.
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
    /// Whether one of its containers has restarted.
    public var hasRestarted = false
    /// When the last of its running containers started, with sidecars; `.max` while its init containers run.
    public var runningSinceSeconds: Int64?
    /// status.podIPs.
    public var addresses: [String] = []
    /// Kind and name of its controller; empty without one.
    public var ownerKind = ""
    public var ownerName = ""
    /// Whether a move has taken it from its ReplicaSet, and has made the Deployment its controller.
    public var isDetached = false
    /// Names of its `emptyDir` volumes on disk, unless an annotation declares them safe.
    public var emptyDirs: [String] = []
    /// Names of its other volumes whose data does not follow it.
    public var localVolumes: [String] = []
    /// Names of its claims that only one node can mount at a time.
    public var singleNodeClaims: [String] = []
    /// The node affinity of each volume that is local or names its nodes, and that a replacement would use too.
    public var volumePins: [[NodeSelectorTerm]] = []
    /// Whether it has a generic ephemeral volume, which each new pod gets anew.
    public var hasEphemeralClaim = false
    /// Until this time, in seconds since 1970, Karpenter does not remove its node.
    public var protectedUntilSeconds: Int64 = .min
    /// An annotation permits its eviction.
    public var isSafeToEvict = false

    public init() {}

    /// Whether it is a static pod, or counts as a DaemonSet's.
    var isPartOfNode: Bool { anchor == .daemonSet || anchor == .staticPod }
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
    public var keepsNodeInUse: Bool { !isBeingDeleted && !belongsToNode }

    /// Whether it serves until it is deleted, so that it counts toward the availability of a workload.
    public var isLongRunning: Bool { (isReplica || alwaysRestarts) && !mobility.isPartOfNode }

    /// Whether its replacement can run on another node at the same time.
    public var canRunTwice: Bool {
        mobility.singleNodeClaims.isEmpty && volumes.exclusiveClaims.isEmpty && volumes.disks.isEmpty
            && interPodRules.antiAffinity.allSatisfy { $0.topologyKey == NodeDescription.hostnameLabel }
    }

    /// Whether its required affinity to pods like itself keeps a second pod on its node.
    var requiresOwnNode: Bool {
        let terms: [PodAffinityTerm] = interPodRules.affinity
        return terms.contains { $0.topologyKey == NodeDescription.hostnameLabel }
            && terms.allSatisfy {
                $0.selector?.accepts(labels) == true
                    && ($0.namespaces.contains(name.namespace) || $0.namespaceSelector != nil)
            }
    }

    /// Whether its replacement or one of its volumes selects nodes, and none of them is among these.
    func isPinned(awayFrom nodes: [NodeDescription], _ owner: OwnerDescription?) -> Bool {
        let wanted: NodeDemand = owner?.templateDemand ?? demand
        if let name = wanted.nodeName { return !nodes.contains { $0.name == name } }
        let selectsNodes: Bool = !wanted.nodeSelector.isEmpty || wanted.required != nil
        return selectsNodes && !nodes.contains(where: wanted.matchesAffinity)
            || mobility.volumePins.contains { terms in !nodes.contains { node in terms.contains { $0.matches(node) } } }
    }

    /// Whether it is the pod of a surge that its ReplicaSet does not control.
    var isExtra: Bool { mobility.isDetached || replaces != nil && mobility.ownerKind == "Deployment" }

    /// Why its replacement cannot start first, as a clause about the pod; nil if it can.
    ///
    /// - Parameter mayBeSkewed: Whether its workload has another pod that can serve meanwhile, so that its spread comes
    ///   first. The scheduler would count the old pod, and so avoid that pod's domain.
    public func surgeObstacle(_ owner: OwnerDescription?, mayBeSkewed: Bool) -> String? {
        guard let owner, owner.canSurge else { return "it does not belong to a Deployment that allows an extra pod" }
        if !canRunTwice { return "its volumes or its anti-affinity exclude a second pod" }
        // A new pod gets a new ephemeral volume.
        let isLocal: Bool = mobility.anchor == .localData && !mobility.hasEphemeralClaim
        if isLocal || isTiedToNode || mobility.anchor == .pinned || owner.templateDemand?.nodeName != nil {
            return "it is tied to its node"
        }
        if requiresOwnNode { return "its affinity would keep the replacement on its node" }
        if mobility.anchor == .podGroup { return "it is in a PodGroup" }
        let constraints: [SpreadConstraint] = interPodRules.spread + interPodRules.preferredSpread
        if mayBeSkewed, constraints.contains(where: { !$0.countsPeers }) {
            return "its spread constraint would count the old pod"
        }
        return mobility.isReady ? nil : "it is not ready"
    }

    /// The labels that its replacement is expected to have. An operator may have given this pod further ones.
    public func replacementLabels(_ owner: OwnerDescription?) -> Labels { owner?.templateLabels ?? labels }

    /// Those of ``PodMobility/emptyDirs`` that are in its template. Admission adds others as scratch space of sidecars.
    func ownEmptyDirs(_ owner: OwnerDescription?) -> [String] {
        mobility.emptyDirs.filter { owner?.templateVolumes?.contains($0) != false }
    }

    /// Whether it has the priority of `system-cluster-critical` or `system-node-critical`.
    var isCritical: Bool { priority >= 2_000_000_000 }

    /// The object that a user edits to change the pod.
    var workload: (kind: String, name: PodName) {
        guard owner != nil else { return ("Pod", name) }
        if let deployment = labels.deploymentName(ofOwner: mobility.ownerName) {
            return ("Deployment", PodName(name.namespace, deployment))
        }
        return (mobility.ownerKind, PodName(name.namespace, mobility.ownerName))
    }

    /// `Deployment shop/web`
    public var workloadTitle: String {
        let (kind, name) = workload
        return "\(kind) \(name)"
    }
}

extension NodeSelectorTerm {
    /// Whether it lists its nodes, by name or by hostname.
    public var namesNodes: Bool {
        nodeNames != nil || expressions.contains { $0.key == NodeDescription.hostnameLabel && $0.operator == .in }
    }
}

extension Labels {
    /// A Deployment names its ReplicaSets after itself and a label of their pods.
    func deploymentName(ofOwner name: String) -> String? {
        guard let hash = self["pod-template-hash"], name.hasSuffix("-\(hash)") else { return nil }
        return String(name.dropLast(hash.count + 1))
    }
}
