internal import Kubernetes
internal import Wire

enum PriorityClassRules {
    static let kinds = [
        KindRules(SchedulingV1.PriorityClass.self) { priority in
            priority.generation = .one
            priority.defaults = [
                defaults(SchedulingV1.PriorityClass.self, ["preemptionPolicy": "PreemptLowerPriority"])
            ]
            priority.checks = [
                checks(
                    SchedulingV1.PriorityClass.self, .rule(check),
                    .oneOf("preemptionPolicy", "Never", "PreemptLowerPriority"))
            ]
            priority.checksWholeUpdate = false
            priority.checkUpdate = checkUpdate
        }
    ]

    private static let preemptionPolicy =
        ImmutableField("preemptionPolicy", of: SchedulingV1.PriorityClass.messageType)
    private static let userValueMax = 1_000_000_000
    static let systemClasses = [
        "system-cluster-critical": 2_000_000_000, "system-node-critical": 2_000_001_000,
    ]

    @Sendable private static func check(
        _ item: SchedulingV1.PriorityClass, _ errors: inout ErrorCollector
    ) {
        let name = item.metadata.name
        if name.hasPrefix("system-") {
            if systemClasses[name] == nil {
                errors.forbidden(
                    "metadata.name",
                    "priority class names with 'system-' prefix are "
                        + "reserved for system use only. error: \(name) is not a known system priority "
                        + "class")
            }
        } else if item.value > userValueMax {
            errors.forbidden(
                "value",
                "maximum allowed value of a user defined priority is \(userValueMax)")
        }
    }

    @Sendable private static func checkUpdate(
        _ new: SchedulingV1.PriorityClass, _ old: SchedulingV1.PriorityClass,
        _ subresource: String?, _ errors: inout ErrorCollector
    ) {
        if new.value != old.value {
            errors.forbidden("value", "may not be changed in an update.")
        }
        preemptionPolicy.check(new.tree, old.tree, &errors)
    }
}
