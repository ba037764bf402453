internal import Kubernetes
internal import Wire

enum StatefulSetRules {
    static let kinds = [
        KindRules(AppsV1.StatefulSet.self) { set in
            set.traits = .keepsPrivileged
            set.generation = .changes()
            set.defaults = [
                defaults(
                    AppsV1.StatefulSetSpec.self,
                    [
                        "podManagementPolicy": "OrderedReady", "replicas": 1, "revisionHistoryLimit": 10,
                        "persistentVolumeClaimRetentionPolicy":
                            .empty(AppsV1.StatefulSetPersistentVolumeClaimRetentionPolicy.self),
                    ]),
                defaults(
                    AppsV1.StatefulSetPersistentVolumeClaimRetentionPolicy.self,
                    [
                        "whenDeleted": "Retain", "whenScaled": "Retain",
                    ]),
                defaults(AppsV1.StatefulSetUpdateStrategy.self) { strategy in
                    if strategy.type.isEmpty {
                        strategy.type = "RollingUpdate"
                        strategy.rollingUpdate = strategy.rollingUpdate ?? AppsV1.RollingUpdateStatefulSetStrategy()
                    }
                    guard strategy.type == "RollingUpdate", strategy.rollingUpdate?.partition == nil else { return }
                    strategy.rollingUpdate?.partition = 0
                },
            ]
            set.checks = [
                checks(AppsV1.StatefulSet.self, .each("spec")),
                checks(
                    AppsV1.StatefulSetSpec.self,
                    .rule(policies), .each("persistentVolumeClaimRetentionPolicy"),
                    .rule(claims, if: "volumeClaimTemplates"),
                    .atLeast(0, "replicas", "minReadySeconds"), .each("ordinals"),
                    .form("serviceName", Syntax.dnsLabel),
                    .rule { (spec: AppsV1.StatefulSetSpec, errors) in
                        WorkloadTemplate.selector(spec.selector, spec.tree, of: "statefulset", &errors)
                        let claims = spec.volumeClaimTemplates.map(\.metadata.name)
                        // The set gives each pod a name of its own.
                        var template = spec.template
                        (template.spec.hostname, template.spec.subdomain) = ("", "")
                        WorkloadTemplate.template(template, spec.selector, "StatefulSet", claims: claims, &errors)
                    }.reading("selector", "template", "volumeClaimTemplates")),
                checks(
                    AppsV1.StatefulSetStatus.self,
                    .atLeast(
                        0, "replicas", "readyReplicas", "currentReplicas", "updatedReplicas",
                        "availableReplicas", "observedGeneration", "collisionCount"),
                    .notAbove(
                        "replicas", "readyReplicas", "currentReplicas", "updatedReplicas", "availableReplicas",
                        detail: WorkloadStatus.total),
                    .notAbove(
                        "readyReplicas", "availableReplicas",
                        detail: "cannot be greater than status.readyReplicas")),
                checks(AppsV1.StatefulSetOrdinals.self, .atLeast(0, "start")),
                checks(
                    AppsV1.StatefulSetPersistentVolumeClaimRetentionPolicy.self,
                    .oneOf("whenDeleted", "Retain", "Delete"), .oneOf("whenScaled", "Retain", "Delete")),
            ]
            set.prepareForCreate = { set, _ in
                set.spec.volumeClaimTemplates.updateEach { $0.status.phase = "Pending" }
            }
            set.checkUpdate = checkUpdate
            set.checksStatus = true
            set.checkStatus = { new, old, errors in
                WorkloadStatus.collisions(new.status.collisionCount, old.status.collisionCount, &errors)
            }
            set.warnings = WorkloadWarnings.statefulSet
            set.warnsIf =
                WorkloadWarnings.mayApply || .has("spec.volumeClaimTemplates")
                || .test("spec.revisionHistoryLimit") { Int($0) ?? 0 < 0 }
        }
    ]

    @Sendable private static func policies(
        _ spec: AppsV1.StatefulSetSpec, _ errors: inout ErrorCollector
    ) {
        switch spec.podManagementPolicy {
        case "OrderedReady", "Parallel": break
        case "": errors.required("podManagementPolicy")
        default:
            errors.invalid(
                "podManagementPolicy", spec.podManagementPolicy,
                "must be 'OrderedReady' or 'Parallel'")
        }
        let strategy = spec.updateStrategy
        switch strategy.type {
        case "": errors.required("updateStrategy")
        case "OnDelete":
            if let update = strategy.rollingUpdate {
                errors.invalid(
                    "updateStrategy.rollingUpdate", InternalValue(update),
                    "only allowed for updateStrategy 'RollingUpdate'")
            }
        case "RollingUpdate":
            errors.at("updateStrategy.rollingUpdate") { errors in
                errors.atLeast(0, "partition", strategy.rollingUpdate?.partition)
                guard let count = strategy.rollingUpdate?.maxUnavailable else { return }
                errors.countOrPercent("maxUnavailable", count)
                if Optional(count).isZero { errors.invalid("maxUnavailable", JSONValue(count), "cannot be 0") }
                errors.notAbove100Percent("maxUnavailable", count)
            }
        default:
            errors.invalid(
                "updateStrategy", InternalValue(strategy),
                "must be 'RollingUpdate' or 'OnDelete'")
        }
    }

    @Sendable private static func claims(_ spec: AppsV1.StatefulSetSpec, _ errors: inout ErrorCollector) {
        errors.each("volumeClaimTemplates", of: spec.volumeClaimTemplates) { errors, claim in
            errors.at("spec") { ObjectRules.check(claim.spec.tree, &$0) }
        }
    }

    @Sendable private static func checkUpdate(
        _ new: AppsV1.StatefulSet, _ old: AppsV1.StatefulSet, _ subresource: String?,
        _ errors: inout ErrorCollector
    ) {
        var spec = new.spec
        spec.replicas = old.spec.replicas
        spec.ordinals = old.spec.ordinals
        spec.template = old.spec.template
        spec.updateStrategy = old.spec.updateStrategy
        spec.revisionHistoryLimit = old.spec.revisionHistoryLimit
        spec.persistentVolumeClaimRetentionPolicy = old.spec.persistentVolumeClaimRetentionPolicy
        spec.minReadySeconds = old.spec.minReadySeconds
        if spec == old.spec { return }
        errors.forbidden(
            "spec",
            "updates to statefulset spec for fields other than 'replicas', "
                + "'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', "
                + "'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden")
    }
}
