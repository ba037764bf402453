import Wire

extension ClusterObservation {
    /// The strategies that the SchedulingPolicy names, and that are not in use.
    var strategyFindings: [Finding] {
        guard let schedulingPolicies else { return [Finding(.unknown, "the SchedulingPolicy could not be read")] }
        return schedulingPolicies.flatMap { policy in
            let status = policy.field("status")
            let active = status.field("active").text("id") ?? "built-in"
            return status.items("conditions").compactMap { condition -> Finding? in
                guard condition.text("status") == "False", let message = condition.text("message") else { return nil }
                let remedy = "correct the SchedulingPolicy, or install a library that works"
                switch condition.text("type") {
                case "Active":
                    let text = "the SchedulingPolicy is not in effect, and the strategy \(active) decides: \(message)"
                    return Finding(.problem, text, remedy: remedy)
                case "ShadowActive": return Finding(.note, "the shadow is not compared: \(message)", remedy: remedy)
                default: return nil
                }
            }
        }
    }
}
