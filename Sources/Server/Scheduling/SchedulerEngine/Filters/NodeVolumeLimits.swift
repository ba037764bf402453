/// NodeVolumeLimits: a node holds only so many volumes of a CSI driver.
extension NodeTable {
    func exceedsVolumeLimit(_ trial: NodeTrial, _ wanted: PodVolumes) -> Bool {
        guard !wanted.attached.isEmpty, let name = nodes[trial.node]?.description.name,
            let node = volumes[name], !node.limits.isEmpty
        else { return false }
        var used: Set<AttachedVolume> = []
        _ = trial.contains(in: self) { other in
            used.formUnion(other.volumes.attached)
            return false
        }
        let new = wanted.attached.subtracting(used)
        used.formUnion(node.attached)
        return node.limits.contains { driver, limit in
            let added = new.count { $0.driver == driver }
            return added > 0 && used.count { $0.driver == driver } + added > limit
        }
    }
}
