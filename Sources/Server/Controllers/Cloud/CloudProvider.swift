public import Kubernetes

/// What a cloud does for a cluster. ``LoadBalancerController``, ``CloudNodeController``,
/// ``CloudNodeLifecycle`` and ``RouteController`` call it.
public protocol CloudProvider: Sendable {
    /// Learns which load balancers there are. Called when this member begins to lead, before the other methods.
    func resume(_ services: [CoreV1.Service])

    /// Makes the load balancer of a service, or changes it as the service says. Returns its addresses.
    func ensureLoadBalancer(
        for service: CoreV1.Service
    ) async throws(CloudError) -> CoreV1.LoadBalancerStatus

    /// Removes the load balancer of a service, if there is one.
    func deleteLoadBalancer(of service: CoreV1.Service) async throws(CloudError)

    /// Returns what the cloud knows of a node's machine; nil if it is not one of the cloud's.
    func instance(of node: CoreV1.Node) async throws(CloudError) -> CloudInstance?

    /// Returns the routes to the networks of nodes' pods.
    func routes() async throws(CloudError) -> [CloudRoute]

    func addRoute(_ route: CloudRoute) async throws(CloudError)

    func removeRoute(_ route: CloudRoute) async throws(CloudError)
}

/// The node that the cloud's network sends the packets for a network to.
public struct CloudRoute: Hashable, Sendable {
    /// Its name.
    public var node: String
    /// `10.244.3.0/24`
    public var network: String

    public init(node: String, network: String) { (self.node, self.network) = (node, network) }
}

/// A machine of a cloud.
public struct CloudInstance: Hashable, Sendable {
    /// `local://node-1`; empty to leave it to another cloud.
    public var providerID: String
    public var zone: String
    public var region: String
    public var isShutDown: Bool

    public init(providerID: String, zone: String, region: String, isShutDown: Bool = false) {
        (self.providerID, self.zone, self.region) = (providerID, zone, region)
        self.isShutDown = isShutDown
    }
}

/// Why a cloud did not do something, as text for users.
public struct CloudError: Error, Hashable, Sendable {
    public let message: String

    public init(_ message: String) { self.message = message }
}
