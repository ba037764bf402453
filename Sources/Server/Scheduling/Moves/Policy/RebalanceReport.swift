import Kubernetes
import Wire

/// The part of the policy's status that rebalancing writes.
struct RebalanceReport: Sendable {
    var status: MartletSchedulingV1.RebalanceStatus
    var pause: MetaV1.Condition?

    /// A new plan with the same content is no difference.
    func differs(from policy: MartletSchedulingV1.SchedulingPolicy) -> Bool {
        guard let written = policy.status.rebalance else {
            return status.phase != "Off" || !status.skipped.isEmpty || !status.keptNodes.isEmpty
        }
        var status: MartletSchedulingV1.RebalanceStatus = status
        status.planTime = written.planTime
        return status != written || pause != Self.pause(in: policy)
    }

    func write(into policy: inout MartletSchedulingV1.SchedulingPolicy) {
        policy.status.rebalance = status
        guard pause != Self.pause(in: policy) else { return }
        policy.status.conditions.removeAll { $0.type == MoveFailures.conditionType }
        if let pause { policy.status.conditions.append(pause) }
    }

    private static func pause(in policy: MartletSchedulingV1.SchedulingPolicy) -> MetaV1.Condition? {
        policy.status.conditions.find(MoveFailures.conditionType)
    }
}
