import Controllers
import Kubernetes
import Wire

/// The IPv4 networks that this machine has routes to, without routes as wide as a default route.
struct MachineNetworks: Sendable {
    /// For a new cluster, the preferred one first.
    private static let serviceRanges: [ServiceRange] =
        [.standard] + ["10.96.0.0/16", "172.30.0.0/16", "198.18.0.0/16"].compactMap { ServiceRange($0) }

    /// Includes the routes that a node has to its cluster's pods.
    let all: [IPv4Range]
    /// The links of the interface with the default route, and its gateway.
    let primary: [IPv4Range]

    init(routes: [KernelRoute]) {
        let standard = routes.first { $0.destination.prefixLength == 0 }
        let links = routes.filter { $0.interface == standard?.interface && $0.gateway == nil }
        let gateway = standard?.gateway.flatMap { IPv4Range("\($0)/32") }
        primary = links.compactMap { IPv4Range($0.destination.description) } + [gateway].compactMap { $0 }
        all = primary + routes.compactMap { IPv4Range($0.destination.description) }
    }

    /// Returns the Service CIDR for a new cluster: the first that overlaps neither a network nor the pods' range.
    func freeServiceRange(pods: IPv4Range?) -> ServiceRange {
        let taken = all + [pods].compactMap { $0 }
        let free = Self.serviceRanges.first { range in
            IPv4Range(range.description).map { !taken.contains(where: $0.overlaps) } ?? false
        }
        return free ?? .standard
    }
}
