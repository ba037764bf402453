import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// How long a replacement has been ready without an interruption. Only this process's clock counts, since those of nodes
/// may differ.
struct Probation: Equatable, Sendable {
    private struct Readiness: Equatable, Sendable {
        var uid: String
        /// The kubelet's time, which reveals an interruption between two observations.
        var transition: Timestamp?
        var since: Timestamp
    }

    private(set) var duration: Duration = .zero
    private var readiness: Readiness?
    private var hasObserved: Bool = false

    /// nil while no replacement is ready.
    var readyUID: String? { readiness?.uid }

    /// - Parameters:
    ///   - pod: nil if there is none on a healthy node.
    ///   - unchangedFor: Counts toward the probation in the first observation.
    mutating func observe(
        _ pod: CoreV1.Pod?, of owner: OwnerDescription?, wanted: Duration, unchangedFor: Duration = .zero,
        now: Timestamp
    ) {
        defer { hasObserved = true }
        duration = max(wanted, .seconds(owner?.minReadySeconds ?? 0))
        guard let pod, let ready = pod.trueReadyCondition else { return readiness = nil }
        guard readiness?.uid != pod.metadata.uid || readiness?.transition != ready.lastTransitionTime else { return }
        readiness = Readiness(
            uid: pod.metadata.uid, transition: ready.lastTransitionTime, since: hasObserved ? now : now - unchangedFor)
    }

    /// The time since its end; nil if it has not ended.
    func passedFor(now: Timestamp) -> Duration? {
        readiness.map { now - $0.since - duration }.flatMap { $0 >= .zero ? $0 : nil }
    }
}
