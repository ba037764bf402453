internal import Kubernetes
internal import Wire

/// The field numbers of pods. Every pod needs its defaults and checks, and lookups by name are slower.
enum PodField {
    static let containers = CoreV1.PodSpec.number("containers")
    static let initContainers = CoreV1.PodSpec.number("initContainers")
    static let ephemeralContainers = CoreV1.PodSpec.number("ephemeralContainers")
    static let hostNetwork = CoreV1.PodSpec.number("hostNetwork")
    static let hostUsers = CoreV1.PodSpec.number("hostUsers")
    static let hostnameOverride = CoreV1.PodSpec.number("hostnameOverride")
    static let resources = CoreV1.PodSpec.number("resources")
    static let overhead = CoreV1.PodSpec.number("overhead")
    static let affinity = CoreV1.PodSpec.number("affinity")
    static let topologySpreadConstraints = CoreV1.PodSpec.number("topologySpreadConstraints")
    static let os = CoreV1.PodSpec.number("os")
    static let securityContext = CoreV1.PodSpec.number("securityContext")
    static let gracePeriod = CoreV1.PodSpec.number("terminationGracePeriodSeconds")
    static let restartPolicy = CoreV1.PodSpec.number("restartPolicy")
}

/// The field numbers of containers.
enum ContainerField {
    static let name = CoreV1.Container.number("name")
    static let image = CoreV1.Container.number("image")
    static let ports = CoreV1.Container.number("ports")
    static let env = CoreV1.Container.number("env")
    static let resources = CoreV1.Container.number("resources")
    static let resizePolicy = CoreV1.Container.number("resizePolicy")
    static let restartPolicy = CoreV1.Container.number("restartPolicy")
    static let restartPolicyRules = CoreV1.Container.number("restartPolicyRules")
    static let volumeMounts = CoreV1.Container.number("volumeMounts")
    static let volumeDevices = CoreV1.Container.number("volumeDevices")
    static let lifecycle = CoreV1.Container.number("lifecycle")
    static let livenessProbe = CoreV1.Container.number("livenessProbe")
    static let readinessProbe = CoreV1.Container.number("readinessProbe")
    static let startupProbe = CoreV1.Container.number("startupProbe")
    static let securityContext = CoreV1.Container.number("securityContext")

    static let hostPort = CoreV1.ContainerPort.number("hostPort")
    static let containerPort = CoreV1.ContainerPort.number("containerPort")
    static let limits = CoreV1.ResourceRequirements.number("limits")
    static let requests = CoreV1.ResourceRequirements.number("requests")
}

extension MessageView {
    /// Returns the number of a field. Traps on an unknown name, which is a programming error that every test detects.
    static func number(_ name: String) -> Int { messageType.knownField(name).number }
}
