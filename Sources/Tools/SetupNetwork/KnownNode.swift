import Kubernetes
import Wire

/// What the pod network needs to know about a node. It is recorded as a line, for the time without an API server.
struct KnownNode: Equatable, Sendable {
    var name: String
    var address: IPAddress?
    var pods: IPv4Range?

    var line: String { "\(name) \(address?.description ?? "-") \(pods?.description ?? "-")" }
}

extension KnownNode {
    init?(line: String) {
        let words: [Substring] = line.split(separator: " ")
        guard words.count == 3 else { return nil }
        self.init(name: String(words[0]), address: IPAddress(words[1]), pods: IPv4Range(words[2]))
    }

    /// Returns nil for a simulated node.
    init?(_ node: CoreV1.Node) {
        guard !node.isSimulated else { return nil }
        let addresses: [IPAddress] = node.status.addresses.filter { $0.type == "InternalIP" }.compactMap {
            IPAddress($0.address)
        }
        self.init(
            name: node.metadata.name, address: addresses.first { !$0.isIPv6 && $0.isGlobalUnicast },
            pods: node.spec.podCIDRs.compactMap { IPv4Range($0) }.first)
    }
}
