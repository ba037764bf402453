import ArgumentParser
import Authorization
import CommandSupport
import Controllers
import ControlPlane
import Kubernetes
import Registry
import SimulatedNodes
import Wire

/// Flags of the nodes that a control plane simulates itself.
struct SimulatedNodeFlags: ParsableArguments {
    @Flag(
        help: ArgumentHelp(
            "Simulated nodes do not start pods that a kubelet would not start, such as pods with a missing Secret."
                + " The default of martlet dev without --from."))
    var simulatedStrict = false
    @Flag(help: "Simulated nodes start such pods, which only get a Warning event.")
    var noSimulatedStrict = false
    @Option(
        help: ArgumentHelp(
            "Run time of pods on simulated nodes whose restart policy is Never or OnFailure, unless they or their"
                + " namespace have the annotation run-duration.", valueName: "duration", visibility: .advanced))
    var simulatedRunDuration: String?
    @Option(help: ArgumentHelp("CPU capacity of each simulated node. Default: 4.", valueName: "quantity"))
    var nodeCpu: String?
    @Option(help: ArgumentHelp("Memory capacity of each simulated node. Default: 32Gi.", valueName: "quantity"))
    var nodeMemory: String?
    @Option(help: ArgumentHelp("Maximum number of pods on each simulated node. Default: 110.", valueName: "count"))
    var nodePods: Int?
    @Option(help: ArgumentHelp("Number of zones of simulated nodes; 0 for none. Default: 3.", valueName: "count"))
    var nodeZones: Int?
    @Option(
        help: ArgumentHelp(
            "Labels that simulated nodes register with, separated by commas. May be repeated.", valueName: "key=value"))
    var nodeLabels: [String] = []
    @Option(
        help: ArgumentHelp(
            "Duration of simulated nodes' leases. Nodes renew them after a quarter of it. Default:"
                + " \(NodeTemplate.leaseSecondsUsual).", visibility: .advanced))
    var nodeLeaseDurationSeconds: Int?

    /// Rejects flags that would apply to no node. Copied nodes keep their size and labels.
    func checkUse(count: Int, hasCopiedNodes: Bool = false) throws(SettingError) {
        let given: [(flag: String, isSet: Bool)] = [
            ("--simulated-strict", simulatedStrict && !hasCopiedNodes), ("--node-cpu", nodeCpu != nil),
            ("--node-memory", nodeMemory != nil), ("--node-pods", nodePods != nil), ("--node-zones", nodeZones != nil),
            ("--node-labels", !nodeLabels.isEmpty),
            ("--simulated-run-duration", simulatedRunDuration != nil && !hasCopiedNodes),
        ]
        guard count == 0, let unused = given.first(where: \.isSet) else { return }
        throw SettingError(unused.flag, "applies to simulated nodes: add --simulated-nodes 1 or more")
    }

    /// The properties of the nodes.
    ///
    /// - Parameters:
    ///   - services: Nil for the default range, which has none of the nodes' addresses.
    ///   - silenceMax: Time without a heartbeat after which a node counts as lost.
    /// - Throws: ``SettingError`` naming the flag.
    func template(count: Int, services: ServiceRange?, silenceMax: Duration) throws(SettingError) -> NodeTemplate {
        guard (0...NodeTemplate.countMax).contains(count) else {
            throw SettingError("--simulated-nodes", "takes 0 to \(NodeTemplate.countMax)")
        }
        var template = try shape(count: count)
        if let seconds = nodeLeaseDurationSeconds {
            let range = NodeTemplate.leaseSecondsRange
            guard range.contains(seconds) else {
                throw SettingError("--node-lease-duration-seconds", "takes \(range.lowerBound) to \(range.upperBound)")
            }
            guard count == 0 || silenceMax >= .seconds(seconds) else {
                throw SettingError(
                    "--node-lease-duration-seconds",
                    "\(seconds) needs --node-monitor-grace-period=\(seconds)s at least, or nodes count as lost too early"
                )
            }
            template.leaseSeconds = seconds
        }
        // Smaller clusters have been started with such ranges.
        let added = NodeTemplate.podRanges(nodeCount: count).dropFirst()
        for range in services?.cidrs.compactMap({ IPv4Range($0) }) ?? [] {
            guard let taken = added.first(where: { IPv4Range($0)?.overlaps(range) == true }) else { continue }
            throw SettingError(
                "--service-cluster-ip-range",
                "\(range) overlaps \(taken), which the pods of \(count) simulated nodes need: take a range in"
                    + " 10.0.0.0/10")
        }
        return template
    }

    /// The size and the labels of the nodes.
    private func shape(count: Int) throws(SettingError) -> NodeTemplate {
        var template = NodeTemplate()
        if simulatedStrict, noSimulatedStrict {
            throw SettingError("--simulated-strict", "cannot be used with --no-simulated-strict")
        }
        template.isStrict = simulatedStrict
        if let text = simulatedRunDuration {
            template.runDuration = try Duration(flag: "--simulated-run-duration", text, example: "5s")
        }
        if let nodeCpu { template.cpu = try checked("--node-cpu") { try NodeTemplate.capacity(nodeCpu) } }
        if let nodeMemory { template.memory = try checked("--node-memory") { try NodeTemplate.capacity(nodeMemory) } }
        if let nodePods {
            let podsMax = NodeTemplate.podsMax(nodeCount: count)
            guard (0...podsMax).contains(nodePods) else {
                throw SettingError("--node-pods", "takes 0 to \(podsMax), the number of pod addresses of a node")
            }
            template.pods = nodePods
        }
        if let nodeZones {
            guard nodeZones >= 0 else { throw SettingError("--node-zones", "takes 0 or more") }
            template.zones = nodeZones
        }
        let labels = nodeLabels.flatMap { $0.split(separator: ",") }.map(String.init)
        template.labels = try checked("--node-labels") { try NodeTemplate.labels(labels) }
        if let key = template.labels.keys.sorted().first(where: { !NodeRestriction.isNodesOwn(label: $0) }) {
            throw SettingError(
                "--node-labels", "cannot set \(key), which nodes may not set on themselves: use kubectl label nodes")
        }
        return template
    }

    private func checked<Setting>(_ flag: String, _ parse: () throws -> Setting) throws(SettingError) -> Setting {
        do { return try parse() } catch { throw SettingError(flag, "\(error)") }
    }
}
