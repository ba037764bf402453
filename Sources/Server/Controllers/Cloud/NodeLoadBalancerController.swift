import APIClient
import APIErrors
import Kubernetes
import SetupNodes
import Wire

/// Gives Services of type LoadBalancer the addresses of the nodes, whose kube-proxy then serves their ports.
public struct NodeLoadBalancerController: Controller {
    public static let name: String = "node-load-balancer-controller"
    public static let account: String = LoadBalancerController.name

    private static let byPort: ObjectIndex = ObjectIndex("port-on-nodes") { object in
        CoreV1.Service(object).map { Array(PortsOnNodes($0).all) } ?? []
    }
    private static let byService: ObjectIndex = ObjectIndex("labelled-service", reading: .labels) { object in
        let metadata: MetaV1.ObjectMeta = object.objectMeta
        return metadata.label("kubernetes.io/service-name").map { ["\(metadata.namespace)/\($0)"] } ?? []
    }

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let services: Informer
    private let nodes: Informer
    /// Nil if the setting is off. The controller then only removes the addresses that it has assigned before.
    private let slices: Informer?

    public init(_ context: ControllerContext) {
        let isOn: Bool = context.settings.hasNodeLoadBalancers
        self.context = context
        // A Service must see the ports that the one before it has got.
        loop = ControllerLoop(context, workers: 1)
        writer = Writer(context)
        services = context.informers.informer(CoreV1.Service.messageType)
        nodes = context.informers.informer(CoreV1.Node.messageType)
        slices = isOn ? context.informers.informer(DiscoveryV1.EndpointSlice.messageType, Self.byService) : nil
        if isOn { services.addIndex(Self.byPort) }
        loop.reconciles(services) { change in
            guard let service = change.new.flatMap({ CoreV1.Service($0) }) else { return false }
            return service.nodeAddressesCondition != nil || (isOn && service.wantsNodeAddresses)
        }
        loop.ignoresUpdates(of: CoreV1.Node.self) { BalancingNode($0) == BalancingNode($1) }
    }

    public func run() async {
        guard !context.settings.keepsLoadBalancers else { return }
        await loop.run { key throws(APIError) in
            guard let service = services.view(CoreV1.Service.self, key) else { return nil }
            var observed = NodeLoadBalancer(service: service, now: context.time.now)
            guard let slices, service.wantsNodeAddresses else { return try await writer.perform(observed.withdraw()) }
            observed.nodes = nodes.objects().compactMap { CoreV1.Node($0).flatMap(BalancingNode.init) }
                .filter { !$0.isExcluded }
            var seen: Set<String> = [service.metadata.uid]
            let sharing: [CoreV1.Service] = Set(service.spec.ports.map(\.onNodes)).sorted()
                .flatMap { services.views(CoreV1.Service.self, Self.byPort, $0) }
            for other in sharing where seen.insert(other.metadata.uid).inserted {
                observed.others.append(PortsOnNodes(other))
            }
            observed.others.sort { $0.name < $1.name }
            if service.spec.externalTrafficPolicy == "Local" {
                let endpoints = slices.views(DiscoveryV1.EndpointSlice.self, Self.byService, key.description)
                    .flatMap(\.endpoints)
                observed.endpointNodes = Set(endpoints.filter { $0.conditions.ready != false }.compactMap(\.nodeName))
            }
            return try await writer.perform(observed.plan())
        }
    }
}
