import APIClient
import Kubernetes
import Wire

/// A version of a pod that its node has just written, and that needs no further step for now. The node's watch reports
/// that version too, and the node does not examine it again.
struct SettledPod: Sendable {
    private let resourceVersion: String
    /// When the next step is due; nil if none is.
    private let due: Timestamp?

    /// Returns nil unless all containers are ready, since other states can lead to another step or event at once.
    ///
    /// - Parameter pause: The time from the write until the next step.
    init?(_ written: SimulatedPod, resourceVersion: String, pause: Duration?) {
        let isReady: Bool = written.pod.status.conditions.isTrue("ContainersReady")
        guard isReady, !written.mayBeResized else { return nil }
        self.resourceVersion = resourceVersion
        due = pause.map { written.now + $0 }
    }

    /// Returns nil if the pod has changed since, or its next step is due.
    func step(of pod: CoreV1.Pod, now: Timestamp) -> SimulatedPod.Step? {
        guard pod.metadata.resourceVersion == resourceVersion else { return nil }
        guard let due else { return .rest(nil) }
        return due > now ? .rest(due - now) : nil
    }
}
