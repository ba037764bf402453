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

    /// Returns the path of the first field to correct: `spec.containers[0].securityContext.privileged`.
    package func field(of violation: Violation) -> String {
        switch violation.place {
        case .annotations: return "metadata.annotations"
        case .spec(let path): return "spec.\(path)"
        case .volume(let name): return "spec.volumes[\(spec.volumes.firstIndex { $0.name == name } ?? 0)]"
        case .container(let name, let path):
            guard var index = containers.firstIndex(where: { $0.name == name }) else { return "spec.\(path)" }
            for (list, count) in [("initContainers", spec.initContainers.count), ("containers", spec.containers.count)]
            {
                if index < count { return "spec.\(list)[\(index)].\(path)" }
                index -= count
            }
            return "spec.ephemeralContainers[\(index)].\(path)"
        }
    }

    /// The names of the containers for which `isBad` is true.
    func names(where isBad: (CheckedContainer) -> Bool) -> [String] { containers.filter(isBad).map(\.name) }
}

/// The fields that containers of all sorts share.
struct CheckedContainer: Sendable {
    let name: String
    let context: CoreV1.SecurityContext?
    let ports: [CoreV1.ContainerPort]
    /// The liveness, readiness and startup probe.
    let probes: [CoreV1.Probe?]
    let lifecycle: CoreV1.Lifecycle?

    init(_ container: CoreV1.Container) {
        (name, context, ports) = (container.name, container.securityContext, container.ports)
        probes = [container.livenessProbe, container.readinessProbe, container.startupProbe]
        lifecycle = container.lifecycle
    }

    init(_ container: CoreV1.EphemeralContainerCommon) {
        (name, context, ports) = (container.name, container.securityContext, container.ports)
        probes = [container.livenessProbe, container.readinessProbe, container.startupProbe]
        lifecycle = container.lifecycle
    }
}
