package import Kubernetes
internal import Wire

/// A pod, or the template of one, as the checks read it.
package struct CheckedPod: Sendable {
    let annotations: [String: String]
    let spec: CoreV1.PodSpec
    /// Init containers first, ephemeral containers last.
    let containers: [CheckedContainer]

    package init(_ metadata: MetaV1.ObjectMeta, _ spec: CoreV1.PodSpec) {
        annotations = metadata.annotations
        self.spec = spec
        containers =
            (spec.initContainers + spec.containers).map(CheckedContainer.init)
            + spec.ephemeralContainers.map { CheckedContainer($0.ephemeralContainerCommon) }
    }

    var isWindows: Bool { spec.os?.name == "windows" }
    /// Whether root in the pod is an ordinary user of its node.
    var hasOwnUsers: Bool { spec.hostUsers == false }

    /// The names of the containers for which `isBad` is true.
    func names(where isBad: (CheckedContainer) -> Bool) -> [String] { containers.filter(isBad).map(\.name) }
}

/// The fields that containers of all sorts share.
struct CheckedContainer: Sendable {
    let name: String
    let context: CoreV1.SecurityContext?
    let ports: [CoreV1.ContainerPort]
    let probes: [CoreV1.Probe]
    let lifecycle: CoreV1.Lifecycle?

    init(_ container: CoreV1.Container) {
        (name, context, ports) = (container.name, container.securityContext, container.ports)
        probes = [container.livenessProbe, container.readinessProbe, container.startupProbe].compactMap { $0 }
        lifecycle = container.lifecycle
    }

    init(_ container: CoreV1.EphemeralContainerCommon) {
        (name, context, ports) = (container.name, container.securityContext, container.ports)
        probes = [container.livenessProbe, container.readinessProbe, container.startupProbe].compactMap { $0 }
        lifecycle = container.lifecycle
    }
}
