internal import Kubernetes
internal import Wire

enum DisruptionBudgetRules {
    static let kinds = [
        KindRules(PolicyV1.PodDisruptionBudget.self) { budget in
            budget.traits = .updateNamesVersion
            budget.names = Syntax.pathSegment
            budget.generation = .changes()
            budget.defaults = [defaults(PolicyV1.PodDisruptionBudgetSpec.self, then: removeOldLabel)]
            budget.checks = [
                checks(PolicyV1.PodDisruptionBudget.self, .each("spec")),
                checks(
                    PolicyV1.PodDisruptionBudgetSpec.self, .rule(checkSpec), .each("selector"),
                    .oneOf("unhealthyPodEvictionPolicy", "AlwaysAllow", "IfHealthyBudget")),
                checks(
                    PolicyV1.PodDisruptionBudgetStatus.self, .elements("conditions", uniqueBy: "type"),
                    .atLeast(0, "disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods")),
            ]
            budget.checksStatus = true
        }
    ]

    /// v1beta1 selected no pods with an empty selector. v1 has that as a selector of this label alone, which does not go
    /// with other requirements.
    private static let oldLabel = "pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match"

    @Sendable private static func removeOldLabel(_ spec: inout PolicyV1.PodDisruptionBudgetSpec) {
        guard let selector = spec.selector, selector.matchExpressions.contains(where: { $0.key == oldLabel }) else {
            return
        }
        let isOfNoPods =
            selector.matchLabels.isEmpty && selector.matchExpressions.count == 1
            && selector.matchExpressions[0].operator == "Exists" && selector.matchExpressions[0].values.isEmpty
        if !isOfNoPods { spec.selector?.matchExpressions.removeAll { $0.key == oldLabel } }
    }

    @Sendable private static func checkSpec(
        _ spec: PolicyV1.PodDisruptionBudgetSpec, _ errors: inout ErrorCollector
    ) {
        if spec.minAvailable != nil, spec.maxUnavailable != nil {
            errors.invalid(
                nil, InternalValue(spec),
                "minAvailable and maxUnavailable cannot be both set")
        }
        for (name, value) in [
            ("minAvailable", spec.minAvailable),
            ("maxUnavailable", spec.maxUnavailable),
        ] {
            errors.countOrPercent(name, value)
            errors.notAbove100Percent(name, value)
        }
    }
}
