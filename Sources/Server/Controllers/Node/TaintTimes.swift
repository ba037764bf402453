import Kubernetes
import Wire

/// Since when the taints of a node apply to its pods, by this machine's uptime, because the time of day may be set.
///
/// As in Kubernetes, the time starts when this process first observes the taint and the pod. A taint's `timeAdded` does
/// not count, because clients copy it from other nodes and from files.
struct TaintTimes: Sendable {
    private var taints: [CoreV1.Taint: Duration] = [:]
    /// When pods were first observed on the tainted node, by their uid.
    private var pods: [String: Duration] = [:]
    /// Of each pod that has to leave: since when that has been so without a pause, and until when it can stay. A taint
    /// that replaces another does not restart the time.
    private var stays: [String: (since: Duration, until: Duration)] = [:]

    /// Records the taints and the pods of the node, and removes all others.
    mutating func observe(_ taints: [CoreV1.Taint], _ pods: [CoreV1.Pod], uptime: Duration) {
        let (knownTaints, knownPods) = (self.taints, self.pods)
        (self.taints, self.pods) = ([:], [:])
        for taint in taints { self.taints[taint] = knownTaints[taint] ?? uptime }
        for pod in pods {
            let uid = pod.metadata.uid
            self.pods[uid] = knownPods[uid] ?? uptime
        }
        let knownStays = stays
        stays = [:]
        for pod in pods {
            let tolerations = Tolerations(pod.spec.tolerations)
            let limits = taints.compactMap { taint in
                tolerations.time(under: taint).map { (since: start(of: taint, on: pod, uptime), tolerated: $0) }
            }
            guard var since = limits.map(\.since).min(), let shortest = limits.map(\.tolerated).min(),
                var until = limits.map({ $0.since + $0.tolerated }).min()
            else { continue }
            if let known = knownStays[pod.metadata.uid] {
                (since, until) = (known.since, min(until, max(known.since + shortest, known.until)))
            }
            stays[pod.metadata.uid] = (since, until)
        }
    }

    /// When an observed pod has to leave because of an observed taint; nil for never.
    func deadline(of pod: CoreV1.Pod, _ tolerations: Tolerations, under taint: CoreV1.Taint, uptime: Duration)
        -> Duration?
    {
        guard let tolerated = tolerations.time(under: taint) else { return nil }
        let own = start(of: taint, on: pod, uptime) + tolerated
        return stays[pod.metadata.uid].map { min(own, max($0.since + tolerated, $0.until)) } ?? own
    }

    /// For a pod that was bound after the taint was added, the time starts at the binding.
    private func start(of taint: CoreV1.Taint, on pod: CoreV1.Pod, _ uptime: Duration) -> Duration {
        max(taints[taint] ?? uptime, pods[pod.metadata.uid] ?? uptime)
    }
}
