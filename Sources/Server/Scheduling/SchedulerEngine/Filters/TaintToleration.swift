/// TaintToleration: taints keep away the pods that do not tolerate them.
extension NodeDemand {
    /// Whether one of the taints excludes the pod.
    func hasUntoleratedTaint(in taints: [Taint]) -> Bool {
        taints.contains { $0.effect != .preferNoSchedule && !tolerates($0) }
    }

    func tolerates(_ taint: Taint) -> Bool { tolerations.contains { $0.tolerates(taint) } }

    /// Number of PreferNoSchedule taints that the pod does not tolerate.
    func avoidedTaintCount(of node: NodeDescription) -> Int32 {
        Int32(clamping: node.taints.count { $0.effect == .preferNoSchedule && !tolerates($0) })
    }
}
