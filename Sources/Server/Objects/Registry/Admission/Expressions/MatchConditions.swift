import CEL
import Kubernetes

/// The matchConditions of a policy or webhook.
struct MatchConditions: Sendable {
    enum Verdict: Equatable {
        case matches, doesNotMatch
        /// At least one condition failed to evaluate, and none is false.
        case failed(AdmissionExpression.Failure)
    }

    private let expressions: [AdmissionExpression]

    init(_ conditions: [AdmissionregistrationV1.MatchCondition], _ compiler: PolicyCompiler = PolicyCompiler()) {
        expressions = conditions.map { compiler.compile($0.expression, .condition) }
    }

    var isEmpty: Bool { expressions.isEmpty }

    func verdict(_ makeInput: @autoclosure () -> ExpressionInput) -> Verdict {
        if isEmpty { return .matches }
        let input: ExpressionInput = makeInput()
        var budget = AdmissionExpression.conditionsBudget
        var failures: [AdmissionExpression.Failure] = []
        for expression in expressions {
            do throws(AdmissionExpression.Failure) {
                if case .bool(false) = try expression.value(input, budget: &budget) { return .doesNotMatch }
            } catch {
                if error.isOverBudget { return .failed(error) }
                if !failures.contains(error) { failures.append(error) }
            }
        }
        if failures.isEmpty { return .matches }
        if failures.count == 1 { return .failed(failures[0]) }
        return .failed(.init(message: "[\(failures.map(\.message).joined(separator: ", "))]", cause: .evaluation))
    }
}
