internal import Kubernetes
internal import Wire

enum ResourceQuotaRules {
    static let kinds = [
        KindRules(CoreV1.ResourceQuota.self) { quota in
            quota.traits = .deletionReturnsObject
            quota.checks = [
                checks(CoreV1.ResourceQuota.self, .each("spec")),
                checks(CoreV1.ResourceQuotaSpec.self, .rule(checkSpec)),
            ]
            quota.checkUpdate = { new, old, _, errors in
                guard Set(new.spec.scopes) != Set(old.spec.scopes) else { return }
                errors.invalid("spec.scopes", JSONValue(new.spec.tree["scopes"]), "field is immutable")
            }
            quota.checkStatus = { new, _, errors in
                errors.at("status") { errors in
                    amounts("hard", new.status.hard, &errors)
                    amounts("used", new.status.used, &errors)
                }
            }
            quota.warnings = OtherWarnings.resourceQuota
        }
    ]

    /// Which resources a quota for some pods or claims can limit.
    private static let scopes: [String: Set<String>] = [
        "Terminating": ofPods, "NotTerminating": ofPods, "BestEffort": ["pods"], "NotBestEffort": ofPods,
        "PriorityClass": ofPods, "CrossNamespacePodAffinity": ofPods,
        "VolumeAttributesClass": ["persistentvolumeclaims", "requests.storage"],
    ]
    private static let ofPods: Set<String> = [
        "pods", "cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory",
    ]
    private static let counted: Set<String> = ofPods.union([
        "services", "replicationcontrollers", "resourcequotas", "secrets", "configmaps",
        "persistentvolumeclaims", "services.nodeports", "services.loadbalancers",
        "requests.storage", "requests.ephemeral-storage", "limits.ephemeral-storage",
        "ephemeral-storage",
    ])

    private static func isCounted(_ name: String) -> Bool {
        counted.contains(name) || name.hasPrefix("hugepages-") || name.hasPrefix("requests.hugepages-")
    }

    @Sendable private static func checkSpec(
        _ spec: CoreV1.ResourceQuotaSpec, _ errors: inout ErrorCollector
    ) {
        amounts("hard", spec.hard, &errors)
        let names = spec.hard.keys.sorted { $0.precedes($1) }.filter(isCounted)
        let shown = JSONValue(spec.scopes.value)
        for scope in spec.scopes {
            if scopes[scope] == nil { errors.invalid("scopes", shown, "unsupported scope") }
            for name in names where scopes[scope]?.contains(name) == false {
                errors.invalid("scopes", shown, "unsupported scope applied to resource")
            }
        }
        conflicts(spec.scopes, "scopes", shown, &errors)
        guard let selector = spec.scopeSelector else { return }
        for requirement in selector.matchExpressions {
            if scopes[requirement.scopeName] == nil {
                errors.invalid("scopeSelector.matchExpressions.scopeName", requirement.scopeName, "unsupported scope")
            }
            for name in names where scopes[requirement.scopeName]?.contains(name) == false {
                errors.invalid(
                    "scopeSelector.matchExpressions", InternalValue(selector),
                    "unsupported scope applied to resource")
            }
            errors.at("scopeSelector.matchExpressions") { self.requirement(requirement, &$0) }
        }
        conflicts(selector.matchExpressions.map(\.scopeName), "scopeSelector.matchExpressions", shown, &errors)
    }

    private static func amounts(_ field: String, _ amounts: [String: Quantity], _ errors: inout ErrorCollector) {
        errors.at(field) { errors in
            for (name, quantity) in amounts.sorted(by: { $0.key.precedes($1.key) }) {
                errors.at(key: name) { errors in
                    let mark = errors.all.count
                    ResourceChecks.resourceName(name, &errors)
                    if !name.contains("/"), errors.isClean(since: mark), !isCounted(name) {
                        errors.invalid(nil, name, "must be a standard resource for quota")
                    }
                    ResourceChecks.quantityValue(name, quantity, &errors)
                }
            }
        }
    }

    private static func conflicts(
        _ scopes: [String], _ field: String, _ shown: JSONValue, _ errors: inout ErrorCollector
    ) {
        for pair in [["BestEffort", "NotBestEffort"], ["Terminating", "NotTerminating"]]
        where pair.allSatisfy(scopes.contains) {
            errors.invalid(field, shown, "conflicting scopes")
        }
    }

    private static let withoutValues: Set<String> = [
        "BestEffort", "NotBestEffort", "Terminating", "NotTerminating", "CrossNamespacePodAffinity",
    ]

    private static func requirement(
        _ requirement: CoreV1.ScopedResourceSelectorRequirement, _ errors: inout ErrorCollector
    ) {
        let relation = requirement.operator
        if withoutValues.contains(requirement.scopeName), relation != "Exists" {
            errors.invalid(
                "operator", relation,
                "must be 'Exists' when scope is any of "
                    + "ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, "
                    + "ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity")
        }
        switch relation {
        case "In", "NotIn":
            if requirement.values.isEmpty {
                errors.required(
                    "values",
                    "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector")
            }
        case "Exists", "DoesNotExist":
            if !requirement.values.isEmpty {
                errors.invalid(
                    "values", JSONValue(requirement.values.value),
                    "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector")
            }
        default: errors.invalid("operator", relation, "not a valid selector operator")
        }
    }
}
