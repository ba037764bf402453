import Kubernetes
import Wire

/// The zone and the node whose clients should use an endpoint.
struct TrafficHint: Hashable {
    var zone: String?
    var node: String?
}

extension TrafficHint {
    /// The hint for a service's `trafficDistribution`, which may be nil.
    init(_ distribution: String?, isReady: Bool, zone: String?, node: String?) {
        guard let distribution, isReady else { return }
        self.zone = zone
        self.node = distribution == "PreferSameNode" ? node : nil
    }

    /// Several names are joined by commas.
    init(_ hints: DiscoveryV1.EndpointHints) {
        func joined(_ names: [String]) -> String? { names.isEmpty ? nil : names.joined(separator: ",") }
        self.init(zone: joined(hints.forZones.map(\.name)), node: joined(hints.forNodes.map(\.name)))
    }
}

extension DiscoveryV1.Endpoint {
    var isReady: Bool { conditions.ready == true }

    /// Sets the hints for a service's `trafficDistribution`, which may be nil.
    mutating func setHints(for distribution: String?) {
        hints = nil
        guard distribution != nil else { return }
        let hint: TrafficHint = TrafficHint(distribution, isReady: isReady, zone: zone, node: nodeName)
        guard hint != TrafficHint() else { return }
        hints = DiscoveryV1.EndpointHints { hints in
            hints.forZones = [hint.zone].compactMap { $0 }.map { name in DiscoveryV1.ForZone { $0.name = name } }
            hints.forNodes = [hint.node].compactMap { $0 }.map { name in DiscoveryV1.ForNode { $0.name = name } }
        }
    }

    /// Says that clients of one zone should use the endpoint.
    mutating func setHint(zone: String) {
        hints = DiscoveryV1.EndpointHints { $0.forZones = [DiscoveryV1.ForZone { $0.name = zone }] }
    }
}

extension CoreV1.Service {
    /// Whether endpoints are distributed over the zones by their CPUs, as the older annotation asks.
    var hasZoneShares: Bool {
        let annotations = metadata.annotations
        let mode =
            annotations["service.kubernetes.io/topology-aware-hints"]
            ?? annotations["service.kubernetes.io/topology-mode"]
        return mode == "Auto" || mode == "auto"
    }
}
