internal import Kubernetes
internal import Wire

enum SchedulingPolicyRules {
    static let kinds = [
        KindRules(MartletSchedulingV1.SchedulingPolicy.self) { policy in
            policy.checks = [checks(MartletSchedulingV1.SchedulingPolicy.self, .rule(check))]
        }
    ]

    @Sendable private static func check(
        _ policy: MartletSchedulingV1.SchedulingPolicy, _ errors: inout ErrorCollector
    ) {
        guard let promoteAfter = policy.spec.promoteAfter else { return }
        if policy.spec.shadow.isEmpty { errors.required("spec.shadow", "promoteAfter is about the shadow") }
        guard let duration = try? GoDuration(parsing: promoteAfter), duration.nanoseconds > 0 else {
            return errors.invalid("spec.promoteAfter", promoteAfter, "must be greater than zero")
        }
    }
}
