import Wire

extension ClusterObservation {
    /// Empty unless the SchedulingPolicy names a strategy or a shadow that is not in use, or whose calls have failed.
    var strategyFindings: [Finding] {
        let unused = measured.flatMap { $1.all("martlet_scheduler_strategy_unused") }.filter { $0.value > 0 }
        let roles = Set(unused.map { $0["role"] })
        let remedy = "correct the SchedulingPolicy, or install a library that works"
        let failedCalls: Int64 = policyStatus.field("active").integer("failedCalls") ?? 0
        var findings: [Finding] = []
        if roles.contains("active") {
            let isFailing: Bool = condition("Active")?.text("reason") == "CallsFailed"
            let summary = isFailing ? "calls of the strategy fail" : "the strategy is not in effect"
            findings.append(Finding(.problem, "\(summary): \(cause(in: "Active"))", remedy: remedy))
        } else if failedCalls > 0 {
            findings.append(
                Finding(
                    .note, "calls of the strategy have failed earlier, \(failedCalls) since it was loaded",
                    remedy: "kubectl get events --field-selector reason=StrategyNotUsed shows recent causes"))
        }
        if roles.contains("shadow") {
            findings.append(Finding(.note, "the shadow does not work: \(cause(in: "ShadowActive"))", remedy: remedy))
        }
        return findings
    }

    private var policyStatus: Value {
        schedulingPolicies.first { $0.field("metadata").text("name") == "default" }?.field("status") ?? .null
    }

    private func condition(_ type: String) -> Value? {
        policyStatus.items("conditions").first { $0.text("type") == type }
    }

    private func cause(in type: String) -> String {
        condition(type)?.text("message") ?? "kubectl get schedulingpolicy -o wide shows why"
    }
}
