import Kubernetes
import Wire

/// The network of `martlet setup` on one node: each pod has a link to the node, which has a route to each other node's
/// pods. Only traffic that leaves the pod CIDR is masqueraded. Decides without changing anything.
struct PodNetwork: Sendable {
    /// The `protocol` of its routes.
    static let routeOrigin: String = "109"
    /// host-local has a file for each pod's address here, until a reboot.
    static let addressDirectory: String = "/run/martlet-node/addresses"
    private static let inputPorts: [UInt16] = [6443, 10250]

    var node: String
    /// The cluster's pod CIDR.
    var pods: IPv4Range
    var nodes: [KnownNode]
    var host: HostNetwork
    /// False once a network plugin has taken over.
    var isInUse: Bool
    /// Whether each interface forwarded packets before setup turned that on. Empty if the user wants forwarding.
    var forwardedBefore: [String: Bool] = [:]

    /// Nil until the node has registered.
    var ownPods: IPv4Range? { nodes.first { $0.name == node }?.pods }

    private var otherAddresses: [String] {
        Set(nodes.filter { $0.name != node }.compactMap(\.address?.description)).sorted()
    }

    /// A node chooses its pod CIDR if it registers with one, and must not attract other traffic.
    private var peers: [(name: String, address: IPAddress, pods: IPv4Range)] {
        guard isInUse, let ownPods else { return [] }
        var found: [(name: String, address: IPAddress, pods: IPv4Range)] = []
        for other in nodes where other.name != node {
            guard let address = other.address, let range = other.pods, pods.contains(range), !range.overlaps(ownPods),
                !found.contains(where: { $0.pods.overlaps(range) })
            else { continue }
            found.append((other.name, address, range))
        }
        return found
    }

    /// Whether the user or a plugin routes this range.
    private func hasForeignRoute(to range: IPv4Range) -> Bool {
        host.routes.contains { $0.isMain && $0.destination == range.range && $0.origin != Self.routeOrigin }
    }

    /// The nodes in other subnets.
    var unrouted: [String] {
        peers.filter { host.subnet(of: $0.address) == nil && !hasForeignRoute(to: $0.pods) }.map(\.name)
    }

    var mtu: Int64 {
        (peers.compactMap { host.subnet(of: $0.address).flatMap(host.mtu(of:)) } + [host.defaultMTU].compactMap { $0 })
            .min() ?? 1500
    }

    var routeChanges: [HostCommand] {
        let own: [HostNetwork.Route] = host.routes.filter { $0.isMain && $0.origin == Self.routeOrigin }
        let wanted = peers.filter { host.subnet(of: $0.address) != nil && !hasForeignRoute(to: $0.pods) }
        let stale = own.filter { route in !wanted.contains { $0.pods.range == route.destination } }
        let missing = wanted.filter { peer in
            !own.contains { $0.destination == peer.pods.range && $0.gateways == [peer.address.description] }
        }
        return stale.map { HostCommand("ip", "route", "delete", "\($0.destination)", "proto", Self.routeOrigin) }
            + missing.map {
                HostCommand("ip", "route", "replace", "\($0.pods)", "via", "\($0.address)", "proto", Self.routeOrigin)
            }
    }

    /// Gives running pods the present MTU. The node's end is the last, so that a failure is repeated.
    var linkChanges: [HostCommand] {
        guard isInUse, let ownPods else { return [] }
        let mtu: Int64 = mtu
        let devices: [String] = host.routes.filter { $0.isMain && ownPods.range.contains($0.destination.address) }
            .flatMap(\.devices).filter { $0.hasPrefix("veth") }
        return Set(devices).sorted().flatMap { device -> [HostCommand] in
            guard let link = host.links[device], link.mtu != mtu, let namespace = link.namespace else { return [] }
            return [
                HostCommand("ip", "-netns", namespace, "link", "set", "eth0", "mtu", "\(mtu)"),
                HostCommand("ip", "link", "set", device, "mtu", "\(mtu)"),
            ]
        }
    }

    /// docs/nodes.md lists what these rules admit.
    func changes(ofFilter table: FirewallTable) -> HostCommand? {
        let fromPods: String = isInUse ? "-s \(pods) -i veth+" : "-s \(pods)"
        let fromNodes: [String] = otherAddresses.map { "-s \($0)/32" }
        let input: [String] = ([fromPods] + fromNodes).flatMap { source in
            Self.inputPorts.map { "\(source) -p tcp -m tcp --dport \($0) -j ACCEPT" }
        }
        let toPods: [String] = isInUse ? peers.map { "-s \($0.pods)" } + fromNodes : []
        let forward: [String] =
            ["\(fromPods) -j ACCEPT", "-d \(pods) -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT"]
            + toPods.map { "\($0) -d \(pods) -j ACCEPT" } + (table.deniesTheRest(in: "FORWARD") ? [] : separations)
        return table.command(
            table.changes(filling: "MARTLET-INPUT", with: input, from: "INPUT", moves: isInUse)
                + table.changes(filling: "MARTLET-FORWARD", with: forward, from: "FORWARD", moves: isInUse))
    }

    /// Keeps apart the networks that the machine did not connect. Later interfaces, such as a VPN's, are left alone.
    private var separations: [String] {
        let devices: [String] = forwardedBefore.keys.filter { !$0.hasPrefix("veth") }.sorted()
        return devices.filter { forwardedBefore[$0] == false }.flatMap { from in
            devices.filter { $0 != from }.map {
                "! -d \(pods) -i \(from) -o \($0) -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP"
            }
        }
    }

    func problems(ofFilter table: FirewallTable) -> [String] {
        let rules: [FirewallTable.Rule] =
            table.widenedDenials(after: "MARTLET-INPUT", in: "INPUT", moves: isInUse, ports: Set(Self.inputPorts))
            + table.widenedDenials(after: "MARTLET-FORWARD", in: "FORWARD", moves: isInUse, ports: nil)
        return rules.prefix(1).map {
            "the firewall may block pods, because setup cannot copy the denial \"-A \($0.chain) \($0.text)\" exactly: "
                + "move the rules that deny everything to the end of INPUT or FORWARD"
        }
    }

    func changes(ofNAT table: FirewallTable) -> HostCommand? {
        let rules: [String] =
            isInUse ? ["-s \(pods) ! -d \(pods) -m addrtype ! --dst-type MULTICAST -j MASQUERADE --random-fully"] : []
        // With `ipMasq`, the plugin has added a rule for each pod. It hides the pod's address from those of other nodes.
        let perPod: [FirewallTable.Rule] = table["POSTROUTING"].filter { ownPods != nil && $0.isOfPod }
        return table.command(
            table.changes(filling: "MARTLET-MASQUERADE", with: rules, from: "POSTROUTING", moves: false)
                + table.changes(deleting: perPod))
    }

    /// Returns the CNI file; nil if it needs no change. Keeps the plugins that a service mesh has appended.
    func configuration(replacing present: Value?) -> Value? {
        guard let ownPods else { return nil }
        func map(_ fields: KeyValuePairs<String, Value>) -> Value { .map(ValueMap(fields)) }
        let link: Value = map([
            "type": .string("ptp"), "ipMasq": .bool(false), "mtu": .int(mtu),
            "ipam": map([
                "type": .string("host-local"), "dataDir": .string(Self.addressDirectory),
                "routes": .list([map(["dst": .string("0.0.0.0/0")])]),
                "ranges": .list([.list([map(["subnet": .string(ownPods.description)])])]),
            ]),
        ])
        let plugins: [Value] = present?.items("plugins") ?? []
        guard plugins.first != link else { return nil }
        let ports: Value = map(["type": .string("portmap"), "capabilities": map(["portMappings": .bool(true)])])
        return map([
            "cniVersion": .string("0.4.0"), "name": .string("martlet"),
            "plugins": .list([link] + (plugins.isEmpty ? [ports] : plugins.dropFirst())),
        ])
    }
}
