internal import Kubernetes
internal import Wire

/// Checks of the fields for scheduling: selectors, affinity, tolerations, topology spread.
enum PlacementChecks {
    static let tables: [TypeChecks] = [
        checks(MetaV1.LabelSelector.self, .labels("matchLabels"), .each("matchExpressions")),
        checks(MetaV1.LabelSelectorRequirement.self, .rule(labelRequirement)),
        checks(CoreV1.Affinity.self, .each("nodeAffinity", "podAffinity", "podAntiAffinity")),
        checks(
            CoreV1.NodeAffinity.self,
            .each(
                "requiredDuringSchedulingIgnoredDuringExecution",
                "preferredDuringSchedulingIgnoredDuringExecution")),
        checks(
            CoreV1.NodeSelector.self,
            .required("nodeSelectorTerms", "must have at least one node selector term"),
            .each("nodeSelectorTerms")),
        checks(CoreV1.NodeSelectorTerm.self, .each("matchExpressions"), .rule(matchFields)),
        checks(CoreV1.NodeSelectorRequirement.self, .rule(nodeRequirement)),
        checks(
            CoreV1.PreferredSchedulingTerm.self,
            .rule { (term: CoreV1.PreferredSchedulingTerm, errors) in
                weight(term.weight, &errors)
                errors.isInPreference = true
                errors.at("preference") { ObjectRules.check(term.preference.tree, &$0) }
                errors.isInPreference = false
            }),
        checks(
            CoreV1.PodAffinity.self,
            .each(
                "requiredDuringSchedulingIgnoredDuringExecution",
                "preferredDuringSchedulingIgnoredDuringExecution")),
        checks(
            CoreV1.PodAntiAffinity.self,
            .each(
                "requiredDuringSchedulingIgnoredDuringExecution",
                "preferredDuringSchedulingIgnoredDuringExecution")),
        checks(
            CoreV1.WeightedPodAffinityTerm.self,
            .rule { (term: CoreV1.WeightedPodAffinityTerm, errors) in
                weight(term.weight, &errors)
            }, .each("podAffinityTerm")),
        checks(
            CoreV1.PodAffinityTerm.self,
            .each("labelSelector", "namespaceSelector"), .rule(affinityTerm)),
        checks(CoreV1.Toleration.self, .rule(toleration)),
    ]

    private static let listed = ["In", "NotIn"]
    private static let bare = ["Exists", "DoesNotExist"]

    @Sendable private static func labelRequirement(
        _ requirement: MetaV1.LabelSelectorRequirement, _ errors: inout ErrorCollector
    ) {
        values(requirement.values, of: requirement.operator, &errors)
        if !listed.contains(requirement.operator), !bare.contains(requirement.operator) {
            errors.invalid("operator", requirement.operator, "not a valid selector operator")
        }
        errors.invalid("key", requirement.key, Syntax.qualifiedName(requirement.key))
        errors.each("values", of: requirement.values) { errors, value in
            errors.invalid(nil, value, Syntax.labelValue(value))
        }
    }

    @Sendable private static func nodeRequirement(
        _ requirement: CoreV1.NodeSelectorRequirement, _ errors: inout ErrorCollector
    ) {
        values(requirement.values, of: requirement.operator, &errors)
        switch requirement.operator {
        case "Gt", "Lt":
            if requirement.values.count != 1 {
                errors.required(
                    "values",
                    "must be specified single value when `operator` is 'Lt' or 'Gt'")
            }
        case let other where !listed.contains(other) && !bare.contains(other):
            errors.invalid("operator", other, "not a valid selector operator")
        default: break
        }
        errors.invalid("key", requirement.key, Syntax.qualifiedName(requirement.key))
        if errors.isInPreference { return }
        errors.each("values", of: requirement.values) { errors, value in
            errors.invalid(nil, value, Syntax.labelValue(value))
        }
    }

    private static func values(
        _ values: [String], of selectorOperator: String, _ errors: inout ErrorCollector
    ) {
        if listed.contains(selectorOperator), values.isEmpty {
            errors.required("values", "must be specified when `operator` is 'In' or 'NotIn'")
        }
        if bare.contains(selectorOperator), !values.isEmpty {
            errors.forbidden(
                "values",
                "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
        }
    }

    @Sendable private static func matchFields(
        _ term: CoreV1.NodeSelectorTerm, _ errors: inout ErrorCollector
    ) {
        errors.each("matchFields", of: term.matchFields) { errors, requirement in
            if listed.contains(requirement.operator) {
                if requirement.values.count != 1 {
                    errors.required(
                        "values",
                        "must be only one value when `operator` is 'In' or "
                            + "'NotIn' for node field selector")
                }
            } else {
                errors.invalid("operator", requirement.operator, "not a valid selector operator")
            }
            if requirement.key != "metadata.name" {
                errors.invalid("key", requirement.key, "not a valid field selector key")
            } else {
                errors.each("values", of: requirement.values) { errors, name in
                    errors.invalid(nil, name, Syntax.dnsSubdomain(name))
                }
            }
        }
    }

    private static func weight(_ weight: Int, _ errors: inout ErrorCollector) {
        if !(1...100).contains(weight) {
            errors.invalid("weight", weight, "must be in the range 1-100")
        }
    }

    @Sendable private static func affinityTerm(
        _ term: CoreV1.PodAffinityTerm, _ errors: inout ErrorCollector
    ) {
        for name in term.namespaces { errors.invalid("namespace", name, Syntax.dnsLabel(name)) }
        LabelKeys.check(term.matchLabelKeys, term.mismatchLabelKeys, term.labelSelector, &errors)
        if term.topologyKey.isEmpty { errors.required("topologyKey", "can not be empty") }
        errors.invalid("topologyKey", term.topologyKey, Syntax.qualifiedName(term.topologyKey))
    }

    /// Checks that no two topology spread constraints have the same topology key and action.
    @Sendable static func spreading(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        let constraints = spec.topologySpreadConstraints
        guard Budget.spend(steps: 20 * constraints.count) else { return }
        let last = Dictionary(constraints.enumerated().map { ([$1.topologyKey, $1.whenUnsatisfiable], $0) }) { $1 }
        for (index, constraint) in constraints.enumerated() where Budget.spend() {
            errors.at("topologySpreadConstraints[\(index)]") { errors in
                let isRepeated = last[[constraint.topologyKey, constraint.whenUnsatisfiable]] != index
                spread(constraint, isRepeated: isRepeated, &errors)
                LabelKeys.check(constraint.matchLabelKeys, [], constraint.labelSelector, &errors)
                if let selector = constraint.labelSelector {
                    errors.at("labelSelector") { ObjectRules.check(selector.tree, &$0) }
                }
            }
        }
    }

    static let taintEffects = ["NoSchedule", "PreferNoSchedule", "NoExecute"]

    @Sendable private static func toleration(
        _ toleration: CoreV1.Toleration, _ errors: inout ErrorCollector
    ) {
        if !toleration.key.isEmpty {
            errors.invalid("key", toleration.key, Syntax.qualifiedName(toleration.key))
        } else if toleration.operator != "Exists" {
            errors.invalid(
                "operator", toleration.operator,
                "operator must be Exists when `key` is "
                    + "empty, which means \"match all values and all keys\"")
        }
        if toleration.tolerationSeconds != nil, toleration.effect != "NoExecute" {
            errors.invalid(
                "effect", toleration.effect,
                "effect must be 'NoExecute' when `tolerationSeconds` is set")
        }
        switch toleration.operator {
        case "Equal", "":
            let problems = Syntax.labelValue(toleration.value)
            if !problems.isEmpty {
                errors.invalid("operator", toleration.value, problems.joined(separator: ";"))
            }
        case "Exists":
            if !toleration.value.isEmpty {
                errors.invalid(
                    "operator", toleration.value,
                    "value must be empty when `operator` is 'Exists'")
            }
        case "Lt", "Gt":
            errors.without(.comparingTolerations) {
                $0.notSupported("operator", toleration.operator, ["Equal", "Exists"])
            }
            if errors.isOn(.comparingTolerations), Int64(toleration.value)?.description != toleration.value {
                errors.invalid("value", toleration.value, "must be a valid decimal integer in canonical form")
            }
        default: errors.notSupported("operator", toleration.operator, ["Equal", "Exists"])
        }
        if !toleration.effect.isEmpty { errors.oneOf(taintEffects, "effect", toleration.effect) }
    }

    private static func spread(
        _ constraint: CoreV1.TopologySpreadConstraint, isRepeated: Bool, _ errors: inout ErrorCollector
    ) {
        if constraint.maxSkew <= 0 {
            errors.invalid("maxSkew", constraint.maxSkew, "must be greater than zero")
        }
        if constraint.topologyKey.isEmpty { errors.required("topologyKey", "can not be empty") }
        errors.oneOf(
            ["DoNotSchedule", "ScheduleAnyway"], "whenUnsatisfiable",
            constraint.whenUnsatisfiable)
        if isRepeated {
            errors.duplicate(
                "{topologyKey, whenUnsatisfiable}",
                "{\(constraint.topologyKey), \(constraint.whenUnsatisfiable)}")
        }
        if let domains = constraint.minDomains {
            if domains <= 0 { errors.invalid("minDomains", domains, "must be greater than zero") }
            if constraint.whenUnsatisfiable != "DoNotSchedule" {
                errors.invalid(
                    "minDomains", domains,
                    "can only use minDomains if "
                        + "whenUnsatisfiable=DoNotSchedule, not \(constraint.whenUnsatisfiable)")
            }
        }
        for (name, policy) in [
            ("nodeAffinityPolicy", constraint.nodeAffinityPolicy),
            ("nodeTaintsPolicy", constraint.nodeTaintsPolicy),
        ] {
            if let policy { errors.oneOf(["Honor", "Ignore"], name, policy) }
        }
    }
}
