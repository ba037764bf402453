/// VolumeBinding: the node reaches the pod's volumes, and can get those that are missing.
extension VolumeDemand {
    /// The reasons against a node; empty if there are none.
    func conflicts(on node: NodeDescription, _ free: FreeVolumes) -> [String] {
        var reasons: [String] = []
        if !present.allSatisfy({ $0.matches(node) }) {
            reasons.append("node(s) didn't match PersistentVolume's node affinity")
        }
        switch plan(on: node, free) {
        case .success: break
        case .failure(.noVolume): reasons.append("node(s) didn't find available persistent volumes to bind")
        case .failure(.noStorage): reasons.append("node(s) did not have enough free storage")
        }
        return reasons
    }

    /// False if a claim can get a volume on no node.
    func mayFit(_ free: FreeVolumes) -> Bool {
        missing.allSatisfy { $0.provisioning != nil || $0.request.map(free.mayMatch) ?? true }
    }

    enum Shortage: Error { case noVolume, noStorage }

    /// Returns the volume for each missing one, in their order; nil for a volume that must be made.
    func plan(on node: NodeDescription, _ free: FreeVolumes) -> Result<[String?], Shortage> {
        var plan: [String?] = []
        if missing.contains(where: { $0.selectedNode != nil && $0.selectedNode != node.name }) {
            return .failure(.noVolume)
        }
        for volume in missing {
            if volume.selectedNode == nil,
                let name = volume.candidates.first(where: { $0.nodes?.matches(node) ?? true })?.name
                    ?? volume.request.flatMap({ free.best(for: $0, on: node, except: plan) })
            {
                plan.append(name)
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
    func matches(_ node: NodeDescription) -> Bool { contains { $0.matches(node) } }
}
