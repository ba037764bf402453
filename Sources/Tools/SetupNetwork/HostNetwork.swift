import Kubernetes
import Wire

/// This machine's IPv4 routes and links, as `ip -json` prints them.
package struct HostNetwork: Sendable {
    struct Route: Sendable {
        var destination: AddressRange
        var gateways: [String]
        var devices: [String]
        var isMain: Bool
        var isUnicast: Bool
        var isLocal: Bool
        var origin: String?
        var mtu: Int64?
    }

    struct Link: Sendable {
        var mtu: Int64
        /// The network namespace of its other end.
        var namespace: String?
    }

    var routes: [Route]
    /// By name.
    var links: [String: Link] = [:]

    /// The networks of all routing tables, and the gateways. Tunnels have wider routes for all traffic.
    package var networks: [IPv4Range] {
        routes.flatMap { [$0.destination.description] + $0.gateways.map { "\($0)/32" } }.compactMap { IPv4Range($0) }
    }

    /// Without those of the pods' links, and those that kube-proxy adds for Services in its IPVS mode.
    var ownAddresses: Set<String> {
        let own: [Route] = routes.filter { route in
            route.isLocal && !route.devices.contains { $0.hasPrefix("veth") || $0 == "kube-ipvs0" }
        }
        return Set(own.map(\.destination.address).filter(\.isGlobalUnicast).map(\.description))
    }

    /// The size of packets that fit every default route, which includes a VPN's.
    var defaultMTU: Int64? {
        routes.filter { $0.isUnicast && $0.destination.prefixLength < 8 }.compactMap(mtu(of:)).min()
    }

    func mtu(of route: Route) -> Int64? {
        ([route.mtu] + route.devices.filter { $0 != "lo" }.map { links[$0]?.mtu }).compactMap { $0 }.min()
    }

    /// Returns the route of the subnet that this machine shares with an address.
    func subnet(of address: IPAddress) -> Route? {
        routes.first {
            $0.isMain && $0.isUnicast && $0.gateways.isEmpty && $0.destination.prefixLength >= 8
                && $0.destination.contains(address)
        }
    }
}

extension HostNetwork {
    init(routes: [Value], links: [Value], namespaces: [Value]) {
        self.routes = routes.compactMap { route in
            let text: String = route.text("dst") ?? ""
            let cidr: String = text == "default" ? "0.0.0.0/0" : text.contains("/") ? text : text + "/32"
            let hops: [Value] = [route] + route.items("nexthops")
            return AddressRange(cidr).map {
                Route(
                    destination: $0, gateways: hops.compactMap { $0.text("gateway") },
                    devices: hops.compactMap { $0.text("dev") }, isMain: route.text("table") ?? "main" == "main",
                    isUnicast: route.text("type") ?? "unicast" == "unicast", isLocal: route.text("type") == "local",
                    origin: route.text("protocol"),
                    mtu: route.items("metrics").compactMap { $0.integer("mtu") }.first { $0 > 0 })
            }
        }
        for link in links {
            guard let name = link.text("ifname"), let mtu = link.integer("mtu") else { continue }
            let namespace: Value? = link.integer("link_netnsid").flatMap { id in
                namespaces.first { $0.integer("id") == id }
            }
            self.links[name] = Link(mtu: mtu, namespace: namespace?.text("name"))
        }
    }

    package static func read() async throws -> HostNetwork {
        func list(_ command: HostCommand) async throws -> [Value] {
            let output: [UInt8] = try await command.run()
            // Without /run/netns, there is no output.
            guard !output.isEmpty else { return [] }
            guard case .list(let items) = try Value(json: output) else {
                throw HostCommand.Failure(description: "ip -json has printed no list: upgrade the package iproute2")
            }
            return items
        }
        return HostNetwork(
            routes: try await list(HostCommand("ip", "-json", "-4", "route", "show", "table", "all")),
            links: try await list(HostCommand("ip", "-json", "link", "show")),
            namespaces: try await list(HostCommand("ip", "-json", "netns", "list")))
    }
}
