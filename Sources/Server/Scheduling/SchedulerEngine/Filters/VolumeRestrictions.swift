/// VolumeRestrictions: some disks serve one pod on a node, and a ReadWriteOncePod claim one pod in the cluster.
extension NodeTable {
    func hasDiskConflict(_ trial: NodeTrial, _ wanted: PodVolumes) -> Bool {
        guard !wanted.disks.isEmpty else { return false }
        return trial.contains(in: self) { other in
            other.volumes.disks.contains { disk in wanted.disks.contains { $0.conflicts(with: disk) } }
        }
    }

    func usesExclusiveClaim(_ trial: NodeTrial, _ pod: PodClass) -> Bool {
        pod.key.volumes.exclusiveClaims.contains { claim in
            let users = claimUsers[ClaimReference(namespace: pod.key.namespace, name: claim)] ?? 0
            return users
                + trial.difference { other in
                    other.name.namespace == pod.key.namespace && other.volumes.claims.contains(claim) ? 1 : 0
                } > 0
        }
    }
}
