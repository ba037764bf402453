import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Gives each node without one a network for its pods, or one of each family.
public final class NodeNetworkController: Controller {
    public static let name = "node-ipam-controller"
    public static let account = NodeController.name

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let nodes: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        nodes = context.informers.informer(CoreV1.Node.messageType)
        loop.ignoresReads(of: nodes).watches(nodes) { change in
            let networks = [change.old, change.new].map { $0.flatMap { CoreV1.Node($0) }?.spec.podCIDR }
            return networks[0] != networks[1] || networks[1]?.isEmpty == true ? [change.key] : []
        }
    }

    public func run() async {
        guard let networks = context.settings.nodeNetworks else { return }
        let pool = Mutex(NodeNetworkPool(networks))
        // Workers take nodes in any order. The handler records a node's networks before a later node is visible.
        let handler = nodes.onChange { [nodes] change in
            pool.withLock { $0.observe(change.key, nodes.view(CoreV1.Node.self, change.key)) }
        }
        defer { nodes.remove(handler) }
        await loop.run { [self] key throws(APIError) in
            guard let node = nodes.view(CoreV1.Node.self, key), node.needsNetwork else { return nil }
            // While the informer lists again, it can show a node before older ones.
            try await writer.wait(for: node.tree)
            let decision: Decision? = pool.withLock { pool in
                guard let current = nodes.view(CoreV1.Node.self, key), current == node else { return nil }
                return pool.decide(current)
            }
            guard let decision else { return .zero }
            try await writer.perform(decision.writes)
            return decision.requeueAfter
        }
    }
}
