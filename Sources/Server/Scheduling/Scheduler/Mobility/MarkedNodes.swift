import SchedulerEngine

/// The nodes that concern rebalancing even if it has no plan.
package struct MarkedNodes: Equatable, Sendable {
    /// Closes a node while the policy rebalances.
    package static let taint = Taint("scheduling.martlet.dev/emptying", "", .noSchedule)
    /// The same for `martlet rebalance`, which sets a value and keeps changing it.
    package static let commandTaint = Taint("scheduling.martlet.dev/rebalancing", "", .noSchedule)

    package private(set) var tainted: Set<String> = []
    /// The taint's value, by node.
    package private(set) var taintedByCommand: [String: String] = [:]
    /// The nodes that are cordoned, or that an autoscaler is removing.
    package private(set) var leaving: Set<String> = []

    package init() {}

    /// - Parameter node: nil if it was deleted.
    mutating func update(_ name: String, _ node: NodeDescription?) {
        func set(_ nodes: inout Set<String>, _ isMember: Bool?) {
            if isMember == true { nodes.insert(name) } else { nodes.remove(name) }
        }
        set(&tainted, node?.taints.contains { $0.key == Self.taint.key })
        taintedByCommand[name] = node?.taints.first { $0.key == Self.commandTaint.key }?.value
        set(&leaving, node?.isLeaving)
    }
}

extension ClusterSnapshot {
    /// Removes the taints of rebalancing, and the moves that the plan is to judge.
    mutating func removeOwnChanges(for limits: ConsolidationLimits) {
        removeOwnTaints()
        contents.undo(limits.placed)
    }

    mutating func removeOwnTaints() {
        let keys: [String] = [MarkedNodes.taint.key, MarkedNodes.commandTaint.key]
        for index in contents.nodes.indices { contents.nodes[index].taints.removeAll { keys.contains($0.key) } }
    }
}
