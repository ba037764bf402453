/// A pod and its scheduling state.
final class PodEntry {
    enum SchedulingState {
        /// Not scheduled here: it has another scheduler, or is being deleted.
        case ignored
        case gated
        /// Ready to be scheduled.
        case active
        /// Waits for the end of its backoff, or until no pod is active.
        case backingOff
        /// Waits for the end of its backoff after an error.
        case failed
        /// Fits on no node; retried when something changes.
        case unschedulable
        /// Uses resources of a node, either bound to it or with a binding in progress.
        case placed(node: Int)
        /// Like ``placed(node:)``, but the node is unknown at present.
        case elsewhere
    }

    private(set) var description: PodDescription
    private(set) var podClass: PodClass
    var state = SchedulingState.ignored
    /// Number of failed attempts, including the current one.
    var attempts = 0
    var lastAttemptAt = Duration.zero
    var queuedAt = Duration.zero
    /// When it was first ready to be scheduled; nil if it has not been.
    var waitingSince: Duration?
    /// Order in which the engine first received the pods. Distinguishes pods that are otherwise equal.
    let number: UInt64
    /// Its index in its heap; for ``EntryHeap`` only.
    var heapIndex = -1
    /// For ``ActivePods`` only.
    unowned var lane: ActivePods.Lane?
    /// Whether a strategy has ordered it since it became active.
    var isOrdered = false
    /// The selected node, until the pod is bound or its binding has failed.
    var assumedNode: String?
    /// The last attempt failed because of an error, not because the pod fits nowhere.
    var hasFailed = false
    /// Its index in ``PodClass/waiting``.
    var waitingIndex = -1
    /// Its place in the ``Backlog``.
    unowned var backlogLane: Backlog.Lane?
    var backlogIndex: Int = -1
    /// ``RoomOffers/clock`` at its last rejection.
    var declinedAt: UInt64 = 0
    /// The last rejection that was news, until the pod changes.
    var reported: (messageHash: Int, at: Duration)?
    /// Its index in ``NodeTable/podsByOwner``.
    var ownerIndex = -1
    /// Its index among the pods of its class in ``NodeTable/podsByClass``; -1 if it is on no node.
    var classIndex = -1
    /// The node to which it is nominated: others were or are being removed there.
    var nominatedNode: String?
    /// The nodes on which an extender has rejected its preemption. They are tried again after all others.
    var vetoedNodes: [String] = []
    /// The claims that are written before it is bound.
    var placedClaims: [PlacedClaim] = []
    /// The volumes that it takes on its node; for ``NodeTable`` only.
    var placedVolumes: [String?] = []
    /// It is being deleted, so that a more important pod fits on its node.
    var isVictim = false

    init(_ description: PodDescription, _ podClass: PodClass, number: UInt64) {
        self.description = podClass.sharing(description)
        self.podClass = podClass
        self.number = number
    }

    /// Records that the pod was taken from the queue to find a node for it.
    func beginAttempt(now: Duration) {
        state = .ignored
        attempts += 1
        podClass.countAttempt()
        lastAttemptAt = now
        if hasFailed { reported = nil }
        hasFailed = false
    }

    /// Replaces the pod's description.
    func update(_ description: PodDescription, _ podClass: PodClass) {
        self.description = podClass.sharing(description)
        self.podClass = podClass
        reported = nil
    }

    /// Records what has changed in the API without making a difference to the pod's class.
    func observe(_ pod: PodDescription) {
        description.nodeName = pod.nodeName
        description.startedAtSeconds = pod.startedAtSeconds
        description.isPreempted = pod.isPreempted
        description.mobility = pod.mobility
        description.nominatedNode = pod.nominatedNode
        if pod.nodeName != nil { assumedNode = nil }
    }

    /// The node from the API, or else the selected one.
    var nodeName: String? { description.nodeName ?? assumedNode }

    var awaitsAttempt: Bool {
        switch state {
        case .active, .backingOff: true
        case .gated, .failed, .unschedulable, .ignored, .placed, .elsewhere: false
        }
    }

    /// Marks a rejection that says the same as a recent one. Events expire, so it is news again after a while.
    func compare(_ rejection: inout Rejection, now: Duration) {
        guard !rejection.isError, rejection.preemption == nil, nominatedNode == nil, description.nominatedNode == nil
        else { return reported = nil }
        let hash: Int = rejection.message.hashValue
        rejection.isRepeated = reported.map { $0.messageHash == hash && now - $0.at < Rejection.repetitionMax } ?? false
        if !rejection.isRepeated { reported = (hash, now) }
    }

    /// Whether the pod is in the queue, gated or not.
    var isWaiting: Bool {
        switch state {
        case .gated, .active, .backingOff, .failed, .unschedulable: true
        case .ignored, .placed, .elsewhere: false
        }
    }
}

extension PodDescription {
    /// Whether two descriptions are equal, ignoring the node and what is of interest only for preemption.
    func isSame(as other: PodDescription) -> Bool {
        isBeingDeleted == other.isBeingDeleted && isGated == other.isGated
            && schedulerName == other.schedulerName && labels == other.labels && requests == other.requests
            && demand == other.demand && hostPorts == other.hostPorts && priority == other.priority
            && mayPreempt == other.mayPreempt && owner == other.owner && isReplica == other.isReplica
            && interPodRules == other.interPodRules && volumes == other.volumes && images == other.images
            && details == other.details
            && devices == other.devices && awaitsClaims == other.awaitsClaims && deviceClaims == other.deviceClaims
            && containerDevices == other.containerDevices && mobility.isPartOfNode == other.mobility.isPartOfNode
    }
}
