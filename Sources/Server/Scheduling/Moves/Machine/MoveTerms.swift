import APIClient
import APIErrors
import SchedulerEngine

/// How the four uses of moves differ: the policy and the commands each consolidate and drain.
struct MoveTerms: Equatable, Sendable {
    enum Queue: Sendable {
        case consolidation
        case drain
    }

    /// Where the move waits before it begins.
    var queue: Queue
    /// Whether it should begin or go on. After a failure, the others may have the same cause.
    var isWanted: Bool
    /// Whether other processes may move pods of the same workload, so that an eviction needs an ``EvictionTurn``.
    var takesTurns: Bool = false
    /// Whether the scheduler reserves the target, so that a replacement on another node is a failure.
    var steersScheduler: Bool = false
    /// Whether a replacement that fails after its move pauses all moves.
    var watchesReplacement: Bool = true
    /// Otherwise, only the workload is skipped: its old pod still runs, and the other pods have to leave in any case.
    var pausesAfterFailedSurge: Bool = true
    /// Whether any 429 and a terminating namespace mean "later", as for `kubectl drain`. Otherwise, only that of a disruption budget does.
    var waitsForWebhooks: Bool = false
    /// Whether a pod has to leave, so that a ``MoveFailure`` leads to the next way, and pauses nothing.
    var triesOtherWays: Bool = false
    /// How long a workload is skipped after a rejection. A command never tries again, so that it ends.
    var skipDuration: Duration = RebalanceProgress.skipDuration

    init(of move: PodMove, _ request: RebalanceRequest, isPaused: Bool) {
        queue = move.isDrain ? .drain : .consolidation
        switch (request.mover, queue) {
        case (.policy, .consolidation):
            isWanted =
                request.mode == .apply && !isPaused && request.reviewedMoves?.contains { $0.uid == move.uid } != false
            steersScheduler = true
        case (.policy, .drain):
            isWanted = request.surgesOnCordon
            watchesReplacement = false
        case (.command, _):
            isWanted = !request.isStopping && !isPaused
            takesTurns = true
            // A run that only ends the moves of another one must come to its own.
            waitsForWebhooks = queue == .drain && request.drainedNodes != nil
            triesOtherWays = queue == .drain
            watchesReplacement = queue == .consolidation
            skipDuration = .seconds(365 * 24 * 3600)
        }
        pausesAfterFailedSurge = queue == .consolidation
    }

    /// Whether an eviction that has got this response is repeated later.
    func waits(after error: APIError) -> Bool {
        error.isOfDisruptionBudget || waitsForWebhooks && (error.code == 429 || error.isNamespaceTerminating)
    }
}

/// What a move that is given up says about further moves of its workload.
enum MoveFailure: Equatable, Sendable {
    /// It may work after this time.
    case passing(Duration)
    /// Another way to move the pod may work.
    case tryNextMethod
    /// New pods get no node, or do not start, however they are made.
    case replacementsFail
    /// The pod may not be evicted.
    case evictionDenied
    /// A replacement would be worse than the pod.
    case replacementDiffers
}

/// What has happened to a move, for its queue.
enum MoveEvent {
    /// It cannot begin now, and no other move of its queue runs.
    case blocked(String)
    case began
    /// Another process has begun it.
    case adopted
    /// Its first request was accepted.
    case tookEffect
    /// It is taken back without an effect, and is tried again later.
    case postponed(String)
    /// The plan did not expect what has become of it.
    case leftPlan
    case completed
}
