import APIClient
import APIErrors
import Kubernetes
import Logging
import Wire

/// Gives the pod CIDRs of each simulated node a route in the cloud, and says in the node's status whether they have one.
/// Real nodes are left to their network plugin, since the local cloud moves no packets.
public struct RouteController: Controller {
    public static let name = "route-controller"
    /// Interval at which the cloud's routes are compared again, as `--route-reconciliation-period` has it by default.
    private static let period = Duration.seconds(10)

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let nodes: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        nodes = context.informers.informer(CoreV1.Node.messageType)
        loop.ignoresReads(of: nodes).watches(nodes) { change in
            let networks = [change.old, change.new].map { $0.flatMap { CoreV1.Node($0) }?.spec.podCIDRs }
            return networks[0] == networks[1] ? [] : [change.key]
        }
    }

    public func run() async {
        guard context.settings.hasCloudRoutes, let cloud = context.settings.cloud else { return }
        // Nodes may have been deleted while nobody led.
        do throws(CloudError) { for route in try await cloud.routes() { loop.add(ObjectKey(name: route.node)) } } catch
        {
            if !Task.isCancelled { context.logger.warning("the cloud's routes are not known: \(error.message)") }
        }
        await loop.run { key throws(APIError) in
            let node = nodes.view(CoreV1.Node.self, key)
            let networks: [String] = node.flatMap { $0.isSimulated ? $0.spec.podCIDRs : nil } ?? []
            var failure: CloudError?
            do throws(CloudError) {
                try await Self.reconcile(key.name, networks, cloud)
            } catch { failure = error }
            guard let node, !node.spec.podCIDRs.isEmpty else {
                if let failure { throw .noResponse("the routes to a deleted node remain: \(failure.message)") }
                return nil
            }
            // It may become simulated later.
            guard node.isSimulated else { return Self.period }
            if let failure { context.events.record(Self.note(node, failure)) }
            if let condition = Self.condition(node, hasRoutes: failure == nil, now: context.time.now) {
                let json = String(decoding: ObjectCodec.encode(condition.tree, .json), as: UTF8.self)
                try Budget.require()
                _ = try await context.client.patch(
                    ResourceAddress(of: node.tree, subresource: "status"),
                    Patch(.strategic, json: "{\"status\":{\"conditions\":[\(json)]}}"),
                    WriteOptions(returnsMetadata: true))
            }
            return Self.period
        }
    }

    /// Removes the routes to networks that a node does not have, and adds those that are missing.
    static func reconcile(_ node: String, _ networks: [String], _ cloud: any CloudProvider) async throws(CloudError) {
        let existing = try await cloud.routes().filter { $0.node == node }
        for route in existing where !networks.contains(route.network) { try await cloud.removeRoute(route) }
        for network in networks where !existing.contains(where: { $0.network == network }) {
            try await cloud.addRoute(CloudRoute(node: node, network: network))
        }
    }

    /// Returns the condition that the node needs; nil if it says so already.
    static func condition(_ node: CoreV1.Node, hasRoutes: Bool, now: Timestamp) -> CoreV1.NodeCondition? {
        let status = hasRoutes ? "False" : "True"
        guard node.status.conditions.find("NetworkUnavailable")?.status != status else { return nil }
        return CoreV1.NodeCondition {
            ($0.type, $0.status) = ("NetworkUnavailable", status)
            $0.reason = hasRoutes ? "RouteCreated" : "NoRouteCreated"
            $0.message = hasRoutes ? "RouteController created a route" : "RouteController failed to create a route"
            $0.lastTransitionTime = now.wholeSeconds
            $0.lastHeartbeatTime = now.wholeSeconds
        }
    }

    private static func note(_ node: CoreV1.Node, _ failure: CloudError) -> EventNote {
        EventNote(
            .warning, about: CoreV1.ObjectReference(to: node.tree), "FailedToCreateRoute",
            "Could not create route for node \(node.metadata.name): \(failure.message)")
    }
}
