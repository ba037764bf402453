import APIClient
public import Kubernetes
import Synchronization
import Wire

/// A cloud of one range of addresses, for clusters without a cloud: each service of type LoadBalancer gets an address.
///
/// It moves no packets. Whatever routes the range to the nodes, or answers for its addresses, does that.
public final class LocalCloud: CloudProvider {
    private let range: IPv4Range
    private let addresses: Mutex<NumberPool>
    private let table = Mutex<Set<CloudRoute>>([])

    public init(_ range: IPv4Range) {
        self.range = range
        addresses = Mutex(NumberPool(count: range.hostCount))
    }

    public func resume(_ services: [CoreV1.Service]) {
        addresses.withLock { addresses in
            addresses = NumberPool(count: range.hostCount)
            for service in services {
                guard let number = number(of: service) else { continue }
                addresses.claim(number, for: ObjectKey(of: service.tree))
            }
        }
    }

    /// The number of the address that a service has.
    private func number(of service: CoreV1.Service) -> Int? {
        service.status.loadBalancer.ingress.lazy.compactMap { self.range.number(ofHost: $0.ip) }.first
    }

    /// The address is `spec.loadBalancerIP` if the service has one, and otherwise any free one.
    public func ensureLoadBalancer(
        for service: CoreV1.Service
    ) throws(CloudError) -> CoreV1.LoadBalancerStatus {
        let (owner, wanted) = (ObjectKey(of: service.tree), service.spec.loadBalancerIP)
        let number: Int?
        if wanted.isEmpty {
            number = addresses.withLock { $0.allocate(for: owner) }
        } else {
            number = range.number(ofHost: wanted)
            guard let number else { throw CloudError("the address \(wanted) is not in the range \(range)") }
            guard addresses.withLock({ $0.claim(number, for: owner) }) else {
                throw CloudError("the address \(wanted) is already allocated")
            }
        }
        guard let number else { throw CloudError("all addresses of the range \(range) are allocated") }
        return CoreV1.LoadBalancerStatus {
            $0.ingress = [
                CoreV1.LoadBalancerIngress {
                    $0.ip = range.host(number)
                    $0.ipMode = "VIP"
                }
            ]
        }
    }

    public func deleteLoadBalancer(of service: CoreV1.Service) {
        addresses.withLock { $0.release(ObjectKey(of: service.tree)) }
    }

    public func routes() -> [CloudRoute] { table.withLock { Array($0) } }

    public func addRoute(_ route: CloudRoute) { table.withLock { _ = $0.insert(route) } }

    public func removeRoute(_ route: CloudRoute) { table.withLock { _ = $0.remove(route) } }

    /// Says what became of a node's machine, because nobody else tells this cloud: `gone` or `shut-down`.
    static let machineAnnotation = "cloud.martlet.dev/machine"

    /// Every node is a machine of this cloud, unless an annotation says that it is gone. Labels that it has already say
    /// where it is. Only simulated nodes get a provider ID, because a real cloud could never replace it.
    public func instance(of node: CoreV1.Node) -> CloudInstance? {
        let labels = node.metadata.labels
        let machine = node.metadata.annotations[Self.machineAnnotation]
        if machine == "gone" { return nil }
        return CloudInstance(
            providerID: node.isSimulated ? "local://\(node.metadata.name)" : "",
            zone: labels[TopologyLabel.zone] ?? "local", region: labels[TopologyLabel.region] ?? "local",
            isShutDown: machine == "shut-down")
    }
}

enum TopologyLabel {
    static let zone = "topology.kubernetes.io/zone"
    static let region = "topology.kubernetes.io/region"
}
