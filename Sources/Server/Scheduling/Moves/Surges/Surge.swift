import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// A move whose replacement starts before the old pod leaves. Decides from the two pods; has no client or clock.
///
/// The replacement is an extra pod until it has passed its probation. Then the old pod is marked, and the replacement is
/// handed over to the ReplicaSet, which deletes the old pod. A surge that cannot go on keeps the healthier pod.
struct Surge: Equatable, Sendable {
    static let startingPhase = "Surging"
    static let retiringPhase = "Retiring"
    /// How long a replacement that has passed its probation waits for a budget, or for the other replicas.
    private static let blockedMax = Duration.seconds(120)

    struct Observation {
        /// As the API server has just returned them; nil if they are gone.
        var old: CoreV1.Pod?
        var new: CoreV1.Pod?
        var owner: OwnerDescription?
        var surroundings: SurgeSurroundings
        var isWanted: Bool
        var probation: Duration
        /// For how long the replacement has not changed.
        var newUnchangedFor: Duration = .zero
    }

    enum Action: Equatable {
        case wait
        /// If the old pod may be evicted: mark it, and hand the replacement over.
        case retire(old: CoreV1.Pod, new: CoreV1.Pod)
        /// Mark the old pod unless it is nil, and hand the replacement over.
        case handOver(old: CoreV1.Pod?, new: CoreV1.Pod)
        /// Renew the lease of the extra pod.
        case renew(CoreV1.Pod)
        case delete(CoreV1.Pod)
        case unmark(CoreV1.Pod)
        case end(RunningMove.Step)
    }

    let record: SurgeRecord
    /// When this process began to follow it. Only its own clock counts, since those of nodes may differ.
    let startedAt: Timestamp
    /// Why the surge is being undone.
    var ending: RunningMove.Step?
    /// Why the old pod may not be evicted now.
    var obstacle: String?
    /// Whether that is a 429 for which the move waits without a limit.
    var isToldToWait: Bool = false
    /// Whether it is an outage, which no other way would avoid.
    var causesOutage: Bool = false
    private(set) var handedOverAt: Timestamp?
    /// Whether the replacement is known to have been created.
    var isCreated = true
    /// Only commands need it, since the policy has one leader.
    private(set) var lease: SurgeLease = SurgeLease()
    private var readySince: Timestamp?
    /// The kubelet's time of that, which reveals an interruption between two observations.
    private var readyTransition: Timestamp?
    private var replicas: Int?
    private var hasStepped: Bool = false

    init(_ record: SurgeRecord, startedAt: Timestamp) {
        self.record = record
        self.startedAt = startedAt
    }

    private var move: PodMove { record.move }

    mutating func step(_ observed: Observation, now: Timestamp) -> Action {
        var seen: Observation = observed
        let remaining: CoreV1.Pod? = seen.old?.metadata.uid == move.uid ? seen.old : nil
        seen.old = remaining.flatMap { $0.metadata.isBeingDeleted || $0.hasEnded ? nil : $0 }
        seen.new = seen.new.flatMap {
            $0.metadata.isBeingDeleted || $0.metadata.annotation(MoveAnnotation.replaces) != move.uid ? nil : $0
        }
        isCreated = isCreated || seen.new != nil
        let ready: CoreV1.PodCondition? = seen.surroundings.isTargetHealthy ? seen.new?.trueReadyCondition : nil
        if ready?.lastTransitionTime != readyTransition { readySince = nil }
        readySince = ready == nil ? nil : readySince ?? now - (hasStepped ? .zero : seen.newUnchangedFor)
        hasStepped = true
        readyTransition = ready?.lastTransitionTime
        if let new = seen.new, new.metadata.controllerReference?.uid != record.setUID {
            return step(ofLeased: new, seen, now: now)
        }
        if let new = seen.new, record.isRecorded(on: new) { return .unmark(new) }
        if seen.new != nil { handedOverAt = handedOverAt ?? now }
        if let old = seen.old { return step(ofSurviving: old, seen, now: now) }
        guard let new = seen.new else { return .end(ending ?? .forget) }
        if let failure = failure(of: new, seen, now: now) { return .end(failure) }
        guard seen.isWanted else { return .end(.forget) }
        // A waiting pod keeps its reservation until the old pod has released the room.
        let holdsRoom: Bool = move.makesRoomFor != nil && remaining != nil
        guard provenFor(seen, now: now) != nil, !seen.surroundings.isOldPodActive else { return .wait }
        if holdsRoom, now - (handedOverAt ?? now) < RunningMove.terminationMax { return .wait }
        return .end(
            .complete(replacement: record.replacement, node: move.to, isSourceFree: seen.surroundings.isSourceFree))
    }

    /// Leaves the extra pod of another run to that run, and so to its probation.
    private mutating func step(ofLeased new: CoreV1.Pod, _ seen: Observation, now: Timestamp) -> Action {
        guard record.mover == .command else { return step(ofExtra: new, seen, now: now) }
        lease.observe(new, now: now)
        if lease.isHeldByOther(now: now) { return seen.isWanted ? .wait : .end(.forget) }
        let action: Action = step(ofExtra: new, seen, now: now)
        let goesOn: Bool = ending == nil && seen.old != nil && (action == .wait || obstacle != nil)
        return goesOn && lease.isDue(now: now) ? .renew(new) : action
    }

    /// The ReplicaSet does not control the replacement yet.
    private mutating func step(ofExtra new: CoreV1.Pod, _ seen: Observation, now: Timestamp) -> Action {
        let isOldServing: Bool = seen.old?.isReady == true && seen.surroundings.isSourceHealthy
        let failure: RunningMove.Step? = failure(of: new, seen, now: now)
        ending = ending ?? failure ?? cancellation(seen, isOldServing: isOldServing)
        let wanted: Int = seen.owner?.replicas ?? 0
        let others: Int = seen.surroundings.servingOthers
        if ending == nil, let old = seen.old {
            guard let waited = provenFor(seen, now: now) else { return .wait }
            // Otherwise, the ReplicaSet would delete an unready pod instead of the old one.
            let isComplete: Bool = !isOldServing || others >= wanted - 1
            if !isComplete { obstacle = "its workload is not fully ready" }
            guard waited > Self.blockedMax, let obstacle, !isComplete || !isToldToWait else {
                return isComplete ? .retire(old: old, new: new) : .wait
            }
            ending = .stays(move, obstacle, isComplete && causesOutage ? .ofPod : .ofWay)
        }
        let isNewServing: Bool = readySince != nil
        let isNeeded: Bool =
            failure == nil
            ? !isOldServing || isNewServing && others + 1 < wanted : isNewServing && !isOldServing && others == 0
        guard isNeeded, wanted > 0 else { return .delete(new) }
        return .handOver(old: isOldServing ? nil : seen.old, new: new)
    }

    /// The replacement has been handed over or is gone, and the old pod still runs.
    private func step(ofSurviving old: CoreV1.Pod, _ seen: Observation, now: Timestamp) -> Action {
        if record.isRecorded(on: old) {
            let isPending: Bool = seen.new != nil && now - (handedOverAt ?? now) < RunningMove.responseDurationMax
            return isPending ? .wait : .unmark(old)
        }
        // A request without a response may still arrive.
        if !isCreated, now - startedAt < RunningMove.responseDurationMax { return .wait }
        let reason: String = seen.new == nil ? "its replacement is gone" : "its ReplicaSet has kept it"
        return .end(ending ?? cancelled(reason))
    }

    /// For how long the replacement has been past its probation; nil if it is not.
    private func provenFor(_ seen: Observation, now: Timestamp) -> Duration? {
        readySince.map { now - $0 - probation(seen) }.flatMap { $0 >= .zero ? $0 : nil }
    }

    private func probation(_ seen: Observation) -> Duration {
        max(seen.probation, .seconds(seen.owner?.minReadySeconds ?? 0))
    }

    private func failure(of new: CoreV1.Pod, _ seen: Observation, now: Timestamp) -> RunningMove.Step? {
        if new.hasEnded {
            // Typically, another pod has taken the room, and the kubelet has rejected this one.
            let message = "the replacement of pod \(move.pod) has ended on \(move.to): \(new.status.reason)"
            return .giveUp(message, .ofWay)
        }
        let old: CoreV1.Pod? = handedOverAt == nil ? seen.old : nil
        if let failure = RunningMove.Step.failure(of: new, replacing: old, in: move, age: now - startedAt) {
            return failure
        }
        let limit = Duration.seconds(seen.owner?.startSecondsMax ?? 0)
        guard seen.owner != nil, now - startedAt > limit + probation(seen), provenFor(seen, now: now) == nil else {
            return nil
        }
        return .late(move, after: limit)
    }

    private mutating func cancellation(_ seen: Observation, isOldServing: Bool) -> RunningMove.Step? {
        guard seen.isWanted else { return .forget }
        guard let owner = seen.owner, owner.replicas > 0 else { return cancelled("its workload has changed") }
        replicas = replicas ?? owner.replicas
        // Without the old pod, the replacement is worth waiting for whatever has changed.
        guard isOldServing else { return nil }
        // An autoscaler may have added a replica because of the extra pod, and would do so at each attempt.
        if move.isDrain { replicas = max(replicas ?? 0, owner.replicas) }
        if owner.isSuperseded || owner.replicas != replicas { return cancelled("its workload has changed") }
        return seen.surroundings.isAllowed ? nil : cancelled("the pod or one of the nodes has changed")
    }

    private func cancelled(_ reason: String) -> RunningMove.Step {
        .stays(move, reason, .passing(.seconds(move.isDrain || record.mover == .command ? 10 : 60)))
    }
}
