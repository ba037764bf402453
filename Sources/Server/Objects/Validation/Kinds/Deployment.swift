internal import Kubernetes
internal import Wire

enum DeploymentRules {
    static let kinds = [
        KindRules(AppsV1.Deployment.self) { deployment in
            deployment.generation = .changes(.annotations)
            deployment.defaults = [
                defaults(
                    AppsV1.DeploymentSpec.self,
                    [
                        "replicas": 1, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600,
                    ]),
                defaults(
                    AppsV1.DeploymentStrategy.self, ["type": "RollingUpdate"],
                    edits: [
                        .when(
                            .equals("type", "RollingUpdate"),
                            [.within("rollingUpdate", [.fill("maxUnavailable", "25%"), .fill("maxSurge", "25%")])])
                    ]),
            ]
            deployment.checks = [
                checks(AppsV1.Deployment.self, .each("spec")),
                checks(
                    AppsV1.DeploymentSpec.self,
                    .atLeast(0, "replicas"),
                    .rule { (spec: AppsV1.DeploymentSpec, errors) in
                        WorkloadTemplate.selector(spec.selector, spec.tree, of: "deployment", &errors)
                        WorkloadTemplate.template(spec.template, spec.selector, "ReplicaSet", &errors)
                    }.reading("selector", "template"),
                    .each("strategy"),
                    .atLeast(
                        0, "minReadySeconds", "revisionHistoryLimit",
                        "progressDeadlineSeconds"),
                    .rule(progress)),
                checks(AppsV1.DeploymentStrategy.self, .rule(strategy)),
                checks(
                    AppsV1.DeploymentStatus.self,
                    .atLeast(
                        0, "observedGeneration", "replicas", "updatedReplicas", "readyReplicas",
                        "availableReplicas", "unavailableReplicas", "terminatingReplicas", "collisionCount"),
                    .notAbove(
                        "replicas", "updatedReplicas", "readyReplicas", "availableReplicas",
                        detail: WorkloadStatus.total),
                    .notAbove("readyReplicas", "availableReplicas", detail: "cannot be greater than readyReplicas")),
            ]
            deployment.checkCreate = { new, errors in rollback(new, replacing: nil, &errors) }
            deployment.checkUpdate = { new, old, _, errors in rollback(new, replacing: old, &errors) }
            deployment.immutableFields = ["spec.selector"]
            deployment.metadataKeptByStatus = ["labels"]
            deployment.checksStatus = true
            deployment.checkStatus = { new, old, errors in
                WorkloadStatus.collisions(new.status.collisionCount, old.status.collisionCount, &errors)
            }
            deployment.warnings = WorkloadWarnings.deployment
            deployment.warnsIf = WorkloadWarnings.mayApply
        }
    ]

    /// Kubernetes converts this annotation to a number when it decodes a Deployment.
    private static func rollback(
        _ new: AppsV1.Deployment, replacing old: AppsV1.Deployment?, _ errors: inout ErrorCollector
    ) {
        let key: String = "deprecated.deployment.rollback.to"
        guard let text = new.metadata.annotation(key), !text.isEmpty, Int64(text) == nil,
            text != old?.metadata.annotation(key)
        else { return }
        errors.invalid("metadata.annotations[\(key)]", text, "must be the number of a revision")
    }

    @Sendable private static func progress(
        _ spec: AppsV1.DeploymentSpec, _ errors: inout ErrorCollector
    ) {
        guard let seconds = spec.progressDeadlineSeconds, seconds <= spec.minReadySeconds
        else { return }
        errors.invalid(
            "progressDeadlineSeconds", seconds,
            "must be greater than minReadySeconds")
    }

    @Sendable private static func strategy(
        _ strategy: AppsV1.DeploymentStrategy, _ errors: inout ErrorCollector
    ) {
        switch strategy.type {
        case "Recreate":
            if strategy.rollingUpdate != nil {
                errors.forbidden(
                    "rollingUpdate",
                    "may not be specified when strategy `type` is 'Recreate'")
            }
        case "RollingUpdate":
            guard let update = strategy.rollingUpdate else {
                return errors.required(
                    "rollingUpdate",
                    "this should be defaulted and never be nil")
            }
            errors.at("rollingUpdate") { rollingUpdate(update, &$0) }
        default:
            errors.notSupported(nil, InternalValue(strategy), ["Recreate", "RollingUpdate"])
        }
    }

    private static func rollingUpdate(
        _ update: AppsV1.RollingUpdateDeployment, _ errors: inout ErrorCollector
    ) {
        errors.countOrPercent("maxUnavailable", update.maxUnavailable)
        errors.countOrPercent("maxSurge", update.maxSurge)
        if update.maxUnavailable.isZero, update.maxSurge.isZero {
            errors.invalid(
                "maxUnavailable", JSONValue(update.maxUnavailable),
                "may not be 0 when `maxSurge` is 0")
        }
        errors.notAbove100Percent("maxUnavailable", update.maxUnavailable)
    }
}
