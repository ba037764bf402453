import APIClient
import Kubernetes
import Wire

/// Gives nodes pod CIDRs that overlap no others.
struct NodeNetworkPool: Sendable {
    /// IPv4 first.
    private var families: [DividedRange]
    /// While all networks are taken.
    private static let pause: Duration = Retry.pauseMax

    init(_ networks: NodeNetworks) {
        families = [DividedRange(networks.range.range, bits: networks.bits)]
        if let ipv6 = networks.ipv6 { families.append(DividedRange(ipv6.range, bits: ipv6.bits)) }
    }

    /// Records the networks of a node; nil if it is gone. A node without networks keeps those that it was offered,
    /// since a write without a response may still succeed.
    mutating func observe(_ key: ObjectKey, _ node: CoreV1.Node?) {
        if node?.spec.podCIDR.isEmpty == true { return }
        let texts: [String] = node.map { $0.spec.podCIDRs.isEmpty ? [$0.spec.podCIDR] : $0.spec.podCIDRs } ?? []
        let networks = texts.compactMap(AddressRange.init(podCIDR:))
        for index in families.indices { families[index].set(networks, of: key) }
    }

    /// Gives a node a network of each family, unless it has one.
    mutating func decide(_ node: CoreV1.Node) -> Decision {
        guard node.needsNetwork else { return Decision() }
        let key = ObjectKey(of: node.tree)
        var given: [String] = []
        for index in families.indices {
            guard let network = families[index].offer(to: key) else {
                let note = EventNote(
                    .normal, about: CoreV1.ObjectReference(to: node.tree), "CIDRNotAvailable",
                    "Node \(node.metadata.name) status is now: CIDRNotAvailable")
                return Decision(writes: [.announce(note)], requeueAfter: Self.pause)
            }
            given.append(network.description)
        }
        var networked = node
        networked.spec.podCIDR = given[0]
        networked.spec.podCIDRs = given
        return Decision(writes: [.update(networked.tree)])
    }
}

extension CoreV1.Node {
    var needsNetwork: Bool { spec.podCIDR.isEmpty && !metadata.isBeingDeleted }
}

extension AddressRange {
    /// Also accepts the leading zeros that Kubernetes used to store, and reads them as decimal numbers, as it does.
    fileprivate init?(podCIDR text: String) {
        let halves = text.split(separator: "/", maxSplits: 1)
        guard halves.count == 2 else { return nil }
        let parts = halves[0].split(separator: ".").map { part in UInt8(part).map { "\($0)" } ?? String(part) }
        self.init("\(parts.joined(separator: "."))/\(halves[1])", isLenient: true)
    }
}
