import APIClient
import Kubernetes
import Wire

/// What the checks of each container and volume look up in the whole pod. Each part is decoded at most once.
final class PodIndex {
    let pod: CoreV1.Pod

    private(set) lazy var labels: [String: String] = pod.metadata.labels
    private(set) lazy var annotations: [String: String] = pod.metadata.annotations
    private(set) lazy var runAsNonRoot: Bool? = pod.spec.securityContext?.runAsNonRoot
    private(set) lazy var runAsUser: Int? = pod.spec.securityContext?.runAsUser
    private(set) lazy var mountedVolumes: Set<String> = Set(containers.flatMap(\.volumeMounts).map(\.name))
    private(set) lazy var deviceVolumes: Set<String> = Set(containers.flatMap(\.volumeDevices).map(\.name))
    /// The references of image volumes, by the volume's name.
    private(set) lazy var volumeImages: [String: String] = pod.spec.volumes.reduce(into: [:]) { images, volume in
        if let image = volume.volumeSource.image { images[volume.name] = image.reference }
    }
    private lazy var containers: [CoreV1.Container] = pod.spec.initContainers + pod.spec.containers
    private lazy var names: Set<String> = Set(pod.spec.containers.map(\.name))
    private lazy var initNames: Set<String> = Set(pod.spec.initContainers.map(\.name))
    private(set) lazy var nodeName: String = pod.spec.nodeName

    init(_ pod: CoreV1.Pod) { self.pod = pod }

    /// A kubelet's message if a `resourceFieldRef` names a container that the pod does not have.
    func errorOfReference(to container: String) -> String? {
        names.contains(container) || initNames.contains(container) ? nil : "container \(container) not found"
    }

    /// An event from the pod's node about the pod, or about one of its containers.
    func note(_ severity: EventNote.Severity, _ reason: String, _ message: String, container: String? = nil)
        -> EventNote
    {
        var reference = CoreV1.ObjectReference(to: pod.tree)
        if let container { reference.fieldPath = "spec.\(list(of: container)){\(container)}" }
        var note = EventNote(severity, about: reference, reason, message)
        note.host = nodeName
        return note
    }

    private func list(of container: String) -> String {
        if names.contains(container) { return "containers" }
        return initNames.contains(container) ? "initContainers" : "ephemeralContainers"
    }
}

extension [CoreV1.ContainerStatus] {
    var byName: [String: CoreV1.ContainerStatus] { Dictionary(lazy.map { ($0.name, $0) }) { first, _ in first } }
}
