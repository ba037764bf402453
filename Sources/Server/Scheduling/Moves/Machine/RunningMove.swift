import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// A move whose place is reserved, and its time limits.
struct RunningMove: Equatable, Sendable {
    /// Time that an evicted pod has to end, in addition to the time that its workload allows a new pod to start.
    static let terminationMax = Duration.seconds(120)
    /// Time within which the effect of a request must show up.
    static let responseDurationMax = Duration.seconds(30)

    enum Step: Equatable {
        case wait
        case complete(replacement: String, node: String, isSourceFree: Bool)
        /// The move ends without having done harm.
        case giveUp(String, MoveFailure)
        case fail(MoveFailures.Cause, String)
        /// The move ends without consequences.
        case forget

        static func restarted(_ move: PodMove) -> Step {
            .fail(.notAvailable, "the replacement of pod \(move.pod) has restarted")
        }

        static func cannotStart(_ move: PodMove, _ reason: String) -> Step {
            .fail(.notAvailable, "the replacement of pod \(move.pod) cannot start: \(reason)")
        }

        static func stays(_ move: PodMove, _ reason: String, _ moveFailure: MoveFailure) -> Step {
            .giveUp("pod \(move.pod) has not moved, because \(reason)", moveFailure)
        }

        /// - Parameter age: Of the move.
        static func failure(of new: CoreV1.Pod, replacing old: CoreV1.Pod?, in move: PodMove, age: Duration) -> Step? {
            // Admission may have changed since the dry run.
            if let old, let loss = new.loss(since: old, comparesSecurity: true) {
                return .stays(
                    move, "its replacement lacks \(loss)", move.hasTarget ? .tryNextMethod : .replacementDiffers)
            }
            if new.hasRestarted { return .restarted(move) }
            return age < responseDurationMax ? nil : new.startFailure.map { .cannotStart(move, $0) }
        }

        static func late(_ move: PodMove, after limit: Duration) -> Step {
            .fail(.notAvailable, "pod \(move.pod) has no ready replacement after \(limit.components.seconds) seconds")
        }
    }

    enum Phase: Equatable, Sendable {
        /// No request has been sent. No move stays in this phase between two steps.
        case reserved
        case evicted
        /// The replacement of the evicted pod has a node. The failure says why the kubelet cannot start it.
        case starting(replacement: String, failure: String?)
        /// The replacement has been requested, and the old pod leaves after it.
        case surging(Surge)
        /// The old pod has left its ReplicaSet, and is evicted when that has replaced it.
        case detached(ReplicaSetSurge)
    }

    /// When the pods of a surge were read, and what the engine knew then.
    struct Read: Equatable, Sendable {
        var surroundings: SurgeSurroundings
        var at: Timestamp
    }

    var move: PodMove
    /// UID of the pod's controller.
    var owner: String
    var startedAt: Timestamp
    var phase: Phase = .reserved
    var lastRead: Read?

    var surge: Surge? { if case .surging(let surge) = phase { surge } else { nil } }
    var replicaSetSurge: ReplicaSetSurge? {
        if case .detached(let replicaSetSurge) = phase { replicaSetSurge } else { nil }
    }
    var lease: SurgeLease? { surge?.lease ?? replicaSetSurge?.lease }
    /// What the old pod of a surge is waiting for, besides its replacement's start.
    var obstacle: SurgeObstacle? { surge?.obstacle ?? replicaSetSurge?.obstacle }

    /// Whether it is a surge that is neither being completed nor undone.
    var isWaitingSurge: Bool { surge?.phase == .starting || replicaSetSurge?.phase == .starting || obstacle != nil }

    /// Its name, once it has a node.
    var replacement: String? {
        switch phase {
        case .reserved, .evicted, .detached: nil
        case .starting(let name, _): name
        case .surging(let surge): surge.record.replacement
        }
    }

    mutating func note(startFailure: String?) {
        if case .starting(let name, _) = phase { phase = .starting(replacement: name, failure: startFailure) }
    }

    /// For a move that begins with the eviction.
    mutating func step(_ state: MoveState, _ owner: OwnerDescription?, probation: Duration, now: Timestamp) -> Step {
        switch state {
        case .complete(let replacement, let node, let isSourceFree):
            return .complete(replacement: replacement, node: node, isSourceFree: isSourceFree)
        case .requested where now - startedAt > Self.responseDurationMax:
            return .giveUp("pod \(move.pod) could not be evicted", .tryNextMethod)
        case .starting(let name):
            if case .starting(_, let failure?) = phase { return .cannotStart(move, failure) }
            phase = .starting(replacement: name, failure: nil)
        case .restarted: return .restarted(move)
        case .abandoned:
            return .giveUp("the move of pod \(move.pod) ended without a replacement", .tryNextMethod)
        case .requested, .awaitsReplacement: break
        }
        let workload: OwnerDescription = owner ?? OwnerDescription(replicas: 1)
        let limit: Duration = Self.terminationMax + .seconds(workload.startSecondsMax)
        let isOverdue: Bool = now - startedAt > limit + max(probation, .seconds(workload.minReadySeconds))
        return isOverdue ? .late(move, after: limit) : .wait
    }
}

extension RunningMove {
    /// Returns nil for a move that has not begun, and for a surge, whose state is on its pods.
    init?(_ message: MartletSchedulingV1.PodMove, now: Timestamp) {
        guard let startedAt = message.startTime, !message.controllerUID.isEmpty,
            ![Surge.startingPhase, Surge.retiringPhase].contains(message.phase)
        else { return nil }
        self.init(
            move: PodMove(message), owner: message.controllerUID, startedAt: min(startedAt, now),
            phase: message.replacement.isEmpty ? .evicted : .starting(replacement: message.replacement, failure: nil))
    }

    var message: MartletSchedulingV1.PodMove {
        var message = MartletSchedulingV1.PodMove(move)
        if move.surges {
            // Given the controller, the ReplicaSet controller of an older member would add a pod of its own.
            message.phase = surge?.isHandedOver == true ? Surge.retiringPhase : Surge.startingPhase
        } else {
            message.phase = replacement == nil ? EvictionFirst.phase : "Starting"
            message.controllerUID = owner
        }
        message.startTime = startedAt.wholeSeconds
        message.replacement = replacement ?? ""
        return message
    }
}
