/// The filters that read only the description of a node, in Kubernetes' order. Each has a file of its own.
extension NodeDemand {
    /// Calls `reject` for each filter that rejects the node, until it returns true.
    @inline(__always)
    func filter(_ node: NodeDescription, _ table: borrowing NodeTable, _ reject: (FilterStatus) -> Bool) {
        let unused = profile.unusedFilters
        if !unused.contains(.nodeUnschedulable), !toleratesUnschedulable(node), reject(.unschedulable) { return }
        if !unused.contains(.nodeName), !isNamed(node), reject(.otherNodeName) { return }
        if !unused.contains(.taintToleration), hasUntoleratedTaint(in: node.taints), reject(.taint) { return }
        if !unused.contains(.nodeAffinity), !matchesProfile(of: node) || !matchesAffinity(of: node), reject(.affinity) {
            return
        }
        if let volumes, !volumes.conflicts(on: node, table.freeVolumes).isEmpty, reject(.volumeBinding) { return }
        if let volumes, !unused.contains(.volumeZone), !volumes.matchesZone(of: node), reject(.volumeZone) { return }
        if !unused.contains(.nodeDeclaredFeatures), !features.isSubset(of: node.features), reject(.features) { return }
    }

    /// - Parameter names: The value of ``nodeNames`` for this demand.
    func status(of node: NodeDescription, names: Set<String>?, _ table: borrowing NodeTable) -> FilterStatus {
        if obstacle != nil || deviceObstacle != nil { return .waits }
        if let names, !names.contains(node.name) { return .notNamed }
        var first = FilterStatus.feasible
        filter(node, table) { status in
            first = status
            return true
        }
        return first
    }
}
