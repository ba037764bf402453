import Authorization
import Kubernetes
import Wire

/// The address of an API server for other machines.
public struct APIAddress: Hashable, Comparable, Sendable {
    /// An IP address.
    public var host: String
    public var port: Int

    public init(host: String, port: Int) { (self.host, self.port) = (host, port) }

    var isIPv6: Bool { host.contains(":") }
    public var url: String { "https://\(isIPv6 ? "[\(host)]" : host):\(port)" }

    public static func < (a: Self, b: Self) -> Bool { (a.port, a.host) < (b.port, b.host) }
}

/// The service `kubernetes`, which pods and monitoring use to find the API servers.
enum KubernetesService {
    static let namespace = "default"
    static let name = "kubernetes"
    private static let portName = "https"

    /// - Parameter nodePort: 0 for none.
    static func service(_ range: ServiceRange, port: Int, nodePort: Int) -> BuiltInObject {
        BuiltInObject(
            CoreV1.Service {
                $0.metadata.name = name
                $0.metadata.namespace = namespace
                $0.metadata.labels = ["component": "apiserver", "provider": "kubernetes"]
                $0.spec.clusterIP = range.kubernetesService
                $0.spec.type = nodePort == 0 ? "ClusterIP" : "NodePort"
                $0.spec.ports = [
                    CoreV1.ServicePort {
                        $0.name = portName
                        $0.port = 443
                        $0.protocol = "TCP"
                        $0.targetPort = .int(port)
                        $0.nodePort = nodePort
                    }
                ]
            })
    }

    /// One subset for each port of the members.
    static func endpoints(_ addresses: Set<APIAddress>) -> BuiltInObject {
        let subsets = Dictionary(grouping: addresses.sorted(), by: \.port).sorted { $0.key < $1.key }
            .map { port, addresses in
                CoreV1.EndpointSubset {
                    $0.addresses = addresses.map { address in
                        CoreV1.EndpointAddress { $0.ip = address.host }
                    }
                    $0.ports = [
                        CoreV1.EndpointPort {
                            ($0.name, $0.port, $0.protocol) = (portName, port, "TCP")
                        }
                    ]
                }
            }
        // The slices are written separately and need no mirroring.
        let labels = ["endpointslice.kubernetes.io/skip-mirror": "true"]
        return BuiltInObject(
            CoreV1.Endpoints {
                $0.metadata.name = name
                $0.metadata.namespace = namespace
                $0.metadata.labels = labels
                $0.subsets = subsets
            },
            revise: { stored in
                stored.metadata.labels.merge(labels) { $1 }
                stored.subsets = subsets
            })
    }

    // MARK: Slices

    static let serviceLabel = "kubernetes.io/service-name"
    private static let managerLabel = "endpointslice.kubernetes.io/managed-by"
    private static let manager = "kubernetes-service.martlet.dev"

    /// One slice for each port and address family. The first has the name of the service.
    static func slices(_ addresses: Set<APIAddress>) -> [DiscoveryV1.EndpointSlice] {
        struct Group: Hashable {
            let port: Int
            let isIPv6: Bool
        }
        let groups = Dictionary(grouping: addresses.sorted()) { Group(port: $0.port, isIPv6: $0.isIPv6) }
            .sorted { ($0.key.port, $0.key.isIPv6 ? 1 : 0) < ($1.key.port, $1.key.isIPv6 ? 1 : 0) }
        return groups.enumerated().map { index, group in
            DiscoveryV1.EndpointSlice {
                $0.metadata.name =
                    index == 0
                    ? name : "\(name)-\(group.key.isIPv6 ? "ipv6-" : "")\(group.key.port)"
                $0.metadata.namespace = namespace
                $0.metadata.labels = [serviceLabel: name]
                if index > 0 { $0.metadata.labels[managerLabel] = manager }
                $0.addressType = group.key.isIPv6 ? "IPv6" : "IPv4"
                $0.endpoints = group.value.map { address in
                    DiscoveryV1.Endpoint {
                        $0.addresses = [address.host]
                        $0.conditions.ready = true
                    }
                }
                $0.ports = [
                    DiscoveryV1.EndpointPort {
                        ($0.name, $0.port, $0.protocol) = (portName, group.key.port, "TCP")
                    }
                ]
            }
        }
    }

    static func object(_ wanted: DiscoveryV1.EndpointSlice) -> BuiltInObject {
        BuiltInObject(
            wanted.tree,
            correction: { stored in
                guard var slice = DiscoveryV1.EndpointSlice(stored) else { return nil }
                // The address type of a slice is immutable.
                guard slice.addressType == wanted.addressType else {
                    return .recreate(wanted.tree, uid: slice.metadata.uid)
                }
                slice.metadata.labels.merge(wanted.metadata.labels) { $1 }
                (slice.endpoints, slice.ports) = (wanted.endpoints, wanted.ports)
                return slice.tree == stored ? nil : .update(slice.tree)
            })
    }

    /// Stored slices that this server wrote, and that no address needs any more.
    static func staleSlices(
        _ stored: [DiscoveryV1.EndpointSlice], besides wanted: [DiscoveryV1.EndpointSlice]
    ) -> [DiscoveryV1.EndpointSlice] {
        stored.filter { slice in
            slice.metadata.labels[managerLabel] == manager
                && !wanted.contains { $0.metadata.name == slice.metadata.name }
        }
    }
}
