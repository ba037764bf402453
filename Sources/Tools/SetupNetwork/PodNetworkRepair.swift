import APIClient
import KubeClient
import Kubernetes
import Posix
import SetupNodes
import Wire

/// Reads the cluster and the machine, and carries out what ``PodNetwork`` decides. A timer repeats this.
///
/// What it cannot read stays as it is, and is reported on the Node. That is no failure, because the kubelet's start
/// depends on this.
package struct PodNetworkRepair: Sendable {
    private static let timeout: Duration = .seconds(10)
    private static let reportedProblemsMax: Int = 10

    let node: String
    let pods: IPv4Range
    /// The directory of the files that setup and earlier runs have written.
    let records: String
    /// The kubelet's, which does not exist before the node has joined.
    let kubeconfig: String
    let cniFile: String

    package init(node: String, pods: IPv4Range, records: String, kubeconfig: String, cniFile: String) {
        self.node = node
        self.pods = pods
        self.records = records
        self.kubeconfig = kubeconfig
        self.cniFile = cniFile
    }

    package func run() async throws {
        var problems = Problems()
        defer { for line in problems.lines { LogOutput.writeLine(line) } }
        await problems.attempt {
            try EndpointName.resolve(to: try record("server").first ?? "127.0.0.1", members: try record("members"))
        }
        var own: CoreV1.Node?
        if Files.exists(kubeconfig) {
            await problems.attempt("cannot read the cluster's nodes") { own = try await recordCluster() }
        }
        var annotations: [String: String] = [:]
        let network: PodNetwork? = await problems.attempt("the pod network is not checked") { try await readNetwork() }
        let ports: HostPorts? = await problems.attempt("the machine's ports are not checked") {
            try await readPorts(of: own, network?.host, into: &annotations)
        }
        let unchecked: [String]? = await problems.attempt { try await uncheckedForwards(ports?.nat, network?.host) }
        problems.add((unchecked ?? []).map { "\($0) are not checked: give Services none of their ports" })
        if let network {
            await repair(network, ports, &problems)
            annotations[SetupAnnotations.podNetwork] = network.isInUse ? "setup" : ""
            annotations[SetupAnnotations.unroutedNodes] = network.unrouted.joined(separator: ",")
        }
        annotations[SetupAnnotations.problems] = problems.lines.prefix(Self.reportedProblemsMax).joined(separator: "\n")
        if let own { await problems.attempt("cannot annotate the node") { try await report(annotations, on: own) } }
    }

    private func record(_ name: String) throws(FileError) -> [String] { try Files.lines(of: "\(records)/\(name)") }

    private func readPorts(
        of object: CoreV1.Node?, _ host: HostNetwork?, into annotations: inout [String: String]
    ) async throws -> HostPorts {
        var found: HostPorts = try await HostPorts.read()
        let own: BalancingNode? = object.flatMap { BalancingNode($0) }
        let addresses: [String] = own?.addresses ?? []
        let earlier: Set<String> = Set(try record("udp-ports"))
        var held: [String: Int] = [:]
        for words in try record("pod-ports").map({ $0.split(separator: " ") }) where words.count == 2 {
            held[String(words[0])] = Int(words[1])
        }
        found.reported = own?.podPorts ?? []
        found.hold(
            held, at: addresses, confirmed: earlier,
            takesPods: own?.isReady == true && object?.spec.unschedulable != true)
        let taken = found.taken(at: addresses, earlier: earlier)
        annotations[SetupAnnotations.hostPorts] = taken.all
        annotations[SetupAnnotations.podPorts] = taken.byPods
        // kube-proxy serves node ports on loopback too.
        if found.nat != nil, let all = host?.ownAddresses.union(addresses + ["127.0.0.1"]) {
            annotations[SetupAnnotations.addressPorts] = found.taken(atEach: all, earlier: earlier)
        }
        try Files.update("\(records)/udp-ports", lines: found.unconfirmed)
        try Files.update("\(records)/pod-ports", lines: found.held.map { "\($0.key) \($0.value)" }.sorted())
        return found
    }

    private func uncheckedForwards(_ nat: FirewallTable?, _ host: HostNetwork?) async throws -> [String] {
        let addresses: [IPAddress] = host?.ownAddresses.compactMap { IPAddress($0) } ?? []
        let isComplete: Bool = nat?.forwardedPorts(at: addresses).isComplete ?? true
        return try await Firewall.ip.nativeNATTables().map { "the forwarding rules of the nftables table \($0)" }
            + (isComplete
                ? [] : ["the firewall forwards over \(FirewallTable.forwardedPortsMax) ports, so its widest ranges"])
    }

    private func readNetwork() async throws -> PodNetwork {
        PodNetwork(
            node: node, pods: pods, nodes: try record("nodes").compactMap(KnownNode.init(line:)),
            host: try await HostNetwork.read(), isInUse: try !HostPorts.attachments().isEmpty || !hasPlugin(),
            forwardedBefore: try forwardedBefore())
    }

    /// The record has lines such as `conf/eth0/forwarding:0`.
    private func forwardedBefore() throws(FileError) -> [String: Bool] {
        guard try record("separation") == ["on"] else { return [:] }
        var devices: [String: Bool] = [:]
        for parts in try record("with-forwarding").map({ $0.split(separator: "/").map(String.init) }) {
            guard parts.count == 3, !["all", "default", "lo"].contains(parts[1]) else { continue }
            devices[parts[1]] = parts[2] != "forwarding:0"
        }
        return devices
    }

    private func repair(_ network: PodNetwork, _ ports: HostPorts?, _ problems: inout Problems) async {
        var commands: [HostCommand] = []
        let ofFilter: [String]? = await problems.attempt {
            let filter: FirewallTable = try await Firewall.ip.table("filter")
            // At once, because the change names a position.
            if let command = network.changes(ofFilter: filter) { try await execute(command) }
            return network.problems(ofFilter: filter)
        }
        problems.add(ofFilter ?? [])
        if let nat = await problems.attempt("", { try await Firewall.ip.table("nat") }) {
            if let command = network.changes(ofNAT: nat) { commands.append(command) }
            await problems.attempt {
                if let command = HostPorts.cleanup(ofNAT: nat, try HostPorts.attachments()) { commands.append(command) }
            }
            commands += ports?.repairs(ofNAT: nat) ?? []
        }
        await problems.attempt { try writeConfiguration(network) }
        for command in commands + network.routeChanges + network.linkChanges {
            await problems.attempt("the pod network is incomplete") { try await execute(command) }
        }
    }

    private func execute(_ command: HostCommand) async throws {
        try await command.run()
        LogOutput.writeLine(command.words.joined(separator: " "))
    }

    /// Returns this node.
    private func recordCluster() async throws -> CoreV1.Node? {
        let (nodes, members) = try await HTTPAPIClient.using(try Kubeconfig(path: kubeconfig), timeout: Self.timeout) {
            (try await $0.list(CoreV1.Node.self), try await $0.serverAddresses(port: 6443))
        }
        try Files.update("\(records)/nodes", lines: nodes.compactMap { KnownNode($0)?.line })
        try Files.update("\(records)/members", lines: members)
        return nodes.first { $0.metadata.name == node }
    }

    /// containerd takes the first file by name.
    private func hasPlugin() throws(FileError) -> Bool {
        let directory: String = Files.directory(of: cniFile)
        guard Files.isDirectory(directory) else { return false }
        return try Files.names(in: directory).contains { name in
            "\(directory)/\(name)" < cniFile && [".conf", ".conflist", ".json"].contains { name.hasSuffix($0) }
        }
    }

    private func writeConfiguration(_ network: PodNetwork) throws {
        // Cilium renames the other files.
        guard network.isInUse else { return }
        let bytes: [UInt8] = Files.exists(cniFile) ? try Files.read(cniFile) : []
        let present: Value?
        do { present = bytes.isEmpty ? nil : try Value(json: bytes) } catch {
            throw HostCommand.Failure(description: "\(cniFile) is not JSON (\(error)): correct or delete it")
        }
        guard let wanted = network.configuration(replacing: present) else { return }
        try Files.write(wanted.json + [UInt8(ascii: "\n")], to: cniFile)
        LogOutput.writeLine("wrote \(cniFile), with the MTU \(network.mtu)")
    }

    private func report(_ wanted: [String: String], on own: CoreV1.Node) async throws {
        var changes = ValueMap()
        for (key, value) in wanted where own.metadata.annotation(key) ?? "" != value {
            changes[key] = value.isEmpty ? Value.null : .string(value)
        }
        guard !changes.entries.isEmpty else { return }
        let patch = Patch(
            .merge, body: Value.map(ValueMap(["metadata": .map(ValueMap(["annotations": .map(changes)]))])).json)
        _ = try await HTTPAPIClient.using(try Kubeconfig(path: kubeconfig), timeout: Self.timeout) { [node] in
            try await $0.patch(CoreV1.Node.self, name: node, patch)
        }
    }
}
