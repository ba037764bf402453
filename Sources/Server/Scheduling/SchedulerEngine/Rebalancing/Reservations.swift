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
        /// Since when the replacement has been seen ready.
        var readySince: Duration?
        /// Whether the controller has been among the known ones, so that its absence means its deletion.
        var hadOwner = false

        init(_ move: PodMove, owner: String, awaitsReadiness: Bool, lastPodNumber: UInt64) {
            self.move = move
            self.owner = owner
            self.awaitsReadiness = awaitsReadiness
            self.lastPodNumber = lastPodNumber
        }

        /// Whether a pod is new, and has the evicted pod's name if it needs that.
        func mayBeReplaced(by pod: PodEntry) -> Bool {
            if move.surges { return pod.number > lastPodNumber && pod.description.replaces == move.uid }
            return pod.number > lastPodNumber && pod.description.uid != move.uid
                && (pod.description.mobility.ownerKind != "StatefulSet" || pod.description.name == move.pod)
        }
    }

    /// A surge by the UID of its pod. An eviction by that of the controller, which has one at a time.
    var places: [String: Place] = [:]
    /// Placeholders of waiting pods, by their names.
    var rooms: [PodName: PodEntry] = [:]
    /// Waiting pods that have got or lost their room. Their next attempt publishes that as a nomination.
    var changedRooms: [PodName] = []

    var isEmpty: Bool { places.isEmpty && rooms.isEmpty }

    /// Whether a placeholder already counts for this pod, so that its own nomination must not.
    func hasPlaceholder(for pod: PodEntry) -> Bool {
        if rooms[pod.description.name] != nil { return true }
        return pod.description.owner.flatMap { places[$0] }.map { $0.replacement === pod && $0.placeholder != nil }
            ?? false
    }
}
