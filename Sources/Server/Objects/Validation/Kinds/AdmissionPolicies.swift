internal import CEL
internal import Kubernetes
internal import Wire

/// Policies that decide about requests without a webhook, and their bindings.
enum AdmissionPolicyRules {
    static let kinds = [
        KindRules(AdmissionregistrationV1.ValidatingAdmissionPolicy.self) { policy in
            policy.traits = .updateNamesVersion
            policy.generation = .changes()
            policy.defaults = [
                defaults(
                    AdmissionregistrationV1.ValidatingAdmissionPolicySpec.self,
                    [
                        "failurePolicy": "Fail"
                    ]),
                defaults(
                    AdmissionregistrationV1.MatchResources.self,
                    [
                        "matchPolicy": "Equivalent", "namespaceSelector": .empty(MetaV1.LabelSelector.self),
                        "objectSelector": .empty(MetaV1.LabelSelector.self),
                    ]),
            ]
            policy.checks =
                shared + [
                    checks(
                        AdmissionregistrationV1.ValidatingAdmissionPolicy.self, .each("spec"), .rule(annotationKeys)),
                    checks(
                        AdmissionregistrationV1.ValidatingAdmissionPolicySpec.self,
                        .oneOf("failurePolicy", "Fail", "Ignore", isRequired: true), .each("paramKind"),
                        .required("matchConstraints"), .each("matchConstraints"), .resourceRules, .matchConditions,
                        .rule(validations)),
                    checks(
                        AdmissionregistrationV1.ValidatingAdmissionPolicyStatus.self, .each("typeChecking"),
                        .elements("conditions", uniqueBy: "type")),
                    checks(AdmissionregistrationV1.TypeChecking.self, .each("expressionWarnings")),
                    checks(AdmissionregistrationV1.ExpressionWarning.self, .required("warning"), .required("fieldRef")),
                ]
            policy.checksStatus = true
            policy.metadataKeptByStatus = MetaV1.ObjectMeta.writtenFields
            policy.warnings = { new, _ in OtherWarnings.staticName(new) }
        },
        KindRules(AdmissionregistrationV1.ValidatingAdmissionPolicyBinding.self) { binding in
            binding.traits = .updateNamesVersion
            binding.generation = .changes()
            binding.checks = [
                checks(AdmissionregistrationV1.ValidatingAdmissionPolicyBinding.self, .each("spec")),
                checks(
                    AdmissionregistrationV1.ValidatingAdmissionPolicyBindingSpec.self,
                    .form("policyName", Syntax.dnsSubdomain, isRequired: true),
                    .each("paramRef", "matchResources"), .rule(actions)),
            ]
            binding.warnings = { new, _ in OtherWarnings.staticName(new) }
        },
        KindRules(AdmissionregistrationV1.MutatingAdmissionPolicy.self) { policy in
            policy.traits = .updateNamesVersion
            policy.generation = .changes()
            policy.defaults = [
                defaults(
                    AdmissionregistrationV1.MutatingAdmissionPolicySpec.self,
                    [
                        "failurePolicy": "Fail"
                    ])
            ]
            policy.checks = [
                checks(AdmissionregistrationV1.MutatingAdmissionPolicy.self, .each("spec")),
                checks(
                    AdmissionregistrationV1.MutatingAdmissionPolicySpec.self,
                    .oneOf("failurePolicy", "Fail", "Ignore", isRequired: true), .each("paramKind"),
                    .required("matchConstraints"), .each("matchConstraints"), .resourceRules,
                    .rule { (spec: AdmissionregistrationV1.MutatingAdmissionPolicySpec, errors) in
                        operations(spec.matchConstraints, "matchConstraints", &errors)
                    },
                    .matchConditions, .rule(mutations),
                    .oneOf("reinvocationPolicy", "IfNeeded", "Never", isRequired: true)),
            ]
            policy.warnings = { new, _ in OtherWarnings.staticName(new) }
        },
        KindRules(AdmissionregistrationV1.MutatingAdmissionPolicyBinding.self) { binding in
            binding.traits = .updateNamesVersion
            binding.generation = .changes()
            binding.checks = [
                checks(AdmissionregistrationV1.MutatingAdmissionPolicyBinding.self, .each("spec")),
                checks(
                    AdmissionregistrationV1.MutatingAdmissionPolicyBindingSpec.self,
                    .form("policyName", Syntax.dnsSubdomain, isRequired: true),
                    .each("paramRef", "matchResources"),
                    .rule { (spec: AdmissionregistrationV1.MutatingAdmissionPolicyBindingSpec, errors) in
                        operations(spec.matchResources, "matchResources", &errors)
                    }),
            ]
            binding.warnings = { new, _ in OtherWarnings.staticName(new) }
        },
    ]

    // MARK: Shared by policies and bindings

    private static let shared: [TypeChecks] = [
        checks(
            AdmissionregistrationV1.MatchResources.self,
            .oneOf("matchPolicy", "Equivalent", "Exact", isRequired: true),
            .each("namespaceSelector", "objectSelector", "resourceRules", "excludeResourceRules")),
        checks(AdmissionregistrationV1.ParamKind.self, .rule(parameterKind)),
        checks(
            AdmissionregistrationV1.ParamRef.self, .rule(parameters),
            .oneOf("parameterNotFoundAction", "Deny", "Allow", isRequired: true)),
    ]

    /// Checks the variables of a policy, and declares them for its other expressions.
    private static func declare(
        _ variables: [AdmissionregistrationV1.Variable], _ compiler: inout PolicyCompiler,
        _ errors: inout ErrorCollector
    ) {
        errors.each("variables", of: variables) { errors, variable in
            if variable.name.allSatisfy(\.isWhitespace) {
                errors.required("name", "name is not specified")
            } else if !AdmissionRuleChecks.isIdentifier(variable.name) {
                errors.invalid("name", variable.name, "must be a valid CEL identifier")
            }
            errors.expression("expression", variable.expression, "expression is not specified") {
                compiler.declare(variable.name, $0)
            }
        }
    }

    @Sendable private static func parameterKind(
        _ kind: AdmissionregistrationV1.ParamKind, _ errors: inout ErrorCollector
    ) {
        let text = kind.apiVersion
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        if text.isEmpty {
            errors.required("apiVersion")
        } else if parts.count > 2 {
            errors.invalid("apiVersion", text, "unexpected GroupVersion string: \(text)")
        } else {
            let (group, version) = parts.count == 2 ? (String(parts[0]), String(parts[1])) : ("", text)
            let problems = group.isEmpty ? [] : Syntax.dnsSubdomain(group)
            if !problems.isEmpty { errors.invalid("apiVersion", group, problems.joined(separator: ",")) }
            let others = Syntax.dns1035Label(version)
            if version.isEmpty {
                errors.invalid("apiVersion", text, "version must be specified")
            } else if !others.isEmpty {
                errors.invalid("apiVersion", version, others.joined(separator: ","))
            }
        }
        let problems = Syntax.dns1035Label(kind.kind.lowercased())
        if kind.kind.isEmpty {
            errors.required("kind")
        } else if !problems.isEmpty {
            errors.invalid(
                "kind", kind.kind,
                "may have mixed case, but should otherwise match: \(problems.joined(separator: ","))")
        }
    }

    @Sendable private static func parameters(
        _ reference: AdmissionregistrationV1.ParamRef, _ errors: inout ErrorCollector
    ) {
        let exclusive = "name and selector are mutually exclusive"
        if !reference.name.isEmpty {
            errors.invalid("name", reference.name, Syntax.pathSegment(reference.name))
            if reference.selector != nil { errors.forbidden("name", exclusive) }
        }
        if let selector = reference.selector {
            errors.at("selector") { ObjectRules.check(selector.tree, &$0) }
            if !reference.name.isEmpty { errors.forbidden("selector", exclusive) }
        } else if reference.name.isEmpty {
            errors.required(nil, "one of name or selector must be specified")
        }
    }

    // MARK: Validations

    private static let (annotationsMax, annotationBytesMax) = (20, 5 * 1024)

    @Sendable private static func validations(
        _ spec: AdmissionregistrationV1.ValidatingAdmissionPolicySpec, _ errors: inout ErrorCollector
    ) {
        var compiler = PolicyCompiler(
            hasVariables: !spec.variables.isEmpty, parameter: spec.paramKind == nil ? nil : .dyn)
        declare(spec.variables, &compiler, &errors)
        let annotations = spec.auditAnnotations
        if spec.validations.isEmpty, annotations.isEmpty {
            for name in ["validations", "auditAnnotations"] {
                errors.required(name, "validations or auditAnnotations must contain at least one item")
            }
        }
        errors.each("validations", of: spec.validations) { errors, validation in
            errors.expression("expression", validation.expression, "expression is not specified") {
                compiler.compile($0, .condition)
            }
            message(validation, compiler, &errors)
            if let reason = validation.reason {
                errors.oneOf(["Forbidden", "Invalid", "RequestEntityTooLarge"], "reason", reason)
            }
        }
        if annotations.count > annotationsMax {
            errors.invalid(
                "auditAnnotations", JSONValue(annotations.value),
                "must not have more than \(annotationsMax) auditAnnotations")
        }
        errors.each("auditAnnotations", of: annotations) { errors, annotation in
            if annotation.valueExpression.utf8.count > annotationBytesMax {
                errors.required("valueExpression", "must not exceed \(annotationBytesMax) bytes in length")
            } else {
                errors.expression("valueExpression", annotation.valueExpression, "valueExpression is not specified") {
                    compiler.compile($0.trimmed, .annotation)
                }
            }
        }
    }

    /// The keys of audit annotations stand behind the name of the policy.
    @Sendable private static func annotationKeys(
        _ policy: AdmissionregistrationV1.ValidatingAdmissionPolicy, _ errors: inout ErrorCollector
    ) {
        var keys: Set<String> = []
        errors.each("spec.auditAnnotations", of: policy.spec.auditAnnotations) { errors, annotation in
            let name = "\(policy.metadata.name)/\(annotation.key)"
            errors.invalid("key", name, Syntax.qualifiedName(name))
            if !keys.insert(annotation.key).inserted { errors.duplicate("key", annotation.key) }
        }
    }

    private static func message(
        _ validation: AdmissionregistrationV1.Validation, _ compiler: PolicyCompiler, _ errors: inout ErrorCollector
    ) {
        let detail = "must be non-empty if specified"
        let (message, expression) = (validation.message, validation.messageExpression)
        if !expression.isEmpty {
            if expression.allSatisfy(\.isWhitespace) {
                errors.invalid("messageExpression", expression, detail)
            } else {
                errors.expression("messageExpression", expression) { compiler.compile($0, .message) }
            }
        }
        if message.isEmpty { return }
        if message.allSatisfy(\.isWhitespace) {
            errors.invalid("message", message, detail)
        } else if message.contains(where: \.isNewline) {
            errors.invalid("message", message, "must not contain line breaks")
        }
    }

    @Sendable private static func actions(
        _ spec: AdmissionregistrationV1.ValidatingAdmissionPolicyBindingSpec,
        _ errors: inout ErrorCollector
    ) {
        let known = ["Audit", "Deny", "Warn"]
        var seen: Set<String> = []
        errors.each("validationActions", of: spec.validationActions) { errors, action in
            if !known.contains(action) { errors.notSupported(nil, action, known) }
            if !seen.insert(action).inserted { errors.duplicate(nil, action) }
        }
        if seen.isSuperset(of: ["Deny", "Warn"]) {
            errors.invalid(
                "validationActions", JSONValue(spec.validationActions.value),
                "must not contain both Deny and Warn (repeating the same validation failure "
                    + "information in the API response and headers serves no purpose)")
        }
        if seen.isEmpty { errors.required("validationActions", "at least one validation action is required") }
    }

    // MARK: Mutations

    @Sendable private static func mutations(
        _ spec: AdmissionregistrationV1.MutatingAdmissionPolicySpec, _ errors: inout ErrorCollector
    ) {
        var compiler = PolicyCompiler(hasVariables: true, parameter: spec.paramKind == nil ? nil : .dyn)
        declare(spec.variables, &compiler, &errors)
        if spec.mutations.isEmpty { errors.required("mutations", "mutations must contain at least one item") }
        errors.each("mutations", of: spec.mutations) { mutation($1, compiler, &$0) }
    }

    private static func mutation(
        _ mutation: AdmissionregistrationV1.Mutation, _ compiler: PolicyCompiler, _ errors: inout ErrorCollector
    ) {
        let fields = ["ApplyConfiguration": "applyConfiguration", "JSONPatch": "jsonPatch"]
        let type = mutation.patchType
        if type.isEmpty { return errors.required("patchType") }
        guard let wanted = fields[type] else {
            return errors.notSupported("patchType", type, fields.keys.sorted())
        }
        for field in fields.values.sorted() {
            switch (field == wanted, mutation.tree[field]) {
            case (true, .some):
                let isPatch = type == "JSONPatch"
                let source = isPatch ? mutation.jsonPatch?.expression : mutation.applyConfiguration?.expression
                errors.at(field) { errors in
                    errors.expression("expression", (source ?? "").trimmed) {
                        compiler.compile($0, isPatch ? .jsonPatch : .applyConfiguration)
                    }
                }
            case (true, _): errors.required(field, "must be specified when patchType is \(type)")
            case (false, .some):
                errors.invalid(field, "{\(field)}", "must not be specified when patchType is \(type)")
            case (false, nil): break
            }
        }
    }

    /// Nothing can be changed in what is deleted.
    private static func operations(
        _ resources: AdmissionregistrationV1.MatchResources?, _ field: String, _ errors: inout ErrorCollector
    ) {
        let known = ["*", "CONNECT", "CREATE", "UPDATE"]
        for rule in resources?.resourceRules ?? [] {
            for operation in rule.ruleWithOperations.operations where !known.contains(operation) {
                errors.notSupported("\(field).resourceRules.operations", operation, known)
            }
        }
    }
}

extension Check {
    /// A policy names the resources that it is about.
    fileprivate static let resourceRules = Check.field("matchConstraints") {
        (resources: AdmissionregistrationV1.MatchResources, errors) in
        if resources.resourceRules.isEmpty { errors.required("matchConstraints.resourceRules") }
    }
}
