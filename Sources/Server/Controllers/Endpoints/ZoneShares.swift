import Kubernetes
import Wire

/// How the allocatable CPUs of the ready nodes are distributed over the zones.
struct ZoneShares: Hashable, Sendable {
    /// The part of each zone, which together are 1. Nil if there are fewer than two zones, or if a node lacks its zone or
    /// its CPUs.
    let shares: [String: Double]?

    private static let controlPlaneLabels = [
        "node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master",
    ]

    /// Nodes of the control plane and those that are not ready don't count.
    init(_ nodes: some Sequence<CoreV1.Node>) {
        var cpus: [String: Double] = [:]
        for node in nodes {
            let labels = node.metadata.labels
            if Self.controlPlaneLabels.contains(where: { labels[$0] != nil }) { continue }
            guard node.isReady else { continue }
            let cpu: SaturatingInt = node.status.allocatable["cpu"]?.milliunits ?? 0
            guard let zone = node.zone, cpu > 0 else {
                shares = nil
                return
            }
            cpus[zone, default: 0] += Double(cpu)
        }
        let total = cpus.values.reduce(0, +)
        shares = cpus.count < 2 ? nil : cpus.mapValues { $0 / total }
    }
}

extension CoreV1.Node {
    /// Nil if it is not known.
    var zone: String? {
        let zone = metadata.labels["topology.kubernetes.io/zone"] ?? ""
        return zone.isEmpty ? nil : zone
    }
}

/// Whether the endpoints of a service have hints by ``ZoneShares``.
enum ZoneHintsState: Hashable, Sendable {
    case assigned
    /// With the reason.
    case impossible(String)
}

/// Assigns the endpoints of a service to zones in proportion to the zones' CPUs, so that clients stay in their zone and
/// no endpoint has much more to do than others.
struct ZoneAssignment {
    /// How much more than its part an endpoint may have to do.
    private static let overloadMax = 0.2

    /// Number of endpoints for the clients of a zone.
    private struct Allocation {
        let least: Int
        let most: Int
        let desired: Double
    }

    private struct Obstacle: Error { let reason: String }

    private let allocations: [String: Allocation]
    private var counts: [String: Int] = [:]

    /// Sets the hints of all slices. Slices whose endpoints have not changed keep theirs while no zone has too many.
    static func assign(_ slices: inout [SliceDraft], _ shares: ZoneShares) -> ZoneHintsState {
        do throws(Obstacle) {
            let readyCount = slices.reduce(0) { $0 + $1.after.endpoints.count(where: \.isReady) }
            var assignment = try ZoneAssignment(readyCount, shares)
            try assignment.assign(&slices)
            return .assigned
        } catch {
            for index in slices.indices { slices[index].after.removeHints() }
            return .impossible(error.reason)
        }
    }

    private init(_ count: Int, _ shares: ZoneShares) throws(Obstacle) {
        guard let shares = shares.shares else {
            throw Obstacle(
                reason: "Insufficient Node information: allocatable CPU or zone not specified on one or more nodes")
        }
        let amounts = "(\(count) endpoints, \(shares.count) zones)"
        if shares.count > count { throw Obstacle(reason: "Insufficient number of endpoints \(amounts)") }
        let least = shares.mapValues { Int(($0 * Double(count) / (1 + Self.overloadMax)).rounded(.up)) }
        let spare = count - least.values.reduce(0, +)
        guard spare >= 0 else {
            throw Obstacle(
                reason: "Unable to allocate minimum required endpoints to each zone without exceeding overload "
                    + "threshold \(amounts)")
        }
        allocations = Dictionary(
            uniqueKeysWithValues: shares.map { zone, share in
                let least = least[zone, default: 0]
                let desired = max(share * Double(count), Double(least))
                return (zone, Allocation(least: least, most: least + spare, desired: desired))
            })
    }

    private mutating func assign(_ slices: inout [SliceDraft]) throws(Obstacle) {
        let changing = slices.indices.filter { slices[$0].isChanged || !keepHints(of: slices[$0].after) }
        for slice in changing {
            var endpoints = slices[slice].after.endpoints
            defer { slices[slice].after.endpoints = endpoints }
            for index in endpoints.indices {
                endpoints[index].hints = nil
                guard endpoints[index].isReady else { continue }
                guard let zone = endpoints[index].zone else {
                    throw Obstacle(reason: "One or more endpoints do not have a zone specified")
                }
                counts[zone, default: 0] += 1
                endpoints[index].setHint(zone: zone)
            }
        }
        var (giving, receiving) = transfers()
        for slice in changing {
            var endpoints = slices[slice].after.endpoints
            defer { slices[slice].after.endpoints = endpoints }
            for index in endpoints.indices {
                guard let zone = endpoints[index].hints?.forZones.first?.name,
                    let count = giving[zone], let receiver = receiving.keys.min()
                else { continue }
                endpoints[index].setHint(zone: receiver)
                giving[zone] = count == 1 ? nil : count - 1
                receiving[receiver] = receiving[receiver] == 1 ? nil : receiving[receiver, default: 1] - 1
            }
        }
    }

    /// Counts the hints of a slice, unless one is missing or a zone would have too many endpoints.
    private mutating func keepHints(of slice: DiscoveryV1.EndpointSlice) -> Bool {
        var sum = counts
        for endpoint in slice.endpoints where endpoint.isReady {
            let zones = endpoint.hints?.forZones.map(\.name) ?? []
            guard !zones.isEmpty else { return false }
            for zone in zones {
                sum[zone, default: 0] += 1
                guard let allocation = allocations[zone], sum[zone, default: 0] <= allocation.most else { return false }
            }
        }
        counts = sum
        return true
    }

    /// How many endpoints each zone gives to others, and how many it receives.
    private func transfers() -> (giving: [String: Int], receiving: [String: Int]) {
        var surplus = allocations.map { (zone: $0.key, count: Double(counts[$0.key, default: 0]) - $0.value.desired) }
            .sorted { $0.zone < $1.zone }
        var (giving, receiving): ([String: Int], [String: Int]) = ([:], [:])
        while let giver = surplus.indices.max(by: { surplus[$0].count < surplus[$1].count }),
            let receiver = surplus.indices.min(by: { surplus[$0].count < surplus[$1].count })
        {
            let (given, received) = (surplus[giver].count, -surplus[receiver].count)
            guard min(given, received) >= 0.5, max(given, received) >= 1 else { break }
            giving[surplus[giver].zone, default: 0] += 1
            receiving[surplus[receiver].zone, default: 0] += 1
            surplus[giver].count -= 1
            surplus[receiver].count += 1
        }
        return (giving, receiving)
    }
}

extension DiscoveryV1.EndpointSlice {
    fileprivate mutating func removeHints() {
        for index in endpoints.indices where endpoints[index].hints != nil { endpoints[index].hints = nil }
    }
}
