import APIErrors
internal import Kubernetes
internal import Wire

enum SchedulingPolicyRules {
    static let kinds = [
        KindRules(MartletSchedulingV1.SchedulingPolicy.self) { policy in
            policy.generation = .changes()
            policy.checks = [checks(MartletSchedulingV1.SchedulingPolicy.self, .rule(check))]
        }
    ]

    @Sendable private static func check(
        _ policy: MartletSchedulingV1.SchedulingPolicy, _ errors: inout ErrorCollector
    ) {
        if let rebalance = policy.spec.rebalance { checkRebalance(rebalance, &errors) }
        if policy.spec.shadowConfig != nil, policy.spec.shadow.isEmpty {
            errors.required("spec.shadow", "shadowConfig is about the shadow")
        }
        guard let promoteAfter = policy.spec.promoteAfter else { return }
        if policy.spec.shadow.isEmpty { errors.required("spec.shadow", "promoteAfter is about the shadow") }
        guard let duration = try? GoDuration(parsing: promoteAfter), duration.nanoseconds > 0 else {
            return errors.invalid("spec.promoteAfter", promoteAfter, "must be greater than zero")
        }
    }

    private static func checkRebalance(_ rebalance: MartletSchedulingV1.RebalanceSpec, _ errors: inout ErrorCollector) {
        for problem in rebalance.options?.problems ?? [] {
            errors.invalid("spec.rebalance.options.\(problem.field)", problem.value, "must be \(problem.expected)")
        }
        if !rebalance.mode.isEmpty { errors.oneOf(["Apply", "Off", "Plan"], "spec.rebalance.mode", rebalance.mode) }
        errors.atLeast(0, "spec.rebalance.maxEvictionsPerHour", rebalance.maxEvictionsPerHour)
        errors.atLeast(0, "spec.rebalance.maxEvictionsPerNode", rebalance.maxEvictionsPerNode)
        if let probation = rebalance.probation, ((try? GoDuration(parsing: probation))?.nanoseconds ?? -1) < 0 {
            errors.invalid("spec.rebalance.probation", probation, "must be a non-negative duration, such as 30s")
        }
        for (index, window) in rebalance.windows.enumerated() {
            errors.at("spec.rebalance.windows[\(index)]") { checkWindow(window, &$0) }
        }
        for (index, move) in (rebalance.plan?.moves ?? []).enumerated() {
            let fields: KeyValuePairs<String, String> = [
                "namespace": move.namespace, "name": move.name, "uid": move.uid, "from": move.from, "to": move.to,
            ]
            for (field, value) in fields where value.isEmpty {
                errors.required("spec.rebalance.plan.moves[\(index)].\(field)", "copy the whole move from a plan")
            }
            guard !move.balances.isEmpty else { continue }
            errors.oneOf(
                ["Nodes", "TopologySpread", "Usage", "Zones"], "spec.rebalance.plan.moves[\(index)].balances",
                move.balances)
        }
    }

    private static func checkWindow(_ window: MartletSchedulingV1.RebalanceWindow, _ errors: inout ErrorCollector) {
        if window.schedule.contains("TZ") || window.schedule.hasPrefix("@every") {
            errors.invalid("schedule", window.schedule, "must name times without a zone, such as 0 22 * * *")
        } else if let problem = CronSchedule.problem(in: window.schedule) {
            errors.invalid("schedule", window.schedule, problem)
        }
        let duration: String = window.duration ?? ""
        if ((try? GoDuration(parsing: duration))?.nanoseconds ?? 0) <= 0 {
            errors.invalid("duration", duration, "must be a positive duration, such as 4h")
        }
        if !window.timeZone.isEmpty, !errors.context.isTimeZone(window.timeZone) {
            errors.invalid("timeZone", window.timeZone, "must be a known time zone, such as Europe/Berlin")
        }
    }
}
