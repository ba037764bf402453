import Kubernetes
import Wire

extension FirewallTable {
    /// Returns the ports, such as `8443/TCP`, that the user's DNAT rules forward from one of these addresses.
    func forwardedPorts(at addresses: [IPAddress]) -> [String] {
        forwards(in: "PREROUTING", within: RuleMatches(), depth: 0).flatMap { matches -> [String] in
            guard let name = matches.value(of: "-p"), let ports = matches.ports else { return [] }
            if matches.words.contains("-d") {
                guard let range = AddressRange(matches.value(of: "-d") ?? ""),
                    addresses.contains(where: { range.contains($0) })
                else { return [] }
            }
            return ports.map { "\($0)/\(name.uppercased())" }
        }
    }

    private func forwards(in chain: String, within outer: RuleMatches, depth: Int) -> [RuleMatches] {
        guard depth < Self.depthMax, !Self.mayBeOfCluster(chain) else { return [] }
        return self[chain].flatMap { rule -> [RuleMatches] in
            guard let target = rule.target else { return [] }
            let matches: RuleMatches = rule.matches.within(outer)
            return target == "DNAT" ? [matches] : forwards(in: target, within: matches, depth: depth + 1)
        }
    }
}
