import Kubernetes
import SchedulerEngine
import Wire

/// A move whose place is reserved, and its time limits.
struct RunningMove: Equatable, Sendable {
    /// A move that takes longer, apart from `minReadySeconds`, has failed.
    static let durationMax = Duration.seconds(300)
    /// Time within which an eviction, or the replacement of a surge, must show up.
    static let responseDurationMax = Duration.seconds(30)

    enum Step: Equatable {
        case wait
        /// The replacement of a surge is available.
        case evict
        case complete(replacement: String, node: String, isSourceFree: Bool)
        /// The move ends, and its workload is skipped for this long.
        case giveUp(String, Duration)
        case fail(MoveFailures.Cause, String)
        /// The move ends without consequences.
        case forget
    }

    var move: PodMove
    /// UID of the pod's controller.
    var owner: String
    var startedAt: Timestamp
    /// Its name, once it has a node.
    var replacement: String?
    /// For a surge: since when the old pod may have been evicted.
    var evictedAt: Timestamp?
    /// Why the kubelet cannot start the replacement.
    var startFailure: String?

    /// - Parameter isWanted: Whether the policy still asks for the move.
    mutating func step(_ state: MoveState, isWanted: Bool, minReadySeconds: Int, now: Timestamp) -> Step {
        let isOverdue: Bool = now - startedAt > Self.durationMax + .seconds(minReadySeconds)
        if case .complete(let replacement, let node, let isSourceFree) = state {
            return .complete(replacement: replacement, node: node, isSourceFree: isSourceFree)
        }
        if state == .retiring {
            evictedAt = evictedAt ?? now
            return now - (evictedAt ?? now) > Self.durationMax + .seconds(minReadySeconds) ? timeout : .wait
        }
        if let evictedAt {
            // Ending the surge deletes the replacement, so wait for an eviction that may be under way.
            if state == .abandoned { return .forget }
            guard now - evictedAt > Self.responseDurationMax else { return .wait }
            self.evictedAt = nil
        }
        if move.surges, !isWanted { return .forget }
        switch state {
        case .requested where now - startedAt > Self.responseDurationMax:
            guard move.surges else { return notEvicted }
            return .fail(.noSurge, "the ReplicaSet controller has created no replacement for pod \(move.pod)")
        case .starting(let name):
            replacement = name
            if let startFailure {
                return .fail(.notAvailable, "the replacement of pod \(move.pod) cannot start: \(startFailure)")
            }
        case .replaced(let name, let obstacle):
            replacement = name
            if isOverdue { return obstacle.map { .giveUp($0, RebalanceProgress.skipDuration) } ?? notEvicted }
            return obstacle == nil ? .evict : .wait
        case .cancelled(let reason):
            return .giveUp("pod \(move.pod) stays, because \(reason)", .seconds(move.isDrain ? 10 : 60))
        case .abandoned:
            return .giveUp("the move of pod \(move.pod) ended without a replacement", RebalanceProgress.skipDuration)
        default: break
        }
        return isOverdue ? timeout : .wait
    }

    private var notEvicted: Step { .giveUp("pod \(move.pod) could not be evicted", RebalanceProgress.skipDuration) }

    private var timeout: Step {
        let minutes: Int64 = Self.durationMax.components.seconds / 60
        return .fail(.notAvailable, "pod \(move.pod) has no ready replacement after \(minutes) minutes")
    }
}

extension RunningMove {
    /// Returns nil for a move that has not begun.
    init?(_ message: MartletSchedulingV1.PodMove, now: Timestamp) {
        guard let startedAt = message.startTime, !message.controllerUID.isEmpty else { return nil }
        self.init(
            move: PodMove(message), owner: message.controllerUID, startedAt: min(startedAt, now),
            replacement: message.replacement.isEmpty ? nil : message.replacement,
            evictedAt: message.phase == Surge.retiringPhase ? now : nil)
        // An older member keeps the phase, but drops the field `surge`.
        move.surges = message.phase == Surge.startingPhase || message.phase == Surge.retiringPhase
    }

    var message: MartletSchedulingV1.PodMove {
        var message = MartletSchedulingV1.PodMove(move)
        if move.surges {
            message.phase = evictedAt == nil ? Surge.startingPhase : Surge.retiringPhase
        } else {
            message.phase = replacement == nil ? EvictionFirst.phase : "Starting"
        }
        message.startTime = startedAt.wholeSeconds
        message.controllerUID = owner
        message.replacement = replacement ?? ""
        return message
    }
}
