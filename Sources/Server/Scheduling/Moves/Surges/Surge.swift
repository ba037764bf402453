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

    enum Phase: Equatable, Sendable {
        /// The creation of the replacement has got no response.
        case requested
        /// The replacement has not passed its probation.
        case starting
        case proven
        case blocked(SurgeObstacle)
        /// The ReplicaSet controls the replacement. The result is that of an undoing that has kept the replacement.
        case handedOver(at: Timestamp, result: RunningMove.Step?)
        case undoing(result: RunningMove.Step)
    }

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
    var phase: Phase = .starting
    /// Only commands need it, since the policy has one leader.
    private(set) var lease: SurgeLease = SurgeLease()
    private var probation: Probation = Probation()
    private var replicas: Int?

    init(_ record: SurgeRecord, startedAt: Timestamp) {
        self.record = record
        self.startedAt = startedAt
    }

    private var move: PodMove { record.move }

    /// Why the old pod may not be evicted now.
    var obstacle: SurgeObstacle? { if case .blocked(let obstacle) = phase { obstacle } else { nil } }
    var isHandedOver: Bool { if case .handedOver = phase { true } else { false } }

    mutating func step(_ observed: Observation, now: Timestamp) -> Action {
        var seen: Observation = observed
        let remaining: CoreV1.Pod? = seen.old?.metadata.uid == move.uid ? seen.old : nil
        seen.old = remaining.flatMap { $0.metadata.isBeingDeleted || $0.hasEnded ? nil : $0 }
        seen.new = seen.new.flatMap {
            $0.metadata.isBeingDeleted || $0.metadata.annotation(MoveAnnotation.replaces) != move.uid ? nil : $0
        }
        probation.observe(
            seen.surroundings.isTargetHealthy ? seen.new : nil, of: seen.owner, wanted: seen.probation,
            unchangedFor: seen.newUnchangedFor, now: now)
        guard let new = seen.new else { return withoutReplacement(seen, now: now) }
        if new.metadata.controllerReference?.uid == record.setUID {
            return handedOver(new, seen, isOldPodGone: remaining == nil, now: now)
        }
        guard record.mover == .command else { return step(ofExtra: new, seen, now: now) }
        // The extra pod of another run is left to that run, and so to its probation.
        lease.observe(new, now: now)
        if lease.isHeldByOther(now: now) { return seen.isWanted ? .wait : .end(.forget) }
        let action: Action = step(ofExtra: new, seen, now: now)
        let goesOn: Bool = seen.old != nil && (action == .wait || obstacle != nil)
        return goesOn && lease.isDue(now: now) ? .renew(new) : action
    }

    /// nil unless the surge is being undone.
    private var result: RunningMove.Step? {
        switch phase {
        case .undoing(let result): result
        case .handedOver(_, let result): result
        case .requested, .starting, .proven, .blocked: nil
        }
    }

    /// The ReplicaSet does not control the replacement yet.
    private mutating func step(ofExtra new: CoreV1.Pod, _ seen: Observation, now: Timestamp) -> Action {
        phase = nextPhase(ofExtra: new, seen, now: now)
        guard let old = seen.old else { return undoing(new, seen, now: now) }
        switch phase {
        case .requested, .starting: return .wait
        case .proven: return .retire(old: old, new: new)
        case .blocked: return seen.isComplete ? .retire(old: old, new: new) : .wait
        case .undoing, .handedOver: return undoing(new, seen, now: now)
        }
    }

    private mutating func nextPhase(ofExtra new: CoreV1.Pod, _ seen: Observation, now: Timestamp) -> Phase {
        if let result = result ?? failure(of: new, seen, now: now) ?? cancellation(seen) {
            return .undoing(result: result)
        }
        guard let waited = probation.passedFor(now: now) else { return .starting }
        let incomplete: SurgeObstacle = SurgeObstacle("its workload is not fully ready", then: .tryNextMethod)
        guard seen.old != nil, let obstacle = seen.isComplete ? obstacle : incomplete else { return .proven }
        guard waited > SurgeObstacle.durationMax, let moveFailure = obstacle.moveFailure else {
            return .blocked(obstacle)
        }
        return .undoing(result: .stays(move, obstacle.message, moveFailure))
    }

    /// Keeps the extra pod only if its workload needs it.
    private func undoing(_ new: CoreV1.Pod, _ seen: Observation, now: Timestamp) -> Action {
        let others: Int = seen.surroundings.servingOthers
        let isNewServing: Bool = probation.readyUID != nil
        let isNeeded: Bool =
            failure(of: new, seen, now: now) == nil
            ? !seen.isOldServing || isNewServing && others + 1 < seen.replicas
            : isNewServing && !seen.isOldServing && others == 0
        guard isNeeded, seen.replicas > 0 else { return .delete(new) }
        return .handOver(old: seen.isOldServing ? nil : seen.old, new: new)
    }

    private mutating func handedOver(_ new: CoreV1.Pod, _ seen: Observation, isOldPodGone: Bool, now: Timestamp)
        -> Action
    {
        if record.isRecorded(on: new) { return .unmark(new) }
        let since: Timestamp = if case .handedOver(let at, _) = phase { at } else { now }
        phase = .handedOver(at: since, result: result)
        if let old = seen.old {
            guard record.isRecorded(on: old) else { return .end(result ?? cancelled("its ReplicaSet has kept it")) }
            return now - since < RunningMove.responseDurationMax ? .wait : .unmark(old)
        }
        if let failure = failure(of: new, seen, now: now) { return .end(failure) }
        guard seen.isWanted else { return .end(.forget) }
        guard probation.passedFor(now: now) != nil, !seen.surroundings.isOldPodActive else { return .wait }
        // A waiting pod keeps its reservation until the old pod has released the room.
        if move.makesRoomFor != nil, !isOldPodGone, now - since < RunningMove.terminationMax { return .wait }
        return .end(
            .complete(replacement: record.replacement, node: move.to, isSourceFree: seen.surroundings.isSourceFree))
    }

    private func withoutReplacement(_ seen: Observation, now: Timestamp) -> Action {
        guard let old = seen.old else { return .end(result ?? .forget) }
        if record.isRecorded(on: old) { return .unmark(old) }
        // A request without a response may still arrive.
        if phase == .requested, now - startedAt < RunningMove.responseDurationMax { return .wait }
        return .end(result ?? cancelled("its replacement is gone"))
    }

    private func failure(of new: CoreV1.Pod, _ seen: Observation, now: Timestamp) -> RunningMove.Step? {
        if new.hasEnded {
            // Typically, another pod has taken the room, and the kubelet has rejected this one.
            let message = "the replacement of pod \(move.pod) has ended on \(move.to): \(new.status.reason)"
            return .giveUp(message, .tryNextMethod)
        }
        let old: CoreV1.Pod? = isHandedOver ? nil : seen.old
        if let failure = RunningMove.Step.failure(of: new, replacing: old, in: move, age: now - startedAt) {
            return failure
        }
        let limit = Duration.seconds(seen.owner?.startSecondsMax ?? 0)
        guard seen.owner != nil, now - startedAt > limit + probation.duration, probation.passedFor(now: now) == nil
        else {
            return nil
        }
        return .late(move, after: limit)
    }

    private mutating func cancellation(_ seen: Observation) -> RunningMove.Step? {
        guard seen.isWanted else { return .forget }
        guard let owner = seen.owner, owner.replicas > 0 else { return cancelled("its workload has changed") }
        replicas = replicas ?? owner.replicas
        // Without the old pod, the replacement is worth waiting for whatever has changed.
        guard seen.isOldServing else { return nil }
        // An autoscaler may have added a replica because of the extra pod, and would do so at each attempt.
        replicas = max(replicas ?? 0, owner.replicas)
        if owner.isSuperseded || owner.replicas != replicas { return cancelled("its workload has changed") }
        return seen.surroundings.isAllowed ? nil : cancelled("the pod or one of the nodes has changed")
    }

    private func cancelled(_ reason: String) -> RunningMove.Step {
        .stays(move, reason, .passing(.seconds(move.isDrain || record.mover == .command ? 10 : 60)))
    }
}

extension Surge.Observation {
    fileprivate var replicas: Int { owner?.replicas ?? 0 }
    fileprivate var isOldServing: Bool { old?.isReady == true && surroundings.isSourceHealthy }
    /// Otherwise, the ReplicaSet would delete an unready pod instead of the old one.
    fileprivate var isComplete: Bool { !isOldServing || surroundings.servingOthers >= replicas - 1 }
}
