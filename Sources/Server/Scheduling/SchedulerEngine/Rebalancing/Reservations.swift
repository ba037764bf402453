/// The places that are kept for the replacements of evicted pods, and for the waiting pods that moves make room for.
///
/// A place is kept by a placeholder: a pod of the highest priority that is nominated to the node, and is in no queue.
struct Reservations {
    /// The place of one move.
    final class Place {
        let move: PodMove
        /// UID of the controller.
        let owner: String
        /// Whether the move is complete only when the replacement is ready.
        let awaitsReadiness: Bool
        /// Pods with higher numbers came after the reservation.
        let lastPodNumber: UInt64
        /// For a move that another leader began: when, and from when on a pod on the target counts as the replacement.
        var inherited: (startSeconds: Int64, adoptsAt: Duration)?
        var placeholder: PodEntry?
        var replacement: PodEntry?

        init(_ move: PodMove, owner: String, awaitsReadiness: Bool, lastPodNumber: UInt64) {
            self.move = move
            self.owner = owner
            self.awaitsReadiness = awaitsReadiness
            self.lastPodNumber = lastPodNumber
        }

        /// Whether a pod of the same controller is new, and has the evicted pod's name if it needs that.
        func mayBeReplaced(by pod: PodEntry) -> Bool {
            pod.number > lastPodNumber && pod.description.uid != move.uid
                && (pod.description.mobility.ownerKind != "StatefulSet" || pod.description.name == move.pod)
        }
    }

    /// By the UID of the controller: one pod of a workload moves at a time.
    var places: [String: Place] = [:]
    /// Placeholders of waiting pods, by their names.
    var rooms: [PodName: PodEntry] = [:]

    var isEmpty: Bool { places.isEmpty && rooms.isEmpty }
}

/// The response to a request for a reservation.
public enum ReservationResult: Equatable, Sendable {
    /// - Parameter owner: UID of the pod's controller.
    case reserved(owner: String)
    /// Another pod of the workload is being moved.
    case workloadBusy
    /// The move may be possible later.
    case blocked(String)
    /// The cluster is not as the plan expects.
    case outdated
}

/// How far a move has come whose pod was evicted.
public enum MoveState: Equatable, Sendable {
    /// No replacement is bound yet.
    case awaitsReplacement
    /// The replacement is not ready yet, or a waiting pod needs the room that the evicted one still has.
    case starting(replacement: String)
    case complete(replacement: String, node: String, isSourceFree: Bool)
    /// The replacement was deleted.
    case abandoned
}
