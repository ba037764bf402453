import Kubernetes
import SchedulerEngine
import Wire

/// The consequences of failed moves: a pause of rebalancing, and workloads that are skipped. Both are in the policy's
/// status, so they outlast a leader.
struct MoveFailures {
    static let conditionType = "RebalancePaused"
    static let pauseDurationMin = Duration.seconds(3600)
    /// Longer than a pause, so that one broken workload does not stop all others.
    private static let skipAfterFailure = Duration.seconds(24 * 3600)
    private static let skipAfterRejection = Duration.seconds(600)
    private static let skipAfterChange = Duration.seconds(60)
    private static let failedReason = "MoveFailed"

    enum Cause: String {
        case notAvailable = "ReplacementNotAvailable"
        case failedLater = "ReplacementFailed"
    }

    private(set) var pause: MetaV1.Condition?
    /// Oldest first.
    private(set) var skipped: [MartletSchedulingV1.SkippedWorkload]
    private var generation: Int?

    init(_ status: MartletSchedulingV1.SchedulingPolicyStatus?) {
        pause = status?.conditions.findTrue(Self.conditionType)
        skipped = status?.rebalance?.skipped ?? []
        generation = pause?.observedGeneration
    }

    var skippedOwners: Set<String> { Set(skipped.map(\.controllerUID)) }

    /// Ends what has expired. A change of the policy's spec ends everything.
    ///
    /// - Parameter owners: nil if they are not known.
    mutating func advance(to now: Timestamp, generation new: Int, owners: [String: OwnerDescription]?) {
        if let generation, generation != new {
            pause = nil
            skipped = []
        }
        generation = new
        if let pause, let owners, now - (pause.lastTransitionTime ?? .zero) >= Self.pauseDurationMin {
            let failed = skipped.filter { $0.reason == Self.failedReason }.compactMap { owners[$0.controllerUID] }
            if failed.allSatisfy({ $0.availableReplicas >= $0.replicas }) { self.pause = nil }
        }
        skipped.removeAll { [pause] in $0.until ?? now <= now && (pause == nil || $0.reason != Self.failedReason) }
    }

    /// - Parameter mayPause: False if even a failure only skips the workload.
    mutating func note(_ setback: Setback, of owner: String, mayPause: Bool, now: Timestamp) {
        switch setback.kind {
        case .failed(let cause) where mayPause: fail(owner, cause, setback.message, now: now)
        case .failed, .rejected: skip(owner, setback.message, until: now + Self.skipAfterRejection)
        case .futile: skip(owner, setback.message, until: now + Self.skipAfterFailure)
        case .passing: skip(owner, setback.message, until: now + Self.skipAfterChange)
        }
    }

    /// Pauses rebalancing.
    private mutating func fail(_ owner: String, _ cause: Cause, _ message: String, now: Timestamp) {
        skip(owner, message, until: now + Self.skipAfterFailure, reason: Self.failedReason)
        guard pause == nil else { return }
        var condition = MetaV1.Condition()
        condition.type = Self.conditionType
        condition.status = "True"
        condition.reason = cause.rawValue
        condition.message = "\(message); to resume now, set the mode to Plan and then to Apply"
        condition.observedGeneration = generation ?? 0
        condition.lastTransitionTime = now.wholeSeconds
        pause = condition
    }

    private mutating func skip(_ owner: String, _ message: String, until: Timestamp, reason: String = "MoveRejected") {
        skipped.removeAll { $0.controllerUID == owner }
        skipped.append(
            MartletSchedulingV1.SkippedWorkload {
                $0.controllerUID = owner
                $0.reason = reason
                $0.message = message
                $0.until = until.wholeSeconds
            })
    }
}
