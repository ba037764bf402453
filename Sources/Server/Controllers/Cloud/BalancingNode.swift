import Kubernetes
import Wire

/// A node whose addresses Services of type LoadBalancer can get.
package struct BalancingNode: Equatable, Sendable {
    /// SSH, the API server and the kubelet have them also while they restart.
    private static let reservedPorts: Set<String> = ["22/TCP", "6443/TCP", "10250/TCP"]

    let name: String
    let addresses: [String]
    let isReady: Bool
    let takenPorts: Set<String>

    init?(_ node: CoreV1.Node) {
        guard !node.isSimulated, node.metadata.label("node.kubernetes.io/exclude-from-external-load-balancers") == nil
        else { return nil }
        name = node.metadata.name
        addresses = node.status.addresses.filter { ["InternalIP", "ExternalIP"].contains($0.type) }
            .compactMap { IPAddress($0.address) }.filter(\.isGlobalUnicast).map(\.description)
        isReady = node.isReady
        let reported: [String] =
            node.metadata.annotation(SetupAnnotations.hostPorts)?.split(separator: ",").map(String.init) ?? []
        takenPorts = Self.reservedPorts.union(reported + ["\(node.status.daemonEndpoints.kubeletEndpoint.port)/TCP"])
    }
}
