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
        await nodes.waitUntilSynced()
        var known = NodeNetworkPool(networks)
        nodes.forEachObject { if let node = CoreV1.Node($0) { known.observe(node) } }
        let pool = Mutex(known)
        await loop.run { [self] key throws(APIError) in
            guard let node = nodes.view(CoreV1.Node.self, key) else {
                pool.withLock { $0.release(key) }
                return nil
            }
            let decision = pool.withLock { $0.decide(node) }
            try await writer.perform(decision.writes)
            return decision.requeueAfter
        }
    }
}

/// The networks that nodes have.
struct NodeNetworkPool: Sendable {
    private let networks: NodeNetworks
    private var numbers: NumberPool
    private var ipv6Numbers: NumberPool
    /// While all networks are taken.
    private static let pause = Duration.seconds(30)

    init(_ networks: NodeNetworks) {
        self.networks = networks
        numbers = NumberPool(count: networks.range.partCount(bits: networks.bits))
        ipv6Numbers = NumberPool(count: networks.ipv6?.count ?? 0)
    }

    /// Records the networks of a node.
    mutating func observe(_ node: CoreV1.Node) {
        if let number = node.spec.podCIDRs.compactMap({ networks.ipv6?.number(of: $0) }).first {
            ipv6Numbers.claim(number, for: ObjectKey(of: node.tree))
        }
        guard let network = IPv4Range(node.spec.podCIDR), network.bits == networks.bits,
            let number = networks.range.number(ofPart: network)
        else { return }
        numbers.claim(number, for: ObjectKey(of: node.tree))
    }

    mutating func release(_ node: ObjectKey) {
        numbers.release(node)
        ipv6Numbers.release(node)
    }

    /// Gives a node its networks, unless it has one.
    mutating func decide(_ node: CoreV1.Node) -> Decision {
        guard node.spec.podCIDR.isEmpty, !node.metadata.isBeingDeleted else {
            observe(node)
            return Decision()
        }
        guard let given = allocate(for: ObjectKey(of: node.tree)) else {
            let note = EventNote(
                .normal, about: CoreV1.ObjectReference(to: node.tree), "CIDRNotAvailable",
                "Node \(node.metadata.name) status is now: CIDRNotAvailable")
            return Decision(writes: [.announce(note)], requeueAfter: Self.pause)
        }
        var networked = node
        (networked.spec.podCIDR, networked.spec.podCIDRs) = (given[0], given)
        return Decision(writes: [.update(networked.tree)])
    }

    /// Returns a network of each family; nil while one of them has none.
    private mutating func allocate(for node: ObjectKey) -> [String]? {
        guard let number = numbers.allocate(for: node) else { return nil }
        let network = networks.range.part(number, bits: networks.bits).description
        guard let ipv6 = networks.ipv6 else { return [network] }
        return ipv6Numbers.allocate(for: node).map { [network, ipv6.network($0)] }
    }
}
