import BuiltInObjects
import Controllers
import Kubernetes
import Logging
import Monitoring
import Synchronization

/// Reports what would break the network of real nodes, in the log and as metrics for `martlet doctor`.
final class NetworkMonitor: Sendable {
    private struct Overlap {
        /// `Service` or `pod`; `both` if `range` is the pod CIDR and `network` the Service CIDR.
        let kind: String
        let range: IPv4Range
        let network: IPv4Range
    }

    private let ranges = Mutex<[(kind: String, range: IPv4Range)]>([])
    private let stale = Mutex<[StaleSetting]>([])

    /// Compares the cluster's ranges with the machine's network from now on.
    func watch(services: ServiceRange, pods: IPv4Range?) {
        var watched: [(kind: String, range: IPv4Range)] = []
        for range in services.cidrs.compactMap({ IPv4Range($0) }) { watched.append(("Service", range)) }
        if let pods { watched.append(("pod", pods)) }
        ranges.withLock { [watched] in $0 = watched }
        for found in overlaps {
            let problem =
                found.kind == "both"
                ? "the pod CIDR \(found.range) overlaps the Service CIDR"
                : "the \(found.kind) CIDR \(found.range) overlaps this machine's network"
            Logger(label: "serve").warning("\(problem) \(found.network): see martlet doctor")
        }
    }

    func record(_ settings: [StaleSetting]) {
        let known = stale.withLock { stale in
            defer { stale = settings }
            return stale
        }
        for setting in settings where !known.contains(setting) {
            Logger(label: "serve").warning(
                """
                \(setting.field) in the ConfigMap kube-system/\(setting.configMap) is "\(setting.value)" instead of \
                \(setting.expected): see martlet doctor
                """)
        }
    }

    private var overlaps: [Overlap] {
        let watched = ranges.withLock { $0 }
        guard !watched.isEmpty else { return [] }
        let networks = MachineNetworks(routes: KernelRoute.read()).primary
        var found: [Overlap] = watched.compactMap { kind, range in
            networks.first(where: range.overlaps).map { Overlap(kind: kind, range: range, network: $0) }
        }
        if watched.count == 2, watched[0].range.overlaps(watched[1].range) {
            found.append(Overlap(kind: "both", range: watched[1].range, network: watched[0].range))
        }
        return found
    }

    var families: [MetricFamily] {
        let overlapping = overlaps.map {
            MetricFamily.Sample(
                [("kind", $0.kind), ("cidr", $0.range.description), ("network", $0.network.description)], .integer(1))
        }
        let settings = stale.withLock { $0 }.map {
            MetricFamily.Sample(
                [("configmap", $0.configMap), ("field", $0.field), ("value", $0.value), ("expected", $0.expected)],
                .integer(1))
        }
        return [
            MetricFamily(
                "martlet_network_overlap_info", .gauge,
                "A Service or pod CIDR that overlaps the other one, or the network of this machine's default route.",
                overlapping),
            MetricFamily(
                "martlet_stale_node_setting_info", .gauge,
                "A field of an edited ConfigMap for kubeadm or kube-proxy that contradicts the leader's flags.",
                settings),
        ]
    }
}
