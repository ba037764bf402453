/// The filters that read the pods on a node, in Kubernetes' order. Each has a file of its own.
extension NodeTable {
    /// Calls `reject` for each filter that rejects the node, until it returns true.
    @inline(__always)
    func filter(_ trial: NodeTrial, for pod: PodClass, _ reject: (FilterStatus) -> Bool) {
        let unused = pod.key.demand.profile.unusedFilters
        if !pod.key.hostPorts.isEmpty, !unused.contains(.nodePorts), hasPortConflict(trial, pod.key.hostPorts),
            reject(.ports)
        {
            return
        }
        if !unused.contains(.nodeResourcesFit), !hasCapacity(trial, for: pod), reject(.resources) { return }
        if !pod.sharesVolumes { return }
        if !unused.contains(.volumeRestrictions) {
            if hasDiskConflict(trial, pod.key.volumes), reject(.disk) { return }
            if usesExclusiveClaim(trial, pod), reject(.claimInUse) { return }
        }
        if !unused.contains(.nodeVolumeLimits), exceedsVolumeLimit(trial, pod.key.volumes), reject(.volumeLimit) {
            return
        }
    }

    func status(_ trial: NodeTrial, for pod: PodClass) -> FilterStatus {
        var first = FilterStatus.feasible
        filter(trial, for: pod) { status in
            first = status
            return true
        }
        return first
    }
}
