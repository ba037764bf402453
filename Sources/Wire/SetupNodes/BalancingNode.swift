import Kubernetes
import Wire

/// A real node, whose addresses Services can use.
package struct BalancingNode: Equatable, Sendable {
    /// SSH, the API server and the kubelet have them also while they restart.
    static let reservedPorts: Set<String> = ["22/TCP", "6443/TCP", "10250/TCP"]

    package let name: String
    package let addresses: [String]
    package let isReady: Bool
    /// Whether Services of type LoadBalancer must not get its addresses.
    package let isExcluded: Bool
    /// The ports of the machine's own programs.
    package let machinePorts: Set<String>
    package let podPorts: Set<String>

    package init?(_ node: CoreV1.Node) {
        guard !node.isSimulated else { return nil }
        func ports(_ annotation: String) -> Set<String> {
            Set(node.metadata.annotation(annotation)?.split(separator: ",").map(String.init) ?? [])
        }
        name = node.metadata.name
        addresses = node.status.addresses.filter { ["InternalIP", "ExternalIP"].contains($0.type) }
            .compactMap { IPAddress($0.address) }.filter(\.isGlobalUnicast).map(\.description)
        isReady = node.isReady
        isExcluded = node.metadata.label("node.kubernetes.io/exclude-from-external-load-balancers") != nil
        podPorts = ports(SetupAnnotations.podPorts)
        machinePorts = ports(SetupAnnotations.hostPorts).subtracting(podPorts).union(Self.reservedPorts)
            .union(["\(node.status.daemonEndpoints.kubeletEndpoint.port)/TCP"])
    }
}
