import SchedulerEngine

/// The nodes that concern rebalancing even if it has no plan.
package struct MarkedNodes: Equatable, Sendable {
    /// Marks a node that is being emptied. It is only a preference, so that it can never keep a pod pending.
    package static let taint = Taint("scheduling.martlet.dev/emptying", "", .preferNoSchedule)
    /// The same for `martlet rebalance`, whose taints the policy must leave alone.
    package static let commandTaint = Taint("scheduling.martlet.dev/rebalancing", "", .preferNoSchedule)

    package private(set) var tainted: Set<String> = []
    package private(set) var taintedByCommand: Set<String> = []
    /// The nodes that are cordoned, or that an autoscaler is removing.
    package private(set) var leaving: Set<String> = []

    package init() {}

    /// - Parameter node: nil if it was deleted.
    mutating func update(_ name: String, _ node: NodeDescription?) {
        func set(_ nodes: inout Set<String>, _ isMember: Bool?) {
            if isMember == true { nodes.insert(name) } else { nodes.remove(name) }
        }
        set(&tainted, node?.taints.contains(Self.taint))
        set(&taintedByCommand, node?.taints.contains(Self.commandTaint))
        set(&leaving, node?.isLeaving)
    }
}

extension ClusterSnapshot {
    /// Removes the taints of earlier plans.
    mutating func removeOwnTaints() {
        for index in contents.nodes.indices {
            contents.nodes[index].taints.removeAll { $0 == MarkedNodes.taint || $0 == MarkedNodes.commandTaint }
        }
    }
}
