import APIClient
import APIErrors
import KubeClient
import Kubernetes
import Posix
import Wire

/// Reads the cluster and the machine, and carries out what ``PodNetwork`` decides. A timer repeats this.
///
/// It fails only if the firewall cannot be set, because the kubelet's start depends on it.
package struct PodNetworkRepair: Sendable {
    private static let timeout: Duration = .seconds(10)

    let node: String
    let pods: IPv4Range
    /// The directory of the files `nodes` and `members`.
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
        var own: CoreV1.Node?
        if Files.exists(kubeconfig) {
            await attempt("cannot read the cluster's nodes") { own = try await recordCluster() }
        }
        let nodes: [KnownNode] = try Files.lines(of: "\(records)/nodes").compactMap(KnownNode.init(line:))
        let ports: HostPorts = try await HostPorts.read()
        let network = PodNetwork(
            node: node, pods: pods, nodes: nodes, host: try await HostNetwork.read(),
            isInUse: try !ports.attachments.isEmpty || !hasPlugin())
        let nat: FirewallTable = try await table("nat")
        for command in [network.changes(ofFilter: try await table("filter")), network.changes(ofNAT: nat)] {
            guard let command else { continue }
            try await command.run()
            LogOutput.writeLine("updated the iptables rules")
        }
        await attempt("cannot write \(cniFile)") { try writeConfiguration(network) }
        for command in network.routeChanges + network.linkChanges + ports.repairs(ofNAT: nat) {
            await attempt("the pod network is incomplete") {
                try await command.run()
                LogOutput.writeLine(command.words.joined(separator: " "))
            }
        }
        if let own { await attempt("cannot annotate the node") { try await report(network, ports, on: own) } }
    }

    private func attempt(_ failure: String, _ work: () async throws -> Void) async {
        do { try await work() } catch {
            LogOutput.writeLine("\(failure): \((error as? APIError)?.message ?? "\(error)")")
        }
    }

    private func table(_ name: String) async throws -> FirewallTable {
        FirewallTable(name: name, lines: try await HostCommand("iptables-save", "-t", name).lines())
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
        // A damaged file is replaced.
        let present: Value? = Files.exists(cniFile) ? try? Value(json: try Files.read(cniFile)) : nil
        guard let wanted = network.configuration(replacing: present) else { return }
        try Files.write(wanted.json + [UInt8(ascii: "\n")], to: cniFile)
        LogOutput.writeLine("wrote \(cniFile), with the MTU \(network.mtu)")
    }

    private func report(_ network: PodNetwork, _ ports: HostPorts, on own: CoreV1.Node) async throws {
        let wanted: [(key: String, value: String)] = [
            (SetupAnnotations.hostPorts, ports.taken(at: KnownNode(own)?.address)),
            (SetupAnnotations.podNetwork, network.isInUse ? "setup" : ""),
            (SetupAnnotations.unroutedNodes, network.unrouted.joined(separator: ",")),
        ]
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
