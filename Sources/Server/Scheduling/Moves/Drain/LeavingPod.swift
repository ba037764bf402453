import SchedulerEngine

/// What the engine knows about a pod that has to leave its node, and about its workload.
struct LeavingPod: Sendable {
    let move: PodMove
    /// UID of its controller, or its own.
    private(set) var owner: String
    /// nil if the pod has ended.
    private(set) var workload: String?
    /// Whether the engine knows it, and it is not terminating.
    private(set) var isActive: Bool = false
    /// Whether it is a ready pod of a long-running workload. The numbers are only about such pods.
    private(set) var isServing: Bool = false
    /// Including itself.
    private(set) var serving: Int = 0
    private(set) var servingElsewhere: Int = 0
    /// nil for a controller that is not watched.
    private(set) var controller: OwnerDescription?
    private(set) var needsMajority: Bool = false
    private(set) var hasOpenSurge: Bool = false
    /// Whether its ReplicaSet can start a replacement elsewhere while it runs.
    private(set) var canSurge: Bool = false
    /// Whether a surge would not satisfy its budget.
    private(set) var isKeptByBudget: Bool = false
    /// What its eviction would leave without a ready pod.
    private(set) var outages: [String] = []

    /// - Parameters:
    ///   - set: UID of the ReplicaSet from which it is detached.
    ///   - departures: The pods that leave before it.
    init(
        _ move: PodMove, detachedFrom set: String? = nil, after departures: Departures,
        in engine: borrowing SchedulerEngine,
        _ conditions: MoveConditions
    ) {
        self.move = move
        owner = move.uid
        guard let pod = engine.pod(named: move.pod), pod.uid == move.uid else { return }
        workload = pod.workloadTitle
        isActive = !pod.isBeingDeleted
        outages = engine.outages(byRemoving: pod, replacement: nil, after: departures)
        guard let uid = set ?? pod.owner else { return }
        controller = conditions.owners[uid]
        var ready: [PodDescription] = engine.servingPods(ofOwner: uid).filter { departures[$0.uid] != .some(nil) }
        if uid != pod.owner {
            if !ready.isEmpty { outages.removeAll { $0 == pod.workloadTitle } }
            if pod.mobility.isReady { ready.append(pod) }
        }
        owner = uid
        hasOpenSurge = engine.hasOpenSurge(pod, controller)
        isServing = pod.isLongRunning && ready.contains { $0.uid == pod.uid }
        serving = ready.count
        servingElsewhere = ready.count { $0.nodeName != move.from }
        needsMajority = pod.needsMajority
        // A new pod gets a new ephemeral volume.
        let anchors: [PodMobility.Anchor?] = [nil, .optedOut] + (pod.mobility.hasEphemeralClaim ? [.localData] : [])
        let isFree: Bool = anchors.contains(pod.mobility.anchor) && controller?.templateDemand?.nodeName == nil
        canSurge =
            isServing && isFree && conditions.allowsSurges && pod.keepsNodeInUse
            && pod.extraPodObstacle(controller) == nil
        isKeptByBudget = canSurge && engine.isKeptByBudget(pod, replacement: pod.replacementLabels(controller))
    }
}

extension LeavingPod {
    /// The pods of these moves that are still there, if they leave in this order and none is replaced meanwhile.
    static func all(
        _ moves: [PodMove], after first: Departures, in engine: borrowing SchedulerEngine, _ conditions: MoveConditions
    ) -> [LeavingPod] {
        var departures: Departures = first
        var pods: [LeavingPod] = []
        for move in moves where first[move.uid] == nil {
            pods.append(LeavingPod(move, after: departures, in: engine, conditions))
            departures.updateValue(nil, forKey: move.uid)
        }
        return pods.filter(\.isActive)
    }
}
