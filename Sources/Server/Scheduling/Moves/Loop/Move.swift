import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// A pod that is to leave its node. All that another run needs to end its move is on the pod.
struct Move: Sendable {
    /// Why a pod has not left.
    struct Wait: Equatable, Sendable {
        enum Cause: Sendable {
            /// `--allow-downtime` would skip it.
            case gate
            case budget
            /// A request has failed, or was refused.
            case request
        }

        var cause: Cause
        /// Follows "the pod stays while".
        var message: String
        /// Whether it ends by itself if pods start as usual.
        var isPassing: Bool = false

        init(_ cause: Cause, _ message: String, isPassing: Bool = false) {
            self.cause = cause
            self.message = message
            self.isPassing = isPassing
        }

        init(_ obstacle: Gate.Obstacle) { self.init(.gate, obstacle.message, isPassing: obstacle.isPassing) }

        init(refusal error: APIError) {
            self.init(error.isOfDisruptionBudget ? .budget : .request, "its eviction is refused: \(error.message)")
        }
    }

    let planned: PodMove
    /// As it was when the move was planned.
    let pod: PodDescription
    var probation: Duration
    /// The titles whose downtime the user has confirmed.
    var acceptedDowntime: Set<String> = []
    /// Whether its spec or a shared claim lets no replacement start outside of the drained nodes.
    var isConfined: Bool = false
    var pace: MovePace = MovePace()
    /// UID of the pod's controller. For a detached pod, that is still its ReplicaSet.
    var owner: String?

    /// The UIDs of the pods that its workload had when the pod was detached or evicted; nil until then.
    var earlierPods: Set<String>?
    /// When the loop got it.
    var startedAt: Timestamp
    /// Since when it has been waiting for its turn, or for its replacement.
    var since: Timestamp
    var wait: Wait?
    /// What it served when its eviction was last requested. After a refusal, an operator may remove it.
    var servedAtRequest: [Dependent]?
    /// No refused request is repeated earlier.
    var retryAt: Timestamp = .zero
    var isDetached: Bool = false
    /// Whether the pod is terminating or gone.
    var hasLeft: Bool = false
    /// The name of its replacement, once that has a node.
    var replacement: String?
    /// Set from when a step sees the replacement's node until the end of that step.
    var unjudged: PlacedMove?
    /// Whether the node of that replacement is known to serve the plan.
    var isHelpful: Bool = false
    /// Whether it only remains to give the pod back.
    var isCancelled: Bool = false

    init(_ planned: PodMove, pod: PodDescription, probation: Duration, now: Timestamp) {
        self.planned = planned
        self.pod = pod
        self.probation = probation
        owner = pod.owner
        startedAt = now
        since = now
    }

    var uid: String { planned.uid }
    /// Moves with the same key take turns.
    var workload: String { pod.isLongRunning ? pod.workloadTitle : uid }

    /// Whether it will yet bring a pod that may preempt others.
    var mayPreempt: Bool {
        pod.isLongRunning && pod.mayPreempt && !pod.isFinished && owner != nil && !isCancelled && replacement == nil
            && wait?.isPassing != false
    }
}

/// Why an optional move is given up.
struct Setback: Equatable, Sendable {
    enum Kind: Equatable, Sendable {
        /// The cluster has changed, or was busy.
        case passing
        /// The same would happen again.
        case rejected
        /// An eviction has not helped, and cannot be undone.
        case futile
        /// New pods do not work. Other moves may have the same cause.
        case failed(MoveFailures.Cause)
    }

    var kind: Kind
    var message: String
    /// The node of a replacement, if another one might do.
    var wrongNode: String?

    init(_ kind: Kind, _ message: String) {
        self.kind = kind
        self.message = message
    }
}

enum MoveEvent: Sendable {
    case detached(Move)
    /// With what the pod has served.
    case evicted(Move, [Dependent])
    case replaced(Move, by: PodName, on: String)
    case gaveUp(Move, Setback)
    case freed(node: String)
}
