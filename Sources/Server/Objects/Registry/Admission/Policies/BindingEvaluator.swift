import APIErrors
import CEL
import Wire

/// Evaluates the validating policies of one request. Each binding has a ``Budget`` of its own, for all its parameters.
struct BindingEvaluator {
    private let request: AdmissionRequest
    private var values: PolicyValues.Source
    private var current: (binding: String, budget: Budget)?

    init(_ request: AdmissionRequest) {
        self.request = request
        values = PolicyValues.Source(request)
    }

    /// A binding that only reports does not reject a request for exceeding its budget, which Kubernetes does not have.
    mutating func findings(of invocation: PolicyInvocation<ValidatingPolicy>) async throws(APIError)
        -> ValidatingPolicy.Findings
    {
        func failure(_ message: String, _ cause: AdmissionExpression.Failure.Cause) -> ValidatingPolicy.Findings {
            let denial = ValidatingPolicy.Denial(failure: AdmissionExpression.Failure(message: message, cause: cause))
            return ValidatingPolicy.Findings(denial, isIgnored: invocation.policy.ignoresFailures)
        }
        let onlyReports: Bool = invocation.binding.onlyReports
        let input: PolicyValues
        do throws(APIError) { input = try await values.values(for: invocation) } catch {
            guard onlyReports, invocation.policy.ignoresFailures else { throw error }
            return failure(error.message, .evaluation)
        }
        let budget: Budget = budget(of: invocation.binding)
        let found: ValidatingPolicy.Findings = budget.run {
            invocation.policy.expressions.findings(
                input, ignoresFailures: invocation.policy.ignoresFailures, isAudited: request.operation.audit != nil)
        }
        if let exceeded = budget.exceeded {
            guard onlyReports, exceeded != .cancelled else { throw APIError(exceeded) }
            // What has been converted so far may be incomplete.
            values = PolicyValues.Source(request)
            return failure("the policy \(exceeded)", .budget)
        }
        return found
    }

    private mutating func budget(of binding: PolicyBinding) -> Budget {
        if let current, current.binding == binding.name { return current.budget }
        // Every stored object must stay deletable.
        let budget: Budget = request.verb == .delete ? Budget(steps: .max, bytes: .max) : Budget()
        current = (binding.name, budget)
        return budget
    }
}
