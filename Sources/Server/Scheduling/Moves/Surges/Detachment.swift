import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// A surge without a target. Decides from the pods of the ReplicaSet; has no client or clock.
///
/// The old pod gets the Deployment as its controller, so the ReplicaSet creates an ordinary pod, which the cluster's
/// scheduler places. When that has passed its probation, the old pod is evicted. Otherwise, it is given back.
struct Detachment: Equatable, Sendable {
    /// How long a new pod waits for a node, which an autoscaler may have to add.
    static let placementMax: Duration = .seconds(180)
    /// How long a proven replacement waits for anything but a 429, and how long giving the old pod back is tried.
    private static let blockedMax: Duration = .seconds(120)

    struct Observation {
        /// As the API server has just returned it; nil if it is gone.
        var old: CoreV1.Pod?
        /// At least the pods of the ReplicaSet.
        var pods: [CoreV1.Pod]
        /// Those of their nodes that have failed.
        var failedNodes: Set<String>
        var owner: OwnerDescription?
        var isSourceHealthy: Bool
        var isWanted: Bool
        var probation: Duration
    }

    enum Action: Equatable {
        case wait
        case evict(replacement: CoreV1.Pod)
        case renew(CoreV1.Pod)
        case giveBack(CoreV1.Pod, discarding: [CoreV1.Pod])
        case end(RunningMove.Step)
    }

    /// The replacement's time of readiness, by the kubelet and by this process.
    private struct Readiness: Equatable, Sendable {
        var uid: String
        var transition: Timestamp?
        var since: Timestamp
    }

    let record: DetachmentRecord
    /// When this process began to follow it.
    let startedAt: Timestamp
    /// Why it is being undone.
    var ending: RunningMove.Step?
    /// Why the old pod stays for now.
    var obstacle: String?
    /// Whether that is a 429 for which the move waits without a limit.
    var isToldToWait: Bool = false
    /// Whether the old pod is known to have been detached.
    var isDetached: Bool = true
    private(set) var lease: SurgeLease = SurgeLease()
    private var readiness: Readiness?
    private var placedAt: Timestamp?
    private var undoneSince: Timestamp?
    private var replicas: Int?

    init(_ record: DetachmentRecord, startedAt: Timestamp) {
        self.record = record
        self.startedAt = startedAt
    }

    private var move: PodMove { record.move }

    mutating func step(_ seen: Observation, now: Timestamp) -> Action {
        let replacements: [CoreV1.Pod] = seen.pods.filter(record.isReplacement)
        // After a scale-up, there are several, and any of them will do.
        let new: CoreV1.Pod? =
            replacements.first { $0.metadata.uid == readiness?.uid && $0.isReady }
            ?? replacements.first { $0.isReady } ?? replacements.first { !$0.spec.nodeName.isEmpty }
            ?? replacements.first
        follow(new, seen, now: now)
        guard let old = seen.old, old.metadata.uid == move.uid, !old.metadata.isBeingDeleted else {
            guard let new, !new.spec.nodeName.isEmpty, ending == nil else { return .end(ending ?? .forget) }
            return .end(.complete(replacement: new.metadata.name, node: new.spec.nodeName, isSourceFree: false))
        }
        guard DetachmentRecord(on: old) == record else {
            // A request without a response may still arrive.
            if !isDetached, now - startedAt < RunningMove.responseDurationMax { return .wait }
            return .end(ending ?? cancelled("it is back in its ReplicaSet"))
        }
        isDetached = true
        lease.observe(old, now: now)
        if lease.isHeldByOther(now: now) { return seen.isWanted ? .wait : .end(.forget) }
        ending = ending ?? failure(of: new, replacing: old, seen, now: now) ?? cancellation(seen)
        guard ending == nil else {
            let since: Timestamp = undoneSince ?? now
            undoneSince = since
            if now - since > Self.blockedMax {
                return .end(.stays(move, "it cannot be given back to its ReplicaSet; run the command again", .ofPod))
            }
            return .giveBack(old, discarding: old.isReady && seen.isSourceHealthy ? replacements : [])
        }
        guard let new, provenFor(seen, now: now) != nil else { return lease.isDue(now: now) ? .renew(old) : .wait }
        return obstacle != nil && lease.isDue(now: now) ? .renew(old) : .evict(replacement: new)
    }

    private mutating func follow(_ new: CoreV1.Pod?, _ seen: Observation, now: Timestamp) {
        if new?.spec.nodeName.isEmpty == false { placedAt = placedAt ?? now }
        guard let new, let ready = new.trueReadyCondition, !seen.failedNodes.contains(new.spec.nodeName) else {
            readiness = nil
            obstacle = new?.unschedulability == nil ? nil : "no node has room for its replacement"
            return
        }
        guard readiness?.uid != new.metadata.uid || readiness?.transition != ready.lastTransitionTime else { return }
        readiness = Readiness(uid: new.metadata.uid, transition: ready.lastTransitionTime, since: now)
        obstacle = nil
    }

    /// For how long the replacement has been past its probation; nil if it is not.
    private func provenFor(_ seen: Observation, now: Timestamp) -> Duration? {
        readiness.map { now - $0.since - probation(seen) }.flatMap { $0 >= .zero ? $0 : nil }
    }

    private func probation(_ seen: Observation) -> Duration {
        max(seen.probation, .seconds(seen.owner?.minReadySeconds ?? 0))
    }

    private func failure(
        of new: CoreV1.Pod?, replacing old: CoreV1.Pod, _ seen: Observation, now: Timestamp
    ) -> RunningMove.Step? {
        guard let owner = seen.owner else { return nil }
        let limit: Duration = .seconds(owner.startSecondsMax)
        guard let new else {
            let isLate: Bool = now - startedAt > min(limit, RunningMove.responseDurationMax)
            return isLate ? cancelled("the ReplicaSet \(record.setName) creates no pod; see its events") : nil
        }
        if seen.failedNodes.contains(new.spec.nodeName) {
            return cancelled("\(new.spec.nodeName), the node of its replacement, has failed")
        }
        let age: Duration = now - (placedAt ?? now)
        if let failure = RunningMove.Step.failure(of: new, replacing: old, in: move, age: age) { return failure }
        guard placedAt != nil else {
            let patience: Duration = min(limit, Self.placementMax)
            let reason: String = "its replacement has got no node in \(patience.components.seconds) seconds"
            let detail: String = new.unschedulability.map { " (\($0))" } ?? ""
            return now - startedAt > patience ? .stays(move, reason + detail, .ofReplacements) : nil
        }
        guard let waited = provenFor(seen, now: now) else {
            return age > limit + probation(seen) ? .late(move, after: limit) : nil
        }
        return waited > Self.blockedMax && !isToldToWait ? obstacle.map { .stays(move, $0, .ofPod) } : nil
    }

    private mutating func cancellation(_ seen: Observation) -> RunningMove.Step? {
        guard seen.isWanted else { return .forget }
        let wanted: Int = seen.owner?.replicas ?? 0
        defer { replicas = wanted }
        return wanted < max(1, replicas ?? 0) ? cancelled("its workload has changed") : nil
    }

    private func cancelled(_ reason: String) -> RunningMove.Step { .stays(move, reason, .passing(.seconds(10))) }
}

extension CoreV1.Pod {
    /// The first sentence of a scheduler's reason why it has no node.
    fileprivate var unschedulability: String? {
        guard spec.nodeName.isEmpty,
            let condition = status.conditions.first(where: { $0.type == "PodScheduled" && $0.reason == "Unschedulable" }
            )
        else { return nil }
        return condition.message.split(separator: ". ").first.map(String.init) ?? condition.reason
    }
}
