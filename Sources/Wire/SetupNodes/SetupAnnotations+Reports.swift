import Kubernetes

extension SetupAnnotations {
    /// Those of ``hostPorts`` that only pods use.
    package static let podPorts: String = "martlet.dev/pod-ports"
    /// What the node's timer could not read or change, one sentence on each line.
    package static let problems: String = "martlet.dev/setup-problems"
}
