import Kubernetes
import Wire

/// Since when the taints of a node apply to its pods, by the ``ListeningClock``.
///
/// As in Kubernetes, the time starts when a leader first observes the taint and the pod. A taint's `timeAdded` does not
/// count, because clients copy it from other nodes and from files.
struct TaintTimes: Sendable {
    /// The first observation of each pod that has to leave, and of each taint that it has to leave for. Also since when
    /// that has been so without a pause, and until when the pod can stay: a taint that replaces another does not restart
    /// the time.
    private(set) var times: TimerTable.Starts = [:]

    /// Records the taints and the pods of the node, and removes all others.
    mutating func observe(_ taints: [CoreV1.Taint], _ pods: [CoreV1.Pod], uptime: Duration) {
        let known: TimerTable.Starts = exchange(&times, with: [:])
        for pod in pods where !pod.metadata.isBeingDeleted {
            let tolerations = Tolerations(pod.spec.tolerations)
            let limits = taints.compactMap { taint in
                tolerations.time(under: taint).map { tolerated in
                    for name in [taint.timer, pod.timer] { times[name] = known[name] ?? uptime }
                    return (since: start(of: taint, on: pod, uptime), tolerated: tolerated)
                }
            }
            guard var since = limits.map(\.since).min(), let shortest = limits.map(\.tolerated).min(),
                var until = limits.map({ $0.since + $0.tolerated }).min()
            else { continue }
            if let stay = pod.stay(in: known) {
                since = stay.since
                until = min(until, max(stay.since + shortest, stay.until))
            }
            times["since \(pod.metadata.uid)"] = since
            times["until \(pod.metadata.uid)"] = until
        }
    }

    /// When an observed pod has to leave because of an observed taint; nil for never.
    func deadline(of pod: CoreV1.Pod, _ tolerations: Tolerations, under taint: CoreV1.Taint, uptime: Duration)
        -> Duration?
    {
        guard let tolerated = tolerations.time(under: taint) else { return nil }
        let own = start(of: taint, on: pod, uptime) + tolerated
        return pod.stay(in: times).map { min(own, max($0.since + tolerated, $0.until)) } ?? own
    }

    /// For a pod that was bound after the taint was added, the time starts at the binding.
    private func start(of taint: CoreV1.Taint, on pod: CoreV1.Pod, _ uptime: Duration) -> Duration {
        max(times[taint.timer] ?? uptime, times[pod.timer] ?? uptime)
    }
}

extension CoreV1.Taint {
    fileprivate var timer: String { "taint \(key)=\(value) \(timeAdded?.seconds ?? 0)" }
}

extension CoreV1.Pod {
    fileprivate var timer: String { "pod \(metadata.uid)" }

    fileprivate func stay(in times: TimerTable.Starts) -> (since: Duration, until: Duration)? {
        times["since \(metadata.uid)"].flatMap { since in times["until \(metadata.uid)"].map { (since, $0) } }
    }
}
