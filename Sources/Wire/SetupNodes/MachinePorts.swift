import Kubernetes
import Wire

/// The ports of a machine's own programs at each of its addresses, as a node of `martlet setup` reports them.
package struct MachinePorts: Sendable {
    /// Stands for all addresses in ``SetupAnnotations/addressPorts``, whose own lines add further ports.
    package static let anyAddress: String = "*"

    /// Ports such as `22/TCP`.
    private var byAddress: [String: Set<String>] = [:]
    /// At any address.
    package private(set) var ofPrograms: Set<String>
    package let ofPods: Set<String>

    /// Returns nil if the node reports no ports.
    package init?(_ object: CoreV1.Node) {
        let lines: String? = object.metadata.annotation(SetupAnnotations.addressPorts)
        guard lines != nil || object.metadata.annotation(SetupAnnotations.hostPorts) != nil,
            let node = BalancingNode(object)
        else { return nil }
        ofPrograms = node.machinePorts
        ofPods = node.podPorts
        for line in (lines ?? "").split(separator: "\n") {
            let words: [String] = line.split { $0 == " " || $0 == "," }.map(String.init)
            if let address = words.first { byAddress[address] = Set(words.dropFirst()) }
            ofPrograms.formUnion(words.dropFirst())
        }
        byAddress[Self.anyAddress, default: []].formUnion(BalancingNode.reservedPorts)
        for address in node.addresses { byAddress[address, default: []].formUnion(node.machinePorts) }
    }

    package var addresses: [String] { byAddress.keys.filter { $0 != Self.anyAddress } }

    package func ports(at address: String) -> Set<String> {
        byAddress[address]?.union(byAddress[Self.anyAddress] ?? []) ?? []
    }
}
