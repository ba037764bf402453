/// NodePorts: two pods on a node cannot have the same host port.
extension NodeTable {
    func hasPortConflict(_ trial: NodeTrial, _ wanted: [HostPort]) -> Bool {
        trial.contains(in: self) { other in
            other.hostPorts.contains { taken in wanted.contains { $0.conflicts(with: taken) } }
        }
    }
}
