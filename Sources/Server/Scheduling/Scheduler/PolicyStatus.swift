import Kubernetes
import SchedulerEngine
import StrategyHost
import Wire

/// The result of applying the policy's spec.
struct PolicyStatus: StatusWrite, Equatable {
    static let policyName = "default"
    static let objectName = PodName("", policyName)
    static let defaultStrategy = "spread"

    var generation: Int
    var active: PluginHost.Active
    var failedCalls: Int = 0
    var problem: StrategyProblem?
    var shadow: PluginHost.Shadow?
    var shadowProblem: StrategyProblem?
    var lastDifference: ShadowDifference?
    /// The shadow that became the strategy, until the policy names another.
    var promotion: ShadowPromotion?
    var libraries = LibraryComparison()
    /// Nil unless a strategy reads usage.
    var usage: UsageSampling.State?

    var object: PodName { Self.objectName }

    func following(_ earlier: PolicyStatus) -> PolicyStatus { self }

    /// What does not change with each decision.
    var withoutCounters: PolicyStatus {
        var status = self
        status.lastDifference = nil
        status.shadow?.decisions = 0
        status.shadow?.differences = 0
        status.shadow?.otherNode = nil
        status.failedCalls = 0
        // These change with each call that fails.
        status.problem?.message = ""
        status.shadowProblem?.message = ""
        status.shadow?.failedCalls = 0
        status.shadow?.faultlessSinceSeconds = 0
        return status
    }

    func write(into policy: inout MartletSchedulingV1.SchedulingPolicy, now: Timestamp) {
        policy.status.observedGeneration = generation
        policy.status.surgeSupported = true
        policy.status.active = MartletSchedulingV1.ActiveStrategy {
            $0.id = active.id
            $0.version = active.version
            $0.sha256 = active.sha256
            $0.since = Timestamp(seconds: active.sinceSeconds)
            $0.hasFilter = active.hasFilter
            $0.failedCalls = failedCalls
        }
        policy.status.shadow = shadow.map { shadow in
            MartletSchedulingV1.ShadowComparison {
                $0.id = shadow.id
                $0.decisions = shadow.decisions
                $0.differences = shadow.differences
                $0.faultlessSince = Timestamp(seconds: shadow.faultlessSinceSeconds)
                $0.sha256 = shadow.sha256
                $0.failedCalls = shadow.failedCalls
                $0.lastDifference = lastDifference.map { difference in
                    MartletSchedulingV1.ShadowDifference {
                        ($0.pod, $0.node) = ("\(difference.pod)", difference.node)
                        $0.shadowNode = difference.shadowNode
                    }
                }
            }
        }
        set("Active", problem, in: &policy, now)
        writePromotion(into: &policy, now)
        if shadow == nil && shadowProblem == nil {
            policy.status.conditions.removeAll { $0.type == "ShadowActive" }
        } else {
            set("ShadowActive", shadowProblem, in: &policy, now)
        }
        writeUsage(into: &policy, now)
        policy.status.libraries = libraries.libraries
        if let condition = libraries.condition {
            set(condition, in: &policy, now)
        } else {
            policy.status.conditions.removeAll { $0.type == LibraryComparison.conditionType }
        }
    }

    private func set(
        _ type: String, _ problem: StrategyProblem?,
        in policy: inout MartletSchedulingV1.SchedulingPolicy, _ now: Timestamp
    ) {
        set(
            MetaV1.Condition {
                $0.type = type
                $0.status = problem == nil ? "True" : "False"
                $0.reason = problem?.reason ?? "Loaded"
                $0.message = problem?.message ?? ""
            }, in: &policy, now)
    }

    private func writeUsage(into policy: inout MartletSchedulingV1.SchedulingPolicy, _ now: Timestamp) {
        var condition = MetaV1.Condition { $0.type = UsageSampling.conditionType }
        switch usage {
        case nil: return policy.status.conditions.removeAll { $0.type == condition.type }
        case .awaited:
            condition.status = "Unknown"
            condition.reason = "NotReadYet"
            condition.message = "no strategy that reads usage is called before the first reading"
        case .fresh:
            condition.status = "True"
            condition.reason = "Measured"
        case .missing(let reason):
            condition.status = "False"
            condition.reason = "NoMetrics"
            condition.message = "requests take the place of usage: \(reason)"
        }
        set(condition, in: &policy, now)
    }

    /// Sets the condition of a promoted shadow, until the policy changes.
    private func writePromotion(into policy: inout MartletSchedulingV1.SchedulingPolicy, _ now: Timestamp) {
        let type = ShadowPromotion.conditionType
        guard let promotion else {
            return policy.status.conditions.removeAll { $0.type == type && $0.observedGeneration != generation }
        }
        set(
            MetaV1.Condition {
                ($0.type, $0.status, $0.reason) = (type, "True", "Faultless")
                $0.message = promotion.message
            }, in: &policy, now)
    }

    private func set(
        _ new: MetaV1.Condition, in policy: inout MartletSchedulingV1.SchedulingPolicy, _ now: Timestamp
    ) {
        var condition = new
        (condition.observedGeneration, condition.lastTransitionTime) = (generation, now)
        policy.status.conditions.set(condition)
    }
}
