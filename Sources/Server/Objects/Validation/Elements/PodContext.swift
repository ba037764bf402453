internal import Kubernetes
internal import Wire

/// The properties of a pod that checks of its parts need.
struct PodContext {
    /// The pod's name, which is the prefix of the claims of its ephemeral volumes; nil in a template.
    var name: String?
    /// The names of volume claim templates, which add volumes to the pods.
    var claimTemplates: Set<String> = []
    /// The names of valid volumes, and whether each is backed by a claim.
    var volumes: [String: Bool] = [:]
    /// The names of the resource claims that containers may use.
    var deviceClaims: Set<String> = []
    var containerNames: Set<String> = []
    /// Of the current container.
    var portNames: Set<String> = []
    var mountPaths: TextSet = []
    var deviceNames: Set<String> = []
    var devicePaths: TextSet = []
    var isPrivileged: Bool = false
    var graceSeconds: Int?
    var restartPolicy = ""
    var hasHostUsers = true

    /// Sets the properties that apply to all containers of a pod.
    @Sendable static func enter(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        errors.pod.volumes = [:]
        errors.pod.deviceClaims = []
        errors.pod.containerNames = []
        errors.pod.graceSeconds = spec.tree.optional(PodField.gracePeriod)
        errors.pod.restartPolicy = spec.tree.get(PodField.restartPolicy)
        errors.pod.hasHostUsers = spec.tree[PodField.hostUsers] != .bool(false)
    }
}
