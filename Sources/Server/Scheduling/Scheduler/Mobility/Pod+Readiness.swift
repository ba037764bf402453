import Kubernetes
import SchedulerEngine
import Wire

extension CoreV1.Pod {
    /// The condition Ready, with its time; nil unless it is true.
    package var trueReadyCondition: CoreV1.PodCondition? { status.readyCondition.flatMap { $0.isTrue ? $0 : nil } }

    package var hasRestarted: Bool { status.containerStatuses.contains { $0.restartCount > 0 } }

    /// Without what only the engine knows about its volumes and devices.
    package var described: PodDescription { PodDescription(self) }
}

/// The annotations of moves that the engine needs to know.
package enum MoveAnnotation {
    /// Stays on the replacement of a move that balances, and has the UID of the old pod.
    package static let replaces: String = "scheduling.martlet.dev/replaces"
}
