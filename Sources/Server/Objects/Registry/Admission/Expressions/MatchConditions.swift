import CEL
import Kubernetes

/// The matchConditions of a policy or webhook.
struct MatchConditions: Sendable {
    enum Verdict: Equatable {
        case matches, doesNotMatch
        /// At least one condition failed to evaluate, and none is false.
        case failed(String)
    }

    private let expressions: [AdmissionExpression]

    init(_ conditions: [AdmissionregistrationV1.MatchCondition], _ compiler: PolicyCompiler = PolicyCompiler()) {
        expressions = conditions.map { compiler.compile($0.expression, .condition) }
    }

    var isEmpty: Bool { expressions.isEmpty }

    func verdict(_ input: ExpressionInput) -> Verdict {
        var budget = AdmissionExpression.conditionsBudget
        var failures: [String] = []
        for expression in expressions {
            do throws(AdmissionExpression.Failure) {
                if case .bool(false) = try expression.value(input, budget: &budget) { return .doesNotMatch }
            } catch {
                if error.isOverBudget { return .failed(error.message) }
                if !failures.contains(error.message) { failures.append(error.message) }
            }
        }
        if failures.isEmpty { return .matches }
        return .failed(failures.count == 1 ? failures[0] : "[\(failures.joined(separator: ", "))]")
    }
}
