import APIErrors
import Kubernetes
import Monitoring
import Wire

/// Refuses requests that violate a ValidatingAdmissionPolicy, or warns about them.
struct ValidatingAdmissionPolicyPlugin: DynamicPlugin {
    func handles(_ type: MessageType) -> Bool { type.isSubjectToPolicies }

    func scopes(in matched: WritePlan.Matched) -> [RequestScope] {
        matched.validatingPolicies.flatMap { $0.policy.scopes(with: $0.bindings) }
    }

    func validate(_ request: AdmissionRequest) async throws(APIError) {
        let (invocations, failures) = try await request.invocations(of: request.plan.matched.validatingPolicies)
        if invocations.isEmpty, failures.isEmpty { return }
        var refusals = failures.map { failure in
            (refusal(failure.policy, failure.binding, failure.message), reason: StatusReason.invalid)
        }
        var evaluator = BindingEvaluator(request)
        var annotations = PolicyAnnotations()
        defer { annotations.write(to: request.operation.audit) }
        for invocation in invocations {
            let (policy, binding) = (invocation.policy, invocation.binding)
            let found = try await evaluator.findings(of: invocation)
            annotations.add(found.annotations, of: policy.name)
            for denial in found.denials {
                for action in binding.actions {
                    request.record(denial, action.lowercased(), invocation)
                    switch action {
                    case "Deny":
                        let field = refusals.count < InputLimits.issuesMax ? policy.expressions.field(of: denial) : ""
                        refusals.append(
                            (refusal(policy.name, binding.name, denial.message, field: field), denial.reason))
                    case "Audit":
                        request.operation.audit?.annotate(
                            "validation.policy.admission.k8s.io/validation_failure",
                            denial.auditText(policy: policy.name, binding: binding.name, binding.actions))
                    default:
                        let text =
                            "Validation failed for ValidatingAdmissionPolicy '\(policy.name)' with binding "
                            + "'\(binding.name)': \(denial.message)"
                        request.operation.warnings.add(
                            text,
                            for: [
                                Diagnostic(
                                    .policy(name: policy.name), field: policy.expressions.field(of: denial), text: text)
                            ])
                    }
                }
            }
            for failure in found.ignored { request.record(failure, "allow", invocation) }
            for failure in found.refusals {
                request.record(failure, "deny", invocation)
                refusals.append((refusal(policy.name, binding.name, failure.message), failure.reason))
            }
        }
        guard let (first, reason) = refusals.first else { return }
        var error = request.refusal(first.text)
        (error.code, error.reason) = (Self.codes[reason] ?? 422, reason)
        error.details?.causes = [APIError.Cause(reason: "", message: first.text)]
        error.diagnostics = refusals.map(\.0)
        throw error
    }

    private static let codes: [StatusReason: Int] = [
        .forbidden: 403, .unauthorized: 401, .requestEntityTooLarge: 413, .invalid: 422,
    ]

    private func refusal(_ policy: String, _ binding: String?, _ message: String, field: String = "") -> Diagnostic {
        let binding = binding.map { " with binding '\($0)'" } ?? ""
        return Diagnostic(
            .policy(name: policy), field: field,
            text: "ValidatingAdmissionPolicy '\(policy)'\(binding) denied request: \(message)")
    }
}

extension AdmissionRequest {
    fileprivate func record(
        _ denial: ValidatingPolicy.Denial, _ action: String, _ invocation: PolicyInvocation<ValidatingPolicy>
    ) {
        registry.admission.metrics.validatingPolicies.observe(
            denial.duration,
            .init(
                policy: invocation.policy.name, binding: invocation.binding.name, problem: denial.problem,
                action: action))
    }
}

extension MessageType {
    /// Policies do not apply to themselves, so that a wrong one can be removed, nor to reviews of access.
    var isSubjectToPolicies: Bool {
        if group == "admissionregistration.k8s.io" { return !kind.contains("AdmissionPolicy") }
        return !isReview
    }

    /// Whether the kind asks about users and their rights. Such objects are answered and not stored.
    var isReview: Bool { group == "authorization.k8s.io" || kind == "TokenReview" || kind == "SelfSubjectReview" }
}
