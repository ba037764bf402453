/// What the engine knows about the nodes and the workload of a surge.
public struct SurgeSurroundings: Equatable, Sendable {
    /// The ReplicaSet's pods that are ready on a healthy node, apart from the old pod and its replacement.
    public var servingOthers = 0
    public var isSourceHealthy = true
    public var isTargetHealthy = true
    /// Whether the old pod may still leave its node, and the target still accepts it.
    public var isAllowed = true
    /// Whether the old pod is neither terminating nor gone.
    public var isOldPodActive = true
    public var isSourceFree = false
    /// Changes when the replacement becomes ready, restarts or gets another controller.
    var replacement: PodMobility?

    public init() {}
}

extension SchedulerEngine {
    /// - Parameter owner: UID of the ReplicaSet.
    public func surroundings(
        of move: PodMove, owner: String, replacement: String, _ conditions: MoveConditions
    ) -> SurgeSurroundings {
        let old: PodEntry? = activePod(of: move)
        var found = SurgeSurroundings()
        found.servingOthers = servingPods(ofOwner: owner).count { $0.uid != move.uid && $0.name.name != replacement }
        found.isSourceHealthy = node(named: move.from)?.isHealthy == true
        found.isTargetHealthy = node(named: move.to)?.isHealthy == true
        found.isAllowed = old.map { isAllowed(move, $0.description, conditions) } ?? true
        found.isOldPodActive = old != nil
        found.isSourceFree = table.indexByName[move.from].map { !isInUse($0) } ?? false
        found.replacement = pods[PodName(move.pod.namespace, replacement)]?.description.mobility
        return found
    }

    /// The UIDs of a ReplicaSet's pods and of its Deployment's extra pods, including terminating ones, in order.
    public func podUIDs(ofOwner uid: String, _ conditions: MoveConditions) -> [String] {
        let extra: [PodEntry] = conditions.owners[uid]?.parent.flatMap { table.podsByOwner[$0] } ?? []
        return ((table.podsByOwner[uid] ?? []) + extra).map(\.description.uid).sorted()
    }

    /// The pods of a controller that are ready on a healthy node.
    public func servingPods(ofOwner uid: String) -> [PodDescription] {
        (table.podsByOwner[uid] ?? []).filter { isServing($0) }.map(\.description)
    }

    /// Whether the pod is an extra pod, or its workload has one, whoever has created it.
    public func hasOpenSurge(_ pod: PodDescription, _ owner: OwnerDescription?) -> Bool {
        let extra: [PodEntry] = owner?.parent.flatMap { table.podsByOwner[$0] } ?? []
        return pod.isExtra || extra.contains { $0.description.isExtra && !$0.description.isBeingDeleted }
    }

    /// Why the pod of a move cannot surge to a target; nil if it can.
    public func surgeObstacle(to move: PodMove, _ conditions: MoveConditions) -> String? {
        guard let pod = activePod(of: move)?.description else { return nil }
        return pod.surgeObstacle(pod.owner.flatMap { conditions.owners[$0] })
    }

    /// Whether a new pod of one of these controllers may still become ready.
    ///
    /// - Parameter pendingSeconds: How long it may wait for a node at most.
    public func hasStartingPod(of owners: Set<String>, pendingSeconds: Int, _ conditions: MoveConditions) -> Bool {
        pods.values.contains { entry in
            let pod: PodDescription = entry.description
            guard !pod.mobility.isReady, !pod.mobility.hasRestarted, !pod.isBeingDeleted, let owner = pod.owner,
                owners.contains(owner)
            else { return false }
            let limit: Int = (conditions.owners[owner] ?? OwnerDescription(replicas: 1)).startSecondsMax
            let seconds: Int = pod.nodeName == nil ? min(pendingSeconds, limit) : limit
            return SaturatingInt(pod.createdAtSeconds) + SaturatingInt(seconds) > conditions.nowSeconds
        }
    }
}
