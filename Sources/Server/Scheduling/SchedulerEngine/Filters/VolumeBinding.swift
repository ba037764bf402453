/// VolumeBinding: the node reaches the pod's volumes, and can get those that are missing.
extension VolumeDemand {
    /// The reasons against a node; empty if there are none.
    func conflicts(on node: NodeDescription) -> [String] {
        var reasons: [String] = []
        if !present.allSatisfy({ $0.matches(node) }) {
            reasons.append("node(s) didn't match PersistentVolume's node affinity")
        }
        switch plan(on: node) {
        case .success: break
        case .failure(.noVolume): reasons.append("node(s) didn't find available persistent volumes to bind")
        case .failure(.noStorage): reasons.append("node(s) did not have enough free storage")
        }
        return reasons
    }

    public enum Shortage: Error { case noVolume, noStorage }

    /// Returns the volume for each missing one, in their order; nil for a volume that must be made.
    public func plan(on node: NodeDescription) -> Result<[String?], Shortage> {
        var plan: [String?] = []
        var taken: Set<String> = []
        if missing.contains(where: { $0.selectedNode != nil && $0.selectedNode != node.name }) {
            return .failure(.noVolume)
        }
        for volume in missing {
            let candidate = volume.candidates.first { candidate in
                !taken.contains(candidate.name) && candidate.nodes?.matches(node) ?? true
            }
            if volume.selectedNode == nil, let candidate {
                plan.append(candidate.name)
                if missing.count > 1 { taken.insert(candidate.name) }
                continue
            }
            guard let provisioning = volume.provisioning, provisioning.nodes?.matches(node) ?? true else {
                return .failure(.noVolume)
            }
            guard provisioning.capacity?.contains(where: { $0.accepts(node.labels) }) ?? true else {
                return .failure(.noStorage)
            }
            plan.append(nil)
        }
        return .success(plan)
    }
}

extension [NodeSelectorTerm] {
    fileprivate func matches(_ node: NodeDescription) -> Bool { contains { $0.matches(node) } }
}
