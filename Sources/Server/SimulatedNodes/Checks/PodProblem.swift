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

    /// An event from the pod's node about the pod, or about one of its containers.
    func note(_ severity: EventNote.Severity, _ reason: String, _ message: String, container: String? = nil) -> EventNote
    {
        var reference = CoreV1.ObjectReference(to: tree)
        if let container {
            let isInit = spec.initContainers.contains { $0.name == container }
            reference.fieldPath = "spec.\(isInit ? "initContainers" : "containers"){\(container)}"
        }
        var note = EventNote(severity, about: reference, reason, message)
        note.host = spec.nodeName
        return note
    }
}
