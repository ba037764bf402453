import APIClient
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
    func note(about pod: CoreV1.Pod) -> EventNote {
        pod.note(.warning, reason, message, container: container)
    }
}

extension CoreV1.Pod {
    /// `web_default(UID)`, as in a kubelet's messages.
    var kubeletName: String { "\(metadata.name)_\(metadata.namespace)(\(metadata.uid))" }

    /// A kubelet's message if a `resourceFieldRef` names a container that the pod does not have.
    func errorOfReference(to container: String) -> String? {
        (spec.containers + spec.initContainers).contains { $0.name == container }
            ? nil : "container \(container) not found"
    }

    /// The ephemeral containers, which have the same fields as others.
    var debugContainers: [CoreV1.Container] {
        spec.ephemeralContainers.map { CoreV1.Container(unchecked: $0.ephemeralContainerCommon.tree) }
    }

    var allContainers: [CoreV1.Container] { spec.initContainers + spec.containers + debugContainers }

    /// An event from the pod's node about the pod, or about one of its containers.
    func note(_ severity: EventNote.Severity, _ reason: String, _ message: String, container: String? = nil)
        -> EventNote
    {
        var reference = CoreV1.ObjectReference(to: tree)
        if let container { reference.fieldPath = "spec.\(list(of: container)){\(container)}" }
        var note = EventNote(severity, about: reference, reason, message)
        note.host = spec.nodeName
        return note
    }

    private func list(of container: String) -> String {
        if spec.containers.contains(where: { $0.name == container }) { return "containers" }
        return spec.initContainers.contains { $0.name == container } ? "initContainers" : "ephemeralContainers"
    }
}
