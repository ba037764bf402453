import Kubernetes

extension SetupAnnotations {
    /// Those of ``hostPorts`` that only pods or forwarding rules use.
    package static let podPorts: String = "martlet.dev/pod-ports"
    /// The ports of programs and rules at each address of the machine, in lines such as `192.0.2.7 53/UDP,80/TCP`.
    package static let addressPorts: String = "martlet.dev/address-ports"
    /// What the node's timer could not read or change, one sentence on each line.
    package static let problems: String = "martlet.dev/setup-problems"
}
