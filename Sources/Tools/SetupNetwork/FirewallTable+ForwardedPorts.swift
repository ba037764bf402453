import Kubernetes
import Wire

extension FirewallTable {
    /// More would not fit into a Node's annotations.
    static let forwardedPortsMax: Int = 2000

    /// Returns the ports, such as `8443/TCP`, that the user's rules forward from one of these addresses. The widest ranges
    /// are left out if there are too many.
    func forwardedPorts(at addresses: [IPAddress]) -> (ports: [String], isComplete: Bool) {
        var ports: [String] = []
        for (range, name) in forwardedRanges(at: addresses).sorted(by: { $0.0.count < $1.0.count }) {
            guard ports.count + range.count <= Self.forwardedPortsMax else { return (ports, false) }
            ports += range.map { "\($0)/\(name)" }
        }
        return (ports, true)
    }

    private func forwardedRanges(at addresses: [IPAddress]) -> [(ClosedRange<UInt16>, String)] {
        forwards(in: "PREROUTING", within: RuleMatches(), depth: 0).flatMap {
            matches -> [(ClosedRange<UInt16>, String)] in
            guard let name = matches.value(of: "-p"), let ports = matches.ports else { return [] }
            if matches.words.contains("-d") {
                guard let range = AddressRange(matches.value(of: "-d") ?? ""),
                    addresses.contains(where: { range.contains($0) })
                else { return [] }
            }
            return ports.map { ($0, name.uppercased()) }
        }
    }

    private func forwards(in chain: String, within outer: RuleMatches, depth: Int) -> [RuleMatches] {
        guard depth < Self.depthMax, !Self.mayBeOfCluster(chain) else { return [] }
        return self[chain].flatMap { rule -> [RuleMatches] in
            guard let target = rule.target else { return [] }
            let matches: RuleMatches = rule.matches.within(outer)
            return ["DNAT", "REDIRECT"].contains(target)
                ? [matches] : forwards(in: target, within: matches, depth: depth + 1)
        }
    }
}
