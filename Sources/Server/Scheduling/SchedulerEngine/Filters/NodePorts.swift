/// NodePorts: two pods on a node cannot have the same host port.
extension NodeTable {
    func hasPortConflict(_ trial: NodeTrial, _ wanted: [HostPort]) -> Bool {
        if wanted.count > 16 {
            guard trial.contains(in: self, where: { !$0.hostPorts.isEmpty }) else { return false }
            let exact = Set(wanted)
            let onAnyAddress = Set(wanted.map(\.onAllAddresses))
            return trial.contains(in: self) { other in
                other.hostPorts.contains {
                    exact.contains($0) || exact.contains($0.onAllAddresses) || onAnyAddress.contains($0)
                }
            }
        }
        return trial.contains(in: self) { other in
            other.hostPorts.contains { taken in wanted.contains { $0.conflicts(with: taken) } }
        }
    }
}

extension HostPort {
    fileprivate var onAllAddresses: HostPort { HostPort(networkProtocol: networkProtocol, port: port) }
}
