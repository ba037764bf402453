internal import Kubernetes
internal import Wire

/// PodGroups and Workloads.
enum PodGroupRules {
    static let kinds = [podGroup, workload]

    private static let templatesMax = 8
    private static let claimsMax = 4

    // MARK: PodGroup

    private static let podGroup = KindRules(SchedulingV1alpha2.PodGroup.self) { group in
        group.defaults = [defaults(SchedulingV1alpha2.PodGroupSpec.self, ["disruptionMode": "Pod"])]
        group.checks = [
            checks(SchedulingV1alpha2.PodGroup.self, .each("spec")),
            checks(
                SchedulingV1alpha2.PodGroupSpec.self,
                .each("podGroupTemplateRef", "schedulingPolicy", "schedulingConstraints"), claimCount,
                .elements("resourceClaims", uniqueBy: "name"),
                .form("priorityClassName", Syntax.dnsSubdomain), .oneOf("disruptionMode", "Pod", "PodGroup")),
            checks(SchedulingV1alpha2.PodGroupTemplateReference.self, .exactlyOne(of: "workload"), .each("workload")),
            checks(
                SchedulingV1alpha2.WorkloadPodGroupTemplateReference.self,
                .form("workloadName", Syntax.dnsSubdomain, isRequired: true),
                .form("podGroupTemplateName", Syntax.dnsLabel, isRequired: true)),
            checks(SchedulingV1alpha2.PodGroupSchedulingPolicy.self, .exactlyOne(of: "basic", "gang"), .each("gang")),
            checks(SchedulingV1alpha2.GangSchedulingPolicy.self, .rule(minCount)),
            checks(SchedulingV1alpha2.PodGroupSchedulingConstraints.self, .rule(topologyCount), .each("topology")),
            checks(SchedulingV1alpha2.TopologyConstraint.self, .form("key", Syntax.qualifiedName, isRequired: true)),
            checks(
                SchedulingV1alpha2.PodGroupResourceClaim.self,
                .exactlyOne(of: "resourceClaimName", "resourceClaimTemplateName"),
                .form("name", Syntax.dnsLabel, isRequired: true), .form("resourceClaimName", Syntax.dnsSubdomain),
                .form("resourceClaimTemplateName", Syntax.dnsSubdomain)),
            checks(
                SchedulingV1alpha2.PodGroupStatus.self, .each("conditions"),
                .elements("resourceClaimStatuses", uniqueBy: "name")),
            checks(
                SchedulingV1alpha2.PodGroupResourceClaimStatus.self, .form("resourceClaimName", Syntax.dnsSubdomain)),
        ]
        group.immutableFields = [
            "spec.podGroupTemplateRef", "spec.schedulingPolicy", "spec.schedulingConstraints", "spec.resourceClaims",
            "spec.priorityClassName", "spec.priority",
        ]
        group.checksStatus = true
        // Without the feature gate WorkloadAwarePreemption, there is no other mode than the default.
        group.prepareForCreate = { group, context in
            if !context.optionalAPIs.features.has(.workloadAwarePreemption) { group.spec.disruptionMode = "Pod" }
        }
        group.checkUpdate = { new, old, _, errors in
            if new.spec.disruptionMode != old.spec.disruptionMode { errors.forbidden("spec.disruptionMode", "") }
            let claims = Set(new.spec.resourceClaims.map(\.name))
            for (index, status) in new.status.resourceClaimStatuses.enumerated() where !claims.contains(status.name) {
                errors.invalid(
                    "status.resourceClaimStatuses[\(index)].name", status.name,
                    "must match the name of an entry in `spec.resourceClaims`")
            }
        }
    }

    private static let claimCount = Check.count("resourceClaims", atMost: claimsMax)

    @Sendable private static func topologyCount(
        _ constraints: SchedulingV1alpha2.PodGroupSchedulingConstraints, _ errors: inout ErrorCollector
    ) {
        let count = constraints.topology.count
        if count > 1 { errors.tooMany("topology", count: count, countMax: 1) }
    }

    @Sendable private static func minCount(
        _ gang: SchedulingV1alpha2.GangSchedulingPolicy, _ errors: inout ErrorCollector
    ) {
        if gang.minCount == 0 { return errors.required("minCount") }
        errors.atLeast(1, "minCount", gang.minCount)
    }

    // MARK: Workload

    private static let workload = KindRules(SchedulingV1alpha2.Workload.self) { workload in
        workload.checks = [
            checks(SchedulingV1alpha2.Workload.self, .each("spec")),
            checks(
                SchedulingV1alpha2.WorkloadSpec.self, .each("controllerRef"), .rule(templateCount),
                .elements("podGroupTemplates", uniqueBy: "name")),
            checks(
                SchedulingV1alpha2.TypedLocalObjectReference.self, .form("apiGroup", Syntax.dnsSubdomain),
                .form("kind", Syntax.pathSegment, isRequired: true),
                .form("name", Syntax.pathSegment, isRequired: true)),
            checks(
                SchedulingV1alpha2.PodGroupTemplate.self, .form("name", Syntax.dnsLabel, isRequired: true),
                .each("schedulingPolicy", "schedulingConstraints"), claimCount,
                .elements("resourceClaims", uniqueBy: "name")),
        ]
        workload.immutableFields = ["spec.controllerRef", "spec.podGroupTemplates"]
    }

    @Sendable private static func templateCount(
        _ spec: SchedulingV1alpha2.WorkloadSpec, _ errors: inout ErrorCollector
    ) {
        let count = spec.podGroupTemplates.count
        if count == 0 { errors.required("podGroupTemplates") }
        if count > templatesMax { errors.tooMany("podGroupTemplates", count: count, countMax: templatesMax) }
    }
}
