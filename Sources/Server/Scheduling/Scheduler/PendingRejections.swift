import SchedulerEngine

/// Rejections that are not written to their pods yet, in the order of each pod's first rejection. Holds the
/// newest one of each pod.
struct PendingRejections {
    private var rejections: [PodName: Rejection] = [:]
    /// Pods whose rejection is obsolete.
    private var revoked: Set<PodName> = []
    /// Each pod in `rejections` once, from `next` on.
    private var order: [PodName] = []
    private var next = 0

    mutating func add(_ rejection: Rejection) {
        revoked.remove(rejection.pod)
        if rejections.updateValue(rejection, forKey: rejection.pod) == nil {
            order.append(rejection.pod)
        }
    }

    /// Called when the pod has a node, so its rejection is obsolete.
    mutating func revoke(_ pod: PodName) {
        if rejections[pod] != nil { revoked.insert(pod) }
    }

    mutating func popFirst() -> Rejection? {
        while next < order.count {
            let pod = order[next]
            next += 1
            if 2 * next >= order.count {
                order.removeFirst(next)
                next = 0
            }
            let rejection = rejections.removeValue(forKey: pod)
            if revoked.remove(pod) == nil { return rejection }
        }
        return nil
    }
}
