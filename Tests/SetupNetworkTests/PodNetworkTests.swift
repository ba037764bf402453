import Kubernetes
import Testing
import Wire

@testable import SetupNetwork

@Suite("The pod network of martlet setup")
struct PodNetworkTests {
    private static let subnet =
        #"{"dst": "default", "gateway": "192.0.2.1", "dev": "eth0"}, {"dst": "192.0.2.0/24", "dev": "eth0"}"#
    private static let links = """
        {"ifname": "eth0", "mtu": 1500}, {"ifname": "wg0", "mtu": 1420}, {"ifname": "veth1", "mtu": 1500, "link_netnsid": 3}
        """

    private func network(routes: String = "", others: [String] = [], isInUse: Bool = true) throws -> PodNetwork {
        func list(_ text: String) throws -> [Value] { try Value(json: Array(#"{"a": [\#(text)]}"#.utf8)).items("a") }
        let host = HostNetwork(
            routes: try list(Self.subnet + (routes.isEmpty ? "" : ", " + routes)), links: try list(Self.links),
            namespaces: try list(#"{"name": "cni-1", "id": 3}"#))
        return PodNetwork(
            node: "own", pods: try #require(IPv4Range("10.244.0.0/16")),
            nodes: (["own 192.0.2.10 10.244.0.0/24"] + others).compactMap(KnownNode.init(line:)), host: host,
            isInUse: isInUse)
    }

    private func lines(_ commands: [HostCommand]) -> [String] { commands.map { $0.words.joined(separator: " ") } }

    @Test func routesOnlyToPodsOfItsSubnet() throws {
        let others = [
            "near 192.0.2.11 10.244.1.0/24", "far 198.51.100.1 10.244.2.0/24", "new - -",
            "thief 192.0.2.12 192.0.2.0/24",
            "twin 192.0.2.13 10.244.0.0/25", "manual 198.51.100.2 10.244.3.0/24", "kept 192.0.2.14 10.244.4.0/24",
        ]
        let routes = """
            {"dst": "10.244.3.0/24", "dev": "wg0"}, {"dst": "10.244.9.0/24", "gateway": "192.0.2.9", "protocol": "109"},
            {"dst": "10.244.4.0/24", "gateway": "192.0.2.14", "protocol": "109"}
            """
        let own = try network(routes: routes, others: others)
        #expect(
            lines(own.routeChanges) == [
                "ip route delete 10.244.9.0/24 proto 109", "ip route replace 10.244.1.0/24 via 192.0.2.11 proto 109",
            ])
        #expect(own.unrouted == ["far"])
        let replaced = try network(routes: routes, others: others, isInUse: false)
        #expect(replaced.routeChanges.map { $0.words[2] } == ["delete", "delete"] && replaced.unrouted.isEmpty)
    }

    @Test(arguments: [
        ("", 1500), (#"{"dst": "default", "dev": "wg0", "table": "51820"}"#, 1420),
        (#"{"dst": "128.0.0.0/1", "dev": "wg0"}"#, 1420),
        (#"{"dst": "default", "dev": "eth0", "metrics": [{"mtu": 1442}]}"#, 1442),
        (#"{"dst": "10.9.0.0/24", "dev": "wg0"}"#, 1500),
        (#"{"dst": "default", "nexthops": [{"dev": "eth0"}, {"dev": "wg0"}]}"#, 1420),
    ])
    func fitsEveryDefaultRoute(route: String, mtu: Int64) throws {
        let own = try network(routes: #"{"dst": "10.244.0.2", "dev": "veth1"}"# + (route.isEmpty ? "" : ", " + route))
        #expect(own.mtu == mtu)
        let changes = ["ip -netns cni-1 link set eth0 mtu \(mtu)", "ip link set veth1 mtu \(mtu)"]
        #expect(lines(own.linkChanges) == (mtu == 1500 ? [] : changes))
    }

    @Test func keepsAppendedPlugins() throws {
        let old = try Value(
            json: Array(#"{"plugins": [{"ipMasq": true}, {"type": "portmap"}, {"type": "mesh"}]}"#.utf8))
        let new = try #require(try network().configuration(replacing: old))
        #expect(new.items("plugins").map { $0.text("type") } == ["ptp", "portmap", "mesh"])
        #expect(try network().configuration(replacing: try Value(json: new.json)) == nil)
    }

    @Test(arguments: [
        ([], 1),
        (["FORWARD -d 169.254.169.254/32 -j DROP", "FORWARD -j REJECT --reject-with icmp-host-prohibited"], 2),
        (["FORWARD -m conntrack --ctstate INVALID -j DROP", "FORWARD -p tcp -j REJECT", "FORWARD -j DROP"], 2),
        (["FORWARD -i a -j DROP", #"FORWARD -m comment --comment "-s \"a\" b" -m state --state NEW -j DROP"#], 2),
        (["FORWARD -j own", "FORWARD -j DROP", "own -j LOG", "own -j REJECT"], 1),
        (["FORWARD -j own", "own -m addrtype --dst-type LOCAL -j RETURN", "own -j DROP"], 2),
        (["FORWARD -j ufw-before-forward", "FORWARD -j ufw-after-forward", "FORWARD -j ufw-reject-forward"], 2),
        (["FORWARD -j a", "a -j a"], 2), (["FORWARD", "FORWARD -p icmp -j DROP", "FORWARD -j DROP"], 3),
    ])
    func followsSpecificRulesAndPrecedesTheFinalOne(rules: [String], place: Int) {
        func changes(_ rules: [String]) -> [String] {
            FirewallTable(name: "filter", lines: [":M - [0:0]"] + rules.map { "-A \($0)" })
                .changes(filling: "M", with: [], from: "FORWARD", moves: true)
        }
        #expect(changes(rules) == ["-I FORWARD \(place) -j M"])
        var repaired = rules
        repaired.insert("FORWARD -j M", at: place - 1)
        #expect(changes(repaired).isEmpty)
        #expect(
            changes(repaired + ["FORWARD -j M"]) == ["-D FORWARD -j M", "-D FORWARD -j M", "-I FORWARD \(place) -j M"])
    }

    @Test func returnsWhatALaterRuleDenies() {
        let rules = [
            "FORWARD -j M", "FORWARD -j own", #"own -d 192.0.2.9/32 -m comment --comment "a b" -j DROP"#,
            "own -i eth2 -m recent --update -j DROP", "own -i eth1 -j logged", "own -j REJECT", "logged -j DROP",
        ]
        let table = FirewallTable(name: "filter", lines: rules.map { "-A \($0)" })
        #expect(
            table.changes(filling: "M", with: ["-j ACCEPT"], from: "FORWARD", moves: true) == [
                ":M - [0:0]", "-A M -d 192.0.2.9/32 -j RETURN", "-A M -i eth2 -j RETURN", "-A M -i eth1 -j RETURN",
                "-A M -j ACCEPT",
            ])
    }

    @Test(arguments: [
        [], ["# Table `filter' is incompatible, use 'nft' tool."], ["*filter", "-A INPUT -j LOG"], ["*nat", "COMMIT"],
        ["*filter", "[unsupported revision]", "COMMIT"],
    ])
    func takesNoIncompleteTableForEmpty(saved: [String]) {
        #expect(FirewallTable(name: "filter", saved: saved) == nil)
    }

    @Test func keepsTheHostPortsOfPodman() {
        func rule(_ network: String) -> String {
            #"CNI-HOSTPORT-DNAT -m comment --comment "dnat name: \"\#(network)\" id: \"1\"" -j CNI-DN-\#(network)"#
        }
        let own: [String] = ["-A OUTPUT -j CNI-HOSTPORT-DNAT", "-A " + rule("martlet")]
        #expect(FirewallTable(name: "nat", lines: own).removal.contains("-X CNI-HOSTPORT-DNAT"))
        #expect(
            FirewallTable(name: "nat", lines: own + ["-A " + rule("podman")]).removal == [
                "-D " + rule("martlet"), "-F CNI-DN-martlet", "-X CNI-DN-martlet",
            ])
    }

    @Test func tellsTheSocketsOfPodsFromThoseOfTheMachine() throws {
        let lines = [(80, 7), (443, 7), (443, 8)].map { #"tcp LISTEN 0 1 *:\#($0) *:* users:(("a",pid=\#($1),fd=3))"# }
        let ports = HostPorts(
            sockets: try lines.map { try HostPorts.Socket(line: $0) }, sshSettings: [], attachments: [],
            podProcesses: [7])
        #expect(ports.taken(at: [], earlier: []).byPods == "80/TCP")
    }

    @Test func replacesTheMasqueradingOfSinglePods() throws {
        let own = #"POSTROUTING -s 10.244.0.2/32 -m comment --comment "name: \"martlet\" id: \"1\"" -j CNI-1"#
        let podman = #"POSTROUTING -s 10.88.0.2/32 -m comment --comment "name: \"podman\" id: \"2\"" -j CNI-2"#
        let table = FirewallTable(name: "nat", lines: ["-A " + own, "-A " + podman])
        let input = try #require(try network().changes(ofNAT: table)?.input)
        #expect(input.hasSuffix("-D \(own)\n-F CNI-1\n-X CNI-1\nCOMMIT\n") && !input.contains("CNI-2"))
    }

    @Test func reportsThePortsAtTheNodesAddress() throws {
        let sockets = [
            "tcp 0.0.0.0:80", "tcp [::]:8080", "tcp *:40000", "tcp 127.0.0.1:10248", "udp 127.0.0.53%lo:53",
            "udp 192.0.2.10%eth0:68", "udp 0.0.0.0:45000", "tcp 192.168.122.1:53", "tcp [::ffff:192.0.2.10]:9000",
        ].map { $0.replacing(" ", with: "  LISTEN 0  128  ") + " *:*" }
        let record =
            #"{"containerId": "c1", "capabilityArgs": {"portMappings": [{"HostPort": 514, "Protocol": "udp"}]}}"#
        let ports = HostPorts(
            sockets: try sockets.map { try HostPorts.Socket(line: $0) }, sshSettings: ["#Port 22", "port\t2222"],
            attachments: [HostPorts.Attachment(record: try Value(json: Array(record.utf8)))])
        let taken = ports.taken(at: ["192.0.2.10"], earlier: [])
        #expect(taken.all == "68/UDP,80/TCP,514/UDP,2222/TCP,8080/TCP,9000/TCP,40000/TCP")
        #expect(taken.byPods == "514/UDP")
        #expect(ports.taken(at: ["192.0.2.10"], earlier: Set(ports.unconfirmed)).all == taken.all + ",45000/UDP")
        #expect(ports.repairs(ofNAT: FirewallTable(name: "nat", lines: [])).count == 1)
        let rules = ["-A CNI-HOSTPORT-DNAT --comment c1 -j X", "-A PREROUTING -j CNI-HOSTPORT-DNAT"]
        #expect(ports.repairs(ofNAT: FirewallTable(name: "nat", lines: [rules[0]])).count == 1)
        #expect(ports.repairs(ofNAT: FirewallTable(name: "nat", lines: rules)).isEmpty)
        let saved = ["c0", "c1"].map { #"-A CNI-HOSTPORT-DNAT --comment "name: \"martlet\" \#($0)" -j CNI-DN-\#($0)"# }
        let cleanup = try #require(
            HostPorts.cleanup(ofNAT: FirewallTable(name: "nat", lines: saved), ports.attachments)?.input)
        #expect(cleanup.contains("-X CNI-DN-c0") && !cleanup.contains("c1"))
    }

    @Test func holdsThePortOfARestartingPod() throws {
        let socket = try HostPorts.Socket(line: #"tcp LISTEN 0 1 *:80 *:* users:(("a",pid=7,fd=3))"#)
        var ports = HostPorts(sockets: [socket], sshSettings: [], attachments: [], podProcesses: [7])
        for run in 0...12 {
            for takesPods in [false, true] { ports.hold(ports.held, at: [], confirmed: [], takesPods: takesPods) }
            #expect(ports.taken(at: [], earlier: []).byPods == (run < 12 ? "80/TCP" : ""))
            ports.sockets = []
        }
    }

    @Test func countsForwardedPortsEvenWhileTheyAreUnreadable() {
        var ports = HostPorts(sockets: [], sshSettings: [], attachments: [], reported: ["88/TCP"])
        #expect(ports.taken(at: [], earlier: []).all == "88/TCP")
        let rules = ["--dport 89 -j REDIRECT --to-ports 8080", "--dports 21,50:51,10000:20000 -j DNAT --to 192.0.2.1"]
        ports.nat = FirewallTable(name: "nat", lines: rules.map { "-A PREROUTING -p tcp -m tcp \($0)" })
        #expect(ports.taken(at: [], earlier: []).byPods == "21/TCP,50/TCP,51/TCP,89/TCP")
        #expect(ports.nat?.forwardedPorts(at: []).isComplete == false)
    }
}
