import Kubernetes
import Scheduler
import Wire

/// How long pods have been ready without a restart.
///
/// The times in a pod's status count only when it is first seen, since the clock of its node may differ.
struct Probation {
    private struct Readiness {
        /// These two reveal an interruption between two observations.
        var transition: Timestamp?
        var restarts: Int
        /// nil while it is not ready.
        var since: Timestamp?
    }

    /// By UID.
    private var pods: [String: Readiness] = [:]

    /// Returns nil if the pod is not ready.
    mutating func observe(_ pod: CoreV1.Pod, now: Timestamp) -> Duration? {
        let containers: [CoreV1.ContainerStatus] = pod.status.initContainerStatuses + pod.status.containerStatuses
        var current = Readiness(
            transition: pod.trueReadyCondition?.lastTransitionTime,
            restarts: containers.reduce(0) { $0 &+ $1.restartCount })
        defer { pods[pod.metadata.uid] = current }
        guard pod.isReady else { return nil }
        if let known = pods[pod.metadata.uid] {
            let isSame: Bool = known.transition == current.transition && known.restarts == current.restarts
            current.since = isSame ? known.since ?? now : now
        } else {
            let restarts: [Timestamp?] = containers.filter { $0.restartCount > 0 }.map { $0.state.running?.startedAt }
            let times: [Timestamp?] = restarts + [current.transition, pod.metadata.creationTimestamp]
            // These times have whole seconds.
            current.since = min(now, (times.compactMap { $0 }.max() ?? now) + .seconds(1))
        }
        return current.since.map { now - $0 }
    }
}
