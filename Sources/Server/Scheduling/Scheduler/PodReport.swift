import SchedulerEngine

/// What the scheduler writes to the status of a pod without a node.
struct PodReport: StatusWrite, Equatable {
    let pod: PodName
    let uid: String
    /// Nil if the condition PodScheduled stays as it is.
    var rejection: Rejection?
    /// Nil if it stays as it is.
    var nominatedNode: String?

    init(_ rejection: Rejection) {
        pod = rejection.pod
        uid = rejection.uid
        self.rejection = rejection
        nominatedNode = rejection.nominatedNode
    }

    /// For a pod whose nominated node goes to a more important one.
    init(outranked: Preemption.Pod) {
        pod = outranked.name
        uid = outranked.uid
        nominatedNode = ""
    }

    var object: PodName { pod }

    func following(_ earlier: PodReport) -> PodReport {
        guard earlier.uid == uid else { return self }
        var both = self
        both.rejection = rejection ?? earlier.rejection
        both.nominatedNode = nominatedNode ?? earlier.nominatedNode
        return both
    }
}
