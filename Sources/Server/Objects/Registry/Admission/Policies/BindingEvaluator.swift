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

    /// For a binding that never rejects, every failure is one of the denials.
    mutating func findings(of invocation: PolicyInvocation<ValidatingPolicy>) async throws(APIError)
        -> ValidatingPolicy.Findings
    {
        func failure(_ message: String, _ cause: AdmissionExpression.Failure.Cause) -> ValidatingPolicy.Findings {
            let denial = ValidatingPolicy.Denial(failure: AdmissionExpression.Failure(message: message, cause: cause))
            return ValidatingPolicy.Findings(denial, isIgnored: invocation.policy.ignoresFailures)
        }
        if let problem = invocation.problem { return failure(problem, .evaluation) }
        let neverRejects: Bool = invocation.binding.neverRejects
        let input: PolicyValues
        do throws(APIError) { input = try await values.values(for: invocation) } catch {
            guard neverRejects else { throw error }
            return failure(error.message, .evaluation)
        }
        let budget: Budget = budget(of: invocation.binding)
        var found: ValidatingPolicy.Findings = budget.run {
            invocation.policy.expressions.findings(
                input, ignoresFailures: invocation.policy.ignoresFailures, isAudited: request.operation.audit != nil)
        }
        if let exceeded = budget.exceeded {
            guard neverRejects, exceeded != .cancelled else { throw APIError(exceeded) }
            // What has been converted so far may be incomplete.
            values = PolicyValues.Source(request)
            return failure("the policy \(exceeded)", .budget)
        }
        if neverRejects {
            found.denials += found.refusals
            found.refusals = []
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
