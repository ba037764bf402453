import APIClient
import APIErrors
import Kubernetes
import Wire

/// Something wrong with a pod that a kubelet finds without running a container.
struct PodProblem: Hashable, Sendable {
    /// What a kubelet does about a problem, besides recording an event.
    enum Effect: Hashable, Sendable {
        /// The pod fails with the problem's reason.
        case rejectsPod
        /// No container is created.
        case holdsPod
        /// The container waits with this reason and message.
        case holdsContainer(reason: String, message: String)
        /// The container runs, but is never started.
        case failsStartupProbe
        /// The container runs, but is never ready.
        case failsReadinessProbe
        case eventOnly
    }

    let effect: Effect
    /// Reason and message of the Warning event.
    let reason: String
    let message: String
    /// Nil for a problem of the whole pod.
    var container: String?

    /// The Warning event about a pod.
    func note(about pod: PodIndex) -> EventNote {
        pod.note(.warning, reason, message, container: container)
    }
}

extension PodProblem {
    static let uncheckedReason: String = "FailedCheck"

    /// The problem of a strict pod that names an object which the node may not read.
    init(unreadable reference: PodSources.Reference) {
        self.init(
            effect: .holdsPod, reason: Self.uncheckedReason,
            message: "Strict mode cannot check the pod: allow the user of martlet-nodes to get the "
                + "\(reference.kind.rawValue) \(reference.name.quoted)")
    }

    /// The problem with the flag that makes simulated nodes ignore it.
    var namingFlag: PodProblem {
        guard effect != .eventOnly else { return self }
        let text: String = "\(message) (--no-simulated-strict runs such pods anyway)"
        return PodProblem(effect: effect, reason: reason, message: text, container: container)
    }

    /// Replaces the problems of a pod whose checks did not finish.
    init(exceeding limit: Budget.Exceeded, _ pod: CoreV1.Pod) {
        self.init(
            effect: pod.status.hasSandbox ? .eventOnly : .rejectsPod, reason: "LimitExceeded",
            message: "The check of the pod \(limit): use fewer or smaller variables, mounts and ports")
    }
}

extension CoreV1.Pod {
    /// `web_default(UID)`, as in a kubelet's messages.
    var kubeletName: String { "\(metadata.name)_\(metadata.namespace)(\(metadata.uid))" }

    /// The ephemeral containers, which have the same fields as others.
    var debugContainers: [CoreV1.Container] {
        spec.ephemeralContainers.map { CoreV1.Container(unchecked: $0.ephemeralContainerCommon.tree) }
    }

    var allContainers: [CoreV1.Container] { spec.initContainers + spec.containers + debugContainers }

}
