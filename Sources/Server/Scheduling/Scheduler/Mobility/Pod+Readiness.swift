import Kubernetes
import Wire

extension CoreV1.Pod {
    /// The condition Ready, with its time; nil unless it is true.
    package var trueReadyCondition: CoreV1.PodCondition? { status.readyCondition.flatMap { $0.isTrue ? $0 : nil } }

    package var hasRestarted: Bool { status.containerStatuses.contains { $0.restartCount > 0 } }
}

/// The annotations of moves that the engine needs to know.
package enum MoveAnnotation {
    /// Stays on the replacement of a surge, and has the UID of the old pod.
    package static let replaces: String = "scheduling.martlet.dev/replaces"
    /// On a pod that has left its ReplicaSet, so that the ReplicaSet replaces it.
    package static let detached: String = "scheduling.martlet.dev/detached"
}
