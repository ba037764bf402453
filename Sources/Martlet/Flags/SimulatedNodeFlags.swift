import ArgumentParser
import Controllers
import ControlPlane
import Kubernetes
import Registry
import SimulatedNodes

/// Flags of the nodes that a control plane simulates itself.
struct SimulatedNodeFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Duration of simulated nodes' leases. Nodes renew them after a quarter of it. Default:"
                + " \(NodeTemplate.leaseSecondsUsual)."))
    var nodeLeaseDurationSeconds: Int?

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
        var template = NodeTemplate()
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
}
