import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// A surge without a target. Decides from the pods of the ReplicaSet; has no client or clock.
///
/// The old pod gets the Deployment as its controller, so the ReplicaSet creates an ordinary pod, which the cluster's
/// scheduler places. When that has passed its probation, the old pod is evicted. Otherwise, it is given back.
struct ReplicaSetSurge: Equatable, Sendable {
    /// How long a new pod waits for a node, which an autoscaler may have to add.
    static let placementMax: Duration = .seconds(180)
    /// How long giving the old pod back is tried.
    private static let undoingMax: Duration = .seconds(120)

    enum Phase: Equatable, Sendable {
        /// The patch of the old pod has got no response.
        case requested
        /// The scheduler has found no node for the replacement.
        case unschedulable
        /// No replacement has passed its probation.
        case starting
        case proven
        case blocked(SurgeObstacle)
        case undoing(result: RunningMove.Step, since: Timestamp)
    }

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

    let record: ReplicaSetSurgeRecord
    /// When this process began to follow it.
    let startedAt: Timestamp
    var phase: Phase = .starting
    private(set) var lease: SurgeLease = SurgeLease()
    private var probation: Probation = Probation()
    private var placedAt: Timestamp?
    private var replicas: Int?

    init(_ record: ReplicaSetSurgeRecord, startedAt: Timestamp) {
        self.record = record
        self.startedAt = startedAt
    }

    private var move: PodMove { record.move }

    /// Why the old pod stays for now.
    var obstacle: SurgeObstacle? {
        switch phase {
        case .blocked(let obstacle): obstacle
        case .unschedulable: SurgeObstacle("no node has room for its replacement", then: .replacementsFail)
        case .requested, .starting, .proven, .undoing: nil
        }
    }

    private var result: RunningMove.Step? { if case .undoing(let result, _) = phase { result } else { nil } }

    mutating func step(_ seen: Observation, now: Timestamp) -> Action {
        let replacements: [CoreV1.Pod] = seen.pods.filter(record.isReplacement)
        // After a scale-up, there are several, and any of them will do.
        let new: CoreV1.Pod? =
            replacements.first { $0.metadata.uid == probation.readyUID && $0.isReady }
            ?? replacements.first { $0.isReady } ?? replacements.first { !$0.spec.nodeName.isEmpty }
            ?? replacements.first
        if new?.spec.nodeName.isEmpty == false { placedAt = placedAt ?? now }
        let healthy: CoreV1.Pod? = new.flatMap { seen.failedNodes.contains($0.spec.nodeName) ? nil : $0 }
        probation.observe(healthy, of: seen.owner, wanted: seen.probation, now: now)
        guard let old = seen.old, old.metadata.uid == move.uid, !old.metadata.isBeingDeleted else {
            guard let new, !new.spec.nodeName.isEmpty, result == nil else { return .end(result ?? .forget) }
            return .end(.complete(replacement: new.metadata.name, node: new.spec.nodeName, isSourceFree: false))
        }
        guard ReplicaSetSurgeRecord(on: old) == record else { return notDetached(now: now) }
        lease.observe(old, now: now)
        if lease.isHeldByOther(now: now) { return seen.isWanted ? .wait : .end(.forget) }
        phase = nextPhase(of: old, new, seen, now: now)
        let eviction: Action = new.map { .evict(replacement: $0) } ?? .wait
        switch phase {
        case .requested, .unschedulable, .starting: return lease.isDue(now: now) ? .renew(old) : .wait
        case .proven: return eviction
        case .blocked: return lease.isDue(now: now) ? .renew(old) : eviction
        case .undoing(_, let since): return undoing(old, replacements, seen, for: now - since)
        }
    }

    private mutating func nextPhase(of old: CoreV1.Pod, _ new: CoreV1.Pod?, _ seen: Observation, now: Timestamp)
        -> Phase
    {
        guard result == nil else { return phase }
        if let result = failure(of: new, replacing: old, seen, now: now) ?? cancellation(seen) {
            return .undoing(result: result, since: now)
        }
        guard let waited = probation.passedFor(now: now) else {
            return new?.unschedulability == nil ? .starting : .unschedulable
        }
        guard case .blocked(let obstacle) = phase else { return .proven }
        guard waited > SurgeObstacle.durationMax, let moveFailure = obstacle.moveFailure else { return phase }
        return .undoing(result: .stays(move, obstacle.message, moveFailure), since: now)
    }

    private func notDetached(now: Timestamp) -> Action {
        // A request without a response may still arrive.
        if phase == .requested, now - startedAt < RunningMove.responseDurationMax { return .wait }
        return .end(result ?? cancelled("it is back in its ReplicaSet"))
    }

    private func undoing(_ old: CoreV1.Pod, _ replacements: [CoreV1.Pod], _ seen: Observation, for time: Duration)
        -> Action
    {
        guard time <= Self.undoingMax else {
            return .end(
                .stays(move, "it cannot be given back to its ReplicaSet; run the command again", .evictionDenied))
        }
        return .giveBack(old, discarding: old.isReady && seen.isSourceHealthy ? replacements : [])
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
            return now - startedAt > patience ? .stays(move, reason + detail, .replacementsFail) : nil
        }
        let isLate: Bool = probation.passedFor(now: now) == nil && age > limit + probation.duration
        return isLate ? .late(move, after: limit) : nil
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
