import Wire

extension ClusterObservation {
    /// Empty unless the SchedulingPolicy names a strategy or a shadow that is not in use.
    var strategyFindings: [Finding] {
        let unused = measured.flatMap { $1.all("martlet_scheduler_strategy_unused") }.filter { $0.value > 0 }
        return Set(unused.map { $0["role"] }).sorted().map { role in
            let remedy = "correct the SchedulingPolicy, or install a library that works"
            return role == "active"
                ? Finding(.problem, "the strategy is not in effect: \(cause(in: "Active"))", remedy: remedy)
                : Finding(.note, "the shadow is not compared: \(cause(in: "ShadowActive"))", remedy: remedy)
        }
    }

    private func cause(in condition: String) -> String {
        let conditions = schedulingPolicies.flatMap { $0.field("status").items("conditions") }
        return conditions.first { $0.text("type") == condition }?.text("message")
            ?? "kubectl get schedulingpolicy -o wide shows why"
    }
}
