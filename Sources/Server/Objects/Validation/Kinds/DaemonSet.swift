internal import Kubernetes
internal import Wire

enum DaemonSetRules {
    static let kinds = [
        KindRules(AppsV1.DaemonSet.self) { set in
            set.generation = .changes()
            set.defaults = [
                defaults(AppsV1.DaemonSet.self) { set in
                    if set.metadata.annotations[templateGeneration] == nil {
                        set.metadata.annotations[templateGeneration] = "0"
                    }
                },
                defaults(AppsV1.DaemonSetSpec.self, ["revisionHistoryLimit": 10]),
                defaults(AppsV1.DaemonSetUpdateStrategy.self, ["type": "RollingUpdate"]) { strategy in
                    guard strategy.type == "RollingUpdate" else { return }
                    var update = strategy.rollingUpdate ?? AppsV1.RollingUpdateDaemonSet()
                    if update.maxUnavailable == nil { update.maxUnavailable = .int(1) }
                    if update.maxSurge == nil { update.maxSurge = .int(0) }
                    strategy.rollingUpdate = update
                },
            ]
            set.checks = [
                checks(AppsV1.DaemonSet.self, .each("spec")),
                checks(
                    AppsV1.DaemonSetSpec.self,
                    .rule { (spec: AppsV1.DaemonSetSpec, errors) in
                        if spec.tree["selector"] != nil {
                            WorkloadTemplate.selector(spec.selector, spec.tree, of: "daemonset", &errors)
                        }
                        WorkloadTemplate.template(spec.template, spec.selector, "DaemonSet", &errors)
                    }.reading("selector", "template"),
                    .atLeast(0, "minReadySeconds"), .rule(strategy),
                    .atLeast(0, "revisionHistoryLimit")),
                checks(
                    AppsV1.DaemonSetStatus.self,
                    .atLeast(
                        0, "currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled",
                        "numberReady", "observedGeneration", "updatedNumberScheduled", "numberAvailable",
                        "numberUnavailable", "collisionCount")),
            ]
            set.immutableFields = ["spec.selector"]
            set.checksStatus = true
            set.checkStatus = { new, old, errors in
                WorkloadStatus.collisions(new.status.collisionCount, old.status.collisionCount, &errors)
            }
            set.prepareForCreate = { set, _ in set.metadata.annotations[templateGeneration] = "1" }
            set.prepareForUpdate = countTemplates
            set.warnings = WorkloadWarnings.daemonSet
            set.warnsIf = WorkloadWarnings.mayApply
        }
    ]

    /// The annotation in which a daemon set still counts the changes of its template.
    private static let templateGeneration = "deprecated.daemonset.template.generation"

    @Sendable private static func countTemplates(
        _ new: inout AppsV1.DaemonSet, _ old: AppsV1.DaemonSet, _ subresource: String?,
        _ context: ValidationContext
    ) {
        if subresource == "status" { return }
        let count = Int(old.metadata.annotations[templateGeneration] ?? "") ?? 0
        let isOther = new.spec.template != old.spec.template
        new.metadata.annotations[templateGeneration] = String(count &+ (isOther ? 1 : 0))
    }

    @Sendable private static func strategy(
        _ spec: AppsV1.DaemonSetSpec, _ errors: inout ErrorCollector
    ) {
        let strategy = spec.updateStrategy
        switch strategy.type {
        case "OnDelete": break
        case "RollingUpdate":
            guard let update = strategy.rollingUpdate else {
                return errors.required("updateStrategy.rollingUpdate")
            }
            errors.at("updateStrategy.rollingUpdate") { rollingUpdate(update, &$0) }
        default:
            errors.notSupported(
                "updateStrategy", InternalValue(strategy),
                ["RollingUpdate", "OnDelete"])
        }
    }

    private static func rollingUpdate(
        _ update: AppsV1.RollingUpdateDaemonSet, _ errors: inout ErrorCollector
    ) {
        for (name, value) in [
            ("maxUnavailable", update.maxUnavailable),
            ("maxSurge", update.maxSurge),
        ] {
            errors.countOrPercent(name, value)
            errors.notAbove100Percent(name, value)
        }
        switch (update.maxUnavailable.isZero, update.maxSurge.isZero) {
        case (false, false):
            errors.invalid(
                "maxSurge", JSONValue(update.maxSurge),
                "may not be set when maxUnavailable is non-zero")
        case (true, true): errors.required("maxUnavailable", "cannot be 0 when maxSurge is 0")
        default: break
        }
    }
}
