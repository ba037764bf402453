internal import Kubernetes
internal import Wire

/// Autoscalers, in both their versions, and scales.
enum AutoscalerRules {
    static let kinds = [
        KindRules(AutoscalingV1.Scale.self) { scale in
            scale.checks = [
                checks(AutoscalingV1.Scale.self, .each("spec")),
                checks(AutoscalingV1.ScaleSpec.self, .atLeast(0, "replicas")),
            ]
        },
        KindRules(AutoscalingV1.HorizontalPodAutoscaler.self) { autoscaler in
            autoscaler.defaults = [
                defaults(AutoscalingV1.HorizontalPodAutoscalerSpec.self, ["minReplicas": 1])
            ]
            autoscaler.checks = [
                checks(AutoscalingV1.HorizontalPodAutoscaler.self, .each("spec")),
                checks(
                    AutoscalingV1.HorizontalPodAutoscalerSpec.self,
                    .rule { (spec: AutoscalingV1.HorizontalPodAutoscalerSpec, errors) in
                        bounds(spec.minReplicas, spec.maxReplicas, &errors)
                        let target = spec.scaleTargetRef
                        scaled(target.apiVersion, target.kind, target.name, &errors)
                        let usage = spec.targetCPUUtilizationPercentage
                        if let usage, usage < 1 {
                            errors.invalid(
                                "metrics[0].resource.target.averageUtilization", usage,
                                "must be greater than 0")
                        }
                        if spec.minReplicas == 0 { toZero(&errors) }
                    }),
                checks(
                    AutoscalingV1.HorizontalPodAutoscalerStatus.self,
                    .atLeast(0, "currentReplicas", "desiredReplicas")),
            ]
            autoscaler.checksStatus = true
        },
        KindRules(AutoscalingV2.HorizontalPodAutoscaler.self) { autoscaler in
            autoscaler.defaults = [
                defaults(AutoscalingV2.HorizontalPodAutoscaler.self) { autoscaler in
                    if autoscaler.metadata.annotations.isEmpty { return }
                    AutoscalerAnnotation.removeAll(from: &autoscaler.metadata.annotations)
                },
                defaults(AutoscalingV2.HorizontalPodAutoscalerSpec.self, ["minReplicas": 1]) { spec in
                    if spec.metrics.isEmpty { spec.metrics = [cpuMetric] }
                },
                defaults(AutoscalingV2.HorizontalPodAutoscalerBehavior.self) { behavior in
                    behavior.scaleUp = filled(
                        behavior.scaleUp, stabilization: 0,
                        policies: [
                            policy("Pods", 4), policy("Percent", 100),
                        ])
                    behavior.scaleDown = filled(
                        behavior.scaleDown, stabilization: nil, policies: [policy("Percent", 100)])
                },
            ]
            autoscaler.checks = [
                checks(AutoscalingV2.HorizontalPodAutoscaler.self, .each("spec")),
                checks(
                    AutoscalingV2.HorizontalPodAutoscalerSpec.self,
                    .rule { (spec: AutoscalingV2.HorizontalPodAutoscalerSpec, errors) in
                        bounds(spec.minReplicas, spec.maxReplicas, &errors)
                        let target = spec.scaleTargetRef
                        scaled(target.apiVersion, target.kind, target.name, &errors)
                        errors.each("metrics", of: spec.metrics) { AutoscalerMetric.check($1, &$0) }
                        let isFromOutside = spec.metrics.contains {
                            $0.type == "Object" || $0.type == "External"
                        }
                        if spec.minReplicas == 0, !isFromOutside { toZero(&errors) }
                    }, .each("behavior")),
                checks(AutoscalingV2.HorizontalPodAutoscalerBehavior.self, .each("scaleUp", "scaleDown")),
                checks(AutoscalingV2.HPAScalingRules.self, .rule(scaling), .each("policies")),
                checks(
                    AutoscalingV2.HPAScalingPolicy.self,
                    .oneOf("type", "Percent", "Pods", isRequired: true),
                    .rule { (policy: AutoscalingV2.HPAScalingPolicy, errors) in
                        if policy.value <= 0 {
                            errors.invalid("value", policy.value, "must be greater than zero")
                        }
                        if policy.periodSeconds <= 0 {
                            errors.invalid(
                                "periodSeconds", policy.periodSeconds,
                                "must be greater than zero")
                        } else if policy.periodSeconds > 1800 {
                            errors.invalid(
                                "periodSeconds", policy.periodSeconds,
                                "must be less than or equal to 1800")
                        }
                    }),
                checks(
                    AutoscalingV2.HorizontalPodAutoscalerStatus.self,
                    .atLeast(0, "currentReplicas", "desiredReplicas")),
            ]
            autoscaler.checksStatus = true
        },
    ]

    // MARK: Defaults

    private static let cpuMetric = AutoscalingV2.MetricSpec {
        $0.type = "Resource"
        $0.resource = AutoscalingV2.ResourceMetricSource {
            $0.name = "cpu"
            $0.target.type = "Utilization"
            $0.target.averageUtilization = 80
        }
    }

    private static func policy(_ type: String, _ value: Int) -> AutoscalingV2.HPAScalingPolicy {
        AutoscalingV2.HPAScalingPolicy {
            $0.type = type
            $0.value = value
            $0.periodSeconds = 15
        }
    }

    private static func filled(
        _ rules: AutoscalingV2.HPAScalingRules?, stabilization: Int?,
        policies: [AutoscalingV2.HPAScalingPolicy]
    ) -> AutoscalingV2.HPAScalingRules {
        var rules = rules ?? AutoscalingV2.HPAScalingRules()
        if rules.stabilizationWindowSeconds == nil {
            rules.stabilizationWindowSeconds = stabilization
        }
        if rules.selectPolicy == nil { rules.selectPolicy = "Max" }
        if rules.tree["policies"] == nil { rules.policies = policies }
        return rules
    }

    // MARK: Checks

    private static func bounds(_ least: Int?, _ most: Int, _ errors: inout ErrorCollector) {
        if least == 0 {
            errors.without(.scaleToZero) { $0.atLeast(1, "minReplicas", least) }
        } else {
            errors.atLeast(1, "minReplicas", least)
        }
        if most == 0 {
            errors.required("maxReplicas", "must be set and greater than 0")
        } else if most < 0 {
            errors.invalid("maxReplicas", most, "must be greater than or equal to 1")
        }
        if let least, most < least {
            errors.invalid("maxReplicas", most, "must be greater than or equal to `minReplicas`")
        }
    }

    private static func scaled(
        _ apiVersion: String, _ kind: String, _ name: String, _ errors: inout ErrorCollector
    ) {
        errors.at("scaleTargetRef") { errors in
            for (field, text) in [("kind", kind), ("name", name)] {
                if text.isEmpty {
                    errors.required(field)
                } else {
                    errors.invalid(field, text, Syntax.pathSegment(text))
                }
            }
            errors.invalid("apiVersion", apiVersion, problems(apiVersion, needsGroup: kind != "ReplicationController"))
        }
    }

    /// Checks the apiVersion of a reference to another object.
    static func problems(_ apiVersion: String, needsGroup: Bool) -> [String] {
        let parts = apiVersion.utf8.split(separator: UInt8(ascii: "/"), maxSplits: 2, omittingEmptySubsequences: false)
        if parts.count > 2 { return ["unexpected GroupVersion string: \(apiVersion)"] }
        return needsGroup && (parts.count < 2 || parts[0].isEmpty) ? ["apiVersion must specify API group"] : []
    }

    private static func toZero(_ errors: inout ErrorCollector) {
        errors.forbidden(
            "metrics",
            "must specify at least one Object or External metric to "
                + "support scaling to zero replicas")
    }

    @Sendable private static func scaling(
        _ rules: AutoscalingV2.HPAScalingRules, _ errors: inout ErrorCollector
    ) {
        if let seconds = rules.stabilizationWindowSeconds {
            if seconds < 0 {
                errors.invalid(
                    "stabilizationWindowSeconds", seconds,
                    "must be greater than or equal to zero")
            } else if seconds > 3600 {
                errors.invalid(
                    "stabilizationWindowSeconds", seconds,
                    "must be less than or equal to 3600")
            }
        }
        if let policy = rules.selectPolicy {
            errors.oneOf(["Disabled", "Max", "Min"], "selectPolicy", policy)
        }
        if rules.policies.isEmpty {
            errors.required("policies", "must specify at least one Policy")
        }
        if let tolerance = rules.tolerance, tolerance.sign < 0 {
            errors.invalid("tolerance", tolerance.text, "must be greater than or equal to 0")
        }
    }
}
