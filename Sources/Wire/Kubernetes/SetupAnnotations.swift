/// The annotations in which `martlet setup` reports a node's network.
package enum SetupAnnotations {
    /// The ports that the machine's own programs use: `22/TCP,53/UDP`.
    package static let hostPorts: String = "martlet.dev/host-ports"
    /// Set on a node whose pods use the network of `martlet setup`.
    package static let podNetwork: String = "martlet.dev/pod-network"
    /// The nodes to whose pods that network has no route, separated by commas.
    package static let unroutedNodes: String = "martlet.dev/unrouted-nodes"
}
