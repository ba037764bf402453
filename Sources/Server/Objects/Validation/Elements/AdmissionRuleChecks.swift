internal import CEL
internal import Kubernetes
internal import Wire

/// Checks of the rules that select requests for a webhook or policy.
enum AdmissionRuleChecks {
    static let tables: [TypeChecks] = [
        checks(AdmissionregistrationV1.NamedRuleWithOperations.self, .rule(names), .each("ruleWithOperations")),
        checks(AdmissionregistrationV1.RuleWithOperations.self, .rule(operations), .each("rule")),
        checks(
            AdmissionregistrationV1.Rule.self,
            .rule { (rule: AdmissionregistrationV1.Rule, errors) in
                groups("apiGroups", rule.apiGroups, "API groups", &errors)
                groups("apiVersions", rule.apiVersions, "API versions", &errors)
                errors.each("apiVersions", of: rule.apiVersions) { errors, version in
                    if version.isEmpty { errors.required() }
                }
                resources(rule.resources, &errors)
            }, .oneOf("scope", "*", "Cluster", "Namespaced")),
        checks(
            AdmissionregistrationV1.MatchCondition.self,
            .form("name", Syntax.qualifiedName, isRequired: true)),
    ]

    /// Whether a name is a valid CEL identifier.
    static func isIdentifier(_ name: String) -> Bool {
        Syntax.cIdentifier(name).isEmpty && !reservedWords.contains(name)
    }

    private static let reservedWords: Set = [
        "as", "break", "const", "continue", "else", "false", "for", "function", "if", "import", "in", "let", "loop",
        "namespace", "null", "package", "return", "true", "var", "void", "while",
    ]

    @Sendable private static func names(
        _ rule: AdmissionregistrationV1.NamedRuleWithOperations, _ errors: inout ErrorCollector
    ) {
        var seen: Set<String> = []
        errors.each("resourceNames", of: rule.resourceNames) { errors, name in
            errors.invalid(nil, name, Syntax.pathSegment(name))
            if !seen.insert(name).inserted { errors.duplicate(nil, name) }
        }
    }

    @Sendable private static func operations(
        _ rule: AdmissionregistrationV1.RuleWithOperations, _ errors: inout ErrorCollector
    ) {
        groups("operations", rule.operations, "operations", &errors)
        errors.each("operations", of: rule.operations) { errors, operation in
            let known = ["*", "CONNECT", "CREATE", "DELETE", "UPDATE"]
            if !known.contains(operation) { errors.notSupported(nil, operation, known) }
        }
    }

    /// Checks API groups. `*` must be the only one.
    private static func groups(
        _ field: String, _ values: [String], _ noun: String, _ errors: inout ErrorCollector
    ) {
        if values.isEmpty { errors.required(field) }
        if values.count > 1, values.contains("*") {
            errors.invalid(field, JSONValue(values.value), "if '*' is present, must not specify other \(noun)")
        }
    }

    /// Checks resources and subresources. None may be covered by another one.
    private static func resources(_ resources: [String], _ errors: inout ErrorCollector) {
        if resources.isEmpty { errors.required("resources") }
        var wholeResources: Set<Substring> = []
        var wholeSubresources: Set<Substring> = []
        var hasBare = false
        errors.each("resources", of: resources) { errors, resource in
            if resource.isEmpty { return errors.required() }
            let parts = resource.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else {
                hasBare = resource != "*"
                return
            }
            if wholeResources.contains(parts[0]) {
                errors.invalid(nil, resource, "if '\(parts[0])/*' is present, must not specify \(resource)")
            }
            if wholeSubresources.contains(parts[1]) {
                errors.invalid(nil, resource, "if '*/\(parts[1])' is present, must not specify \(resource)")
            }
            if parts[1] == "*" { wholeResources.insert(parts[0]) }
            if parts[0] == "*" { wholeSubresources.insert(parts[1]) }
        }
        let shown = JSONValue(resources.value)
        if resources.count > 1, resources.contains("*/*") {
            errors.invalid("resources", shown, "if '*/*' is present, must not specify other resources")
        }
        if resources.contains("*"), hasBare {
            errors.invalid(
                "resources", shown,
                "if '*' is present, must not specify other resources without subresources")
        }
    }
}

extension Check {
    private static let conditionsMax = 64

    /// Checks the conditions of requests in addition to the rules.
    static let matchConditions = Check.all(
        .count("matchConditions", atMost: conditionsMax),
        .message(if: "matchConditions") { message, errors in
            let conditions = message["matchConditions"].flatMap([AdmissionregistrationV1.MatchCondition].init) ?? []
            let compiler = PolicyCompiler(parameter: message["paramKind"] == nil ? nil : .dyn)
            var names: Set<String> = []
            errors.each("matchConditions", of: conditions) { errors, condition in
                errors.expression("expression", condition.expression.trimmed) { compiler.compile($0, .condition) }
                ObjectRules.check(condition.tree, &errors)
                if !condition.name.isEmpty, !names.insert(condition.name).inserted {
                    errors.duplicate("name", condition.name)
                }
            }
        })
}

extension ErrorCollector {
    /// Checks a required CEL expression.
    ///
    /// - Parameter missing: The detail of the error if there is none.
    mutating func expression(
        _ field: String, _ text: String, _ missing: String = "", compile: (String) -> AdmissionExpression
    ) {
        if text.allSatisfy(\.isWhitespace) { return required(field, missing) }
        if let why = compile(text).errorInNewRule { invalid(field, text, why) }
    }
}
