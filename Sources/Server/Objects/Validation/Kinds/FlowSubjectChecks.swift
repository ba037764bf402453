internal import Kubernetes
internal import Wire

/// Checks of whose requests a flow schema takes, and of which.
enum FlowSubjectChecks {
    static let tables: [TypeChecks] = [
        checks(
            FlowcontrolV1.PolicyRulesWithSubjects.self,
            .required("subjects", "subjects must contain at least one value"), .each("subjects"),
            .rule { (rules: FlowcontrolV1.PolicyRulesWithSubjects, errors) in
                if rules.resourceRules.isEmpty, rules.nonResourceRules.isEmpty {
                    errors.required(nil, "at least one of resourceRules and nonResourceRules has to be non-empty")
                }
            }, .each("resourceRules", "nonResourceRules")),
        checks(FlowcontrolV1.Subject.self, .rule(subject)),
        checks(FlowcontrolV1.ResourcePolicyRule.self, .rule(resources)),
        checks(FlowcontrolV1.NonResourcePolicyRule.self, .rule(paths)),
    ]

    private static let kinds = ["ServiceAccount": "serviceAccount", "User": "user", "Group": "group"]

    @Sendable private static func subject(_ subject: FlowcontrolV1.Subject, _ errors: inout ErrorCollector) {
        guard let expected = kinds[subject.kind] else {
            return errors.notSupported("kind", subject.kind, ["Group", "ServiceAccount", "User"])
        }
        if subject.tree[expected] == nil {
            errors.required(expected, "\(expected) is required when subject kind is '\(subject.kind)'")
        } else if let account = subject.serviceAccount, expected == "serviceAccount" {
            errors.at("serviceAccount") { self.account(account, &$0) }
        } else if (expected == "user" ? subject.user?.name : subject.group?.name)?.isEmpty == true {
            errors.required("\(expected).name")
        }
        for kind in ["ServiceAccount", "User", "Group"] where kind != subject.kind {
            guard let field = kinds[kind], subject.tree[field] != nil else { continue }
            errors.forbidden(field, "\(field) is forbidden when subject kind is not '\(kind)'")
        }
    }

    private static func account(
        _ account: FlowcontrolV1.ServiceAccountSubject, _ errors: inout ErrorCollector
    ) {
        if account.name.isEmpty {
            errors.required("name")
        } else if account.name != "*" {
            errors.invalid("name", account.name, Syntax.dnsSubdomain(account.name))
        }
        if account.namespace.isEmpty {
            errors.required("namespace", "must specify namespace for service account")
        } else {
            errors.invalid("namespace", account.namespace, Syntax.dnsLabel(account.namespace))
        }
    }

    // MARK: Requests

    private static let knownVerbs = [
        "create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update", "watch",
    ]

    @Sendable private static func resources(
        _ rule: FlowcontrolV1.ResourcePolicyRule, _ errors: inout ErrorCollector
    ) {
        verbs(rule.verbs, &errors)
        alone("apiGroups", rule.apiGroups, "api groups", "resource rules must supply at least one api group", &errors)
        alone("resources", rule.resources, "resources", "resource rules must supply at least one resource", &errors)
        if rule.namespaces.isEmpty, rule.clusterScope { return }
        alone(
            "namespaces", rule.namespaces, "namespaces",
            "resource rules that are not cluster scoped must supply at least one namespace", &errors)
        if rule.namespaces.contains("*") { return }
        errors.each("namespaces", of: rule.namespaces) { errors, name in
            for problem in Syntax.dnsLabel(name) {
                errors.invalid(nil, name, "each member of this list must be '*' or a DNS-1123 label; \(problem)")
            }
        }
    }

    @Sendable private static func paths(
        _ rule: FlowcontrolV1.NonResourcePolicyRule, _ errors: inout ErrorCollector
    ) {
        verbs(rule.verbs, &errors)
        alone(
            "nonResourceURLs", rule.nonResourceURLs, "non-resource URLs",
            "nonResourceURLs must contain at least one value", &errors)
        if rule.nonResourceURLs.contains("*") { return }
        errors.each("nonResourceURLs", of: rule.nonResourceURLs) { errors, path in
            if let problem = problem(ofPath: path) { errors.invalid(nil, path, problem) }
        }
    }

    private static func verbs(_ verbs: [String], _ errors: inout ErrorCollector) {
        alone("verbs", verbs, "verbs", "verbs must contain at least one value", &errors)
        if !verbs.contains("*"), !verbs.allSatisfy(knownVerbs.contains) {
            errors.notSupported("verbs", JSONValue(verbs.value), knownVerbs)
        }
    }

    /// At least one value, and `*` by itself.
    private static func alone(
        _ field: String, _ values: [String], _ noun: String, _ missing: String, _ errors: inout ErrorCollector
    ) {
        if values.isEmpty { errors.required(field, missing) }
        if values.count > 1, values.contains("*") {
            errors.invalid(field, JSONValue(values.value), "if '*' is present, must not specify other \(noun)")
        }
    }

    private static func problem(ofPath path: String) -> String? {
        if path.isEmpty { return "must not be empty" }
        if path == "/" { return nil }
        if !path.hasPrefix("/") { return "must start with slash" }
        if path.contains(" ") { return "must not contain white-space" }
        if path.contains("//") { return "must not contain double slash" }
        let wildcardCount = path.utf8.count { $0 == UInt8(ascii: "*") }
        let isSuffix = wildcardCount == 1 && path.hasSuffix("/*")
        return wildcardCount == 0 || isSuffix ? nil : "wildcard can only do suffix matching"
    }
}
