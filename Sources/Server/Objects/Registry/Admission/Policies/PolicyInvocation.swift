import APIErrors
import Kubernetes
import Wire

/// A policy that applies to a request, with one of its bindings and one parameter.
struct PolicyInvocation<Expressions: PolicyExpressions>: Sendable {
    let policy: ActivePolicy<Expressions>
    let binding: PolicyBinding
    /// The resource's kind in the version that the policy expects.
    let type: MessageType
    let parameter: Message?

    /// Distinguishes the invocations for one request.
    var id: String {
        let metadata = parameter?.metadata
        return [policy.name, binding.name, metadata?.namespace ?? "", metadata?.name ?? ""].joined(separator: "/")
    }
}

/// A policy that cannot be applied, and whose failurePolicy is Fail.
struct PolicyFailure: Sendable {
    let policy: String
    /// Nil if the policy fails for all its bindings.
    let binding: String?
    let message: String
    var reason = StatusReason.forbidden
}

extension AdmissionRequest {
    /// Returns what applies to this request.
    func invocations<Expressions: PolicyExpressions>(
        of active: [(policy: ActivePolicy<Expressions>, bindings: [PolicyBinding])]
    ) async throws(APIError) -> (all: [PolicyInvocation<Expressions>], failures: [PolicyFailure]) {
        if isExempt { return ([], []) }
        let equivalents = plan.equivalents
        var (all, failures) = ([PolicyInvocation<Expressions>](), [PolicyFailure]())
        for (policy, bindings) in active {
            guard let type = try policy.resources?.kind(of: self, equivalents) else { continue }
            func fail(_ problem: PolicyProblem, _ binding: PolicyBinding?) {
                if policy.ignoresFailures { return }
                let message: String = "failed to configure \(binding == nil ? "policy" : "binding"): \(problem.message)"
                failures.append(PolicyFailure(policy: policy.name, binding: binding?.name, message: message))
            }
            var definition: ResourceDefinition?
            do throws(PolicyProblem) {
                definition = try policy.parameterKind?.definition(in: registry.resources.current)
            } catch {
                fail(error, nil)
                continue
            }
            for binding in bindings {
                if let resources = binding.resources, try resources.kind(of: self, equivalents) == nil { continue }
                do throws(PolicyProblem) {
                    var parameters: [Message?] = [nil]
                    if let definition, let reference = binding.parameters {
                        parameters = try await reference.parameters(definition, for: self)
                    }
                    all += parameters.map {
                        PolicyInvocation(policy: policy, binding: binding, type: type, parameter: $0)
                    }
                } catch { fail(error, binding) }
            }
        }
        return (all, failures)
    }
}
