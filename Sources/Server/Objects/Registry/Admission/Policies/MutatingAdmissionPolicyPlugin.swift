import APIErrors
import CEL
import Kubernetes
import Monitoring
import Wire

/// Changes objects as each MutatingAdmissionPolicy demands, in the order of their names.
struct MutatingAdmissionPolicyPlugin: MutatingPlugin, DynamicPlugin {
    private typealias Problem = AdmissionMetrics.PolicyCheck.Problem

    func handles(_ type: MessageType) -> Bool { type.isSubjectToPolicies }

    func scopes(in matched: WritePlan.Matched) -> [RequestScope] {
        matched.mutatingPolicies.flatMap { $0.policy.scopes(with: $0.bindings) }
    }

    func validates(_ write: WriteClass) -> Bool { false }

    func mutate(_ request: inout AdmissionRequest) async throws(APIError) {
        var (invocations, failures) = try await request.invocations(of: request.plan.matched.mutatingPolicies)
        if invocations.isEmpty, failures.isEmpty { return }
        request.policyReinvocation.begin(request.object)
        for invocation in invocations {
            guard let problem = try await apply(invocation, to: &request), !invocation.policy.ignoresFailures else {
                continue
            }
            failures.append(
                PolicyFailure(
                    policy: invocation.policy.name, binding: invocation.binding.name, message: problem.message,
                    reason: .invalid))
        }
        request.policyReinvocation.end(request.object)
        guard let first = failures.first else { return }
        var error = request.refusal("")
        (error.message, error.reason) = (first.text, first.reason)
        error.details?.causes = failures.map { APIError.Cause(reason: "", message: $0.text) }
        error.diagnostics = failures.map { Diagnostic(.policy(name: $0.policy), field: "", text: $0.text) }
        throw error
    }

    /// - Returns: The problem of a policy that fails. Its earlier mutations stay.
    private func apply(
        _ invocation: PolicyInvocation<MutatingPolicy>, to request: inout AdmissionRequest
    ) async throws(APIError) -> PolicyProblem? {
        let expressions = invocation.policy.expressions
        var source = PolicyValues.Source(request)
        let values = try await source.values(for: invocation)
        switch expressions.conditions.verdict(
            ExpressionInput(values.ofConditions, variables: expressions.variables))
        {
        case .doesNotMatch: return nil
        case .failed(let why): return PolicyProblem(why.message, cause: why.cause)
        case .matches: break
        }
        guard request.policyReinvocation.isDue(invocation.id) else { return nil }
        let before = request.object
        var problem: PolicyProblem?
        for mutation in expressions.mutations {
            let start = ContinuousClock.now
            var failure: PolicyProblem?
            var source = PolicyValues.Source(request)
            let input = ExpressionInput(try await source.values(for: invocation).all, variables: expressions.variables)
            request.object = try await request.changed(as: invocation.type) { object in
                do throws(PolicyProblem) { return try mutation.applied(to: object, input) } catch {
                    failure = error
                    return object
                }
            }
            problem = problem ?? failure
            request.registry.admission.metrics.mutatingPolicies.observe(
                start.duration(to: .now),
                .init(
                    policy: invocation.policy.name, binding: invocation.binding.name,
                    problem: failure.map { Problem($0.cause) } ?? Problem.none))
        }
        request.policyReinvocation.record(
            invocation.id, isReinvoked: expressions.isReinvoked, hasChangedObject: request.object != before)
        return problem
    }
}

extension PolicyFailure {
    fileprivate var text: String {
        guard let binding else { return "policy \(policy.quoted) denied request: \(message)" }
        return "policy '\(policy)' with binding '\(binding)' denied request: \(message)"
    }
}
