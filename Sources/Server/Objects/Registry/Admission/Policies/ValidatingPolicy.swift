import APIErrors
import CEL
import Kubernetes
import Wire

/// The expressions of a ValidatingAdmissionPolicy.
struct ValidatingPolicy: PolicyExpressions {
    typealias Binding = AdmissionregistrationV1.ValidatingAdmissionPolicyBinding

    fileprivate struct Validation: Sendable {
        let expression: AdmissionExpression
        let message: String
        let messageExpression: AdmissionExpression?
        let reason: StatusReason
    }

    /// Why a request violates the policy.
    struct Denial {
        let message: String
        var reason = StatusReason.invalid
        /// The position of the validation.
        var index = 0
        /// False for a failure of a match condition or an audit annotation.
        var isOfValidation = true
        /// Why an expression has no result.
        var problem = AdmissionMetrics.PolicyCheck.Problem.none
        var duration = Duration.zero

        init(_ message: String, reason: StatusReason = .invalid, index: Int, _ duration: Duration) {
            (self.message, self.reason, self.index, self.duration) = (message, reason, index, duration)
        }

        /// The denial for an expression that fails.
        init(failure: AdmissionExpression.Failure, index: Int? = nil, _ duration: Duration = .zero) {
            self.init(failure.message, index: index ?? 0, duration)
            problem = AdmissionMetrics.PolicyCheck.Problem(failure.cause)
            isOfValidation = index != nil
        }
    }

    /// What a policy finds in a request.
    struct Findings {
        /// The binding's actions apply to them.
        var denials: [Denial] = []
        /// Failures that the failurePolicy ignores.
        var ignored: [Denial] = []
        /// Failures of audit annotations, which refuse the request without an audit annotation or a warning.
        var refusals: [Denial] = []
        /// For the audit log.
        var annotations: [(key: String, value: String)] = []

        fileprivate init() {}

        init(_ failure: Denial, isIgnored: Bool) { add(failure, isIgnored: isIgnored) }

        fileprivate mutating func add(_ failure: Denial, isIgnored: Bool) {
            if isIgnored { ignored.append(failure) } else { denials.append(failure) }
        }
    }

    /// - Source: MaxEvaluatedMessageExpressionSizeBytes in apiserver/pkg/apis/cel/config.go.
    fileprivate static let messageBytesMax = 5 * 1024

    private let conditions: MatchConditions
    private let variables: [String: AdmissionExpression]
    private let validations: [Validation]
    private let annotations: [(key: String, value: AdmissionExpression)]

    init(_ policy: AdmissionregistrationV1.ValidatingAdmissionPolicy) {
        let spec = policy.spec
        let compiler = PolicyCompiler(spec)
        variables = compiler.variables
        conditions = MatchConditions(spec.matchConditions, compiler)
        validations = spec.validations.map { validation in
            Validation(
                expression: compiler.compile(validation.expression, .condition), message: validation.message,
                messageExpression: validation.messageExpression.isEmpty
                    ? nil : compiler.compile(validation.messageExpression, .message),
                reason: validation.reason.flatMap(StatusReason.init) ?? .invalid)
        }
        annotations = spec.auditAnnotations.map { ($0.key, compiler.compile($0.valueExpression, .annotation)) }
    }

    /// Returns the deepest field of the object that the expression behind a denial reads; empty if it reads none.
    func field(of denial: Denial) -> String {
        guard denial.isOfValidation else { return "" }
        let expression = validations[denial.index].expression
        let variable = expression.longestSelection(from: "variables").first.flatMap { variables[$0] }
        let own = expression.longestSelection(from: "object")
        return (own.isEmpty ? variable?.longestSelection(from: "object") ?? [] : own).joined(separator: ".")
    }

    /// Evaluates the validations of one request.
    ///
    /// - Parameters:
    ///   - ignoresFailures: Whether expressions that fail are no violations.
    ///   - isAudited: Whether the request is logged. If not, audit annotations are evaluated for their errors only.
    func findings(_ values: PolicyValues, ignoresFailures: Bool, isAudited: Bool) -> Findings {
        switch conditions.verdict(ExpressionInput(values.ofConditions, variables: variables)) {
        case .doesNotMatch: return Findings()
        case .failed(let why): return Findings(Denial(failure: why), isIgnored: ignoresFailures)
        case .matches: break
        }
        let input = ExpressionInput(values.all, variables: variables)
        var (found, violated) = (Findings(), [(index: Int, duration: Duration)]())
        var budget = AdmissionExpression.budget
        for (index, validation) in validations.enumerated() {
            let start = ContinuousClock.now
            do throws(AdmissionExpression.Failure) {
                if case .bool(true) = try validation.expression.value(input, budget: &budget) { continue }
                violated.append((index, start.duration(to: .now)))
            } catch {
                let failure = Denial(failure: error, index: index, start.duration(to: .now))
                if error.isOverBudget { return Findings(failure, isIgnored: ignoresFailures) }
                found.add(failure, isIgnored: ignoresFailures)
            }
        }
        for (index, duration) in violated {
            let validation = validations[index]
            found.denials.append(
                Denial(validation.text(input, &budget), reason: validation.reason, index: index, duration))
        }
        if ignoresFailures, !isAudited { return found }
        budget = AdmissionExpression.budget
        for (key, expression) in annotations {
            do throws(AdmissionExpression.Failure) {
                guard case .string(let text) = try expression.value(input, budget: &budget) else { continue }
                if !text.trimmed.isEmpty { found.annotations.append((key, text.trimmed)) }
            } catch {
                if ignoresFailures { continue }
                let failure = Denial(failure: error)
                if error.isOverBudget { return Findings(failure, isIgnored: false) }
                found.refusals.append(failure)
            }
        }
        return found
    }
}

extension ValidatingPolicy.Validation {
    /// The text of a violation: the computed message if it is usable, else the fixed one, else the expression.
    fileprivate func text(_ input: ExpressionInput, _ budget: inout Int) -> String {
        if let messageExpression {
            do throws(AdmissionExpression.Failure) {
                if case .string(let text) = try messageExpression.value(input, budget: &budget) {
                    let text = text.trimmed
                    if !text.isEmpty, text.utf8.count <= ValidatingPolicy.messageBytesMax, !text.utf8.contains(10) {
                        return text
                    }
                }
            } catch {
                if error.isOverBudget { return "failed messageExpression: \(error.message)" }
            }
        }
        return message.trimmed.isEmpty ? "failed expression: \(expression.source.trimmed)" : message.trimmed
    }
}

extension PolicyCompiler {
    /// A compiler that knows the variables of a policy.
    init(_ spec: some PolicySpec) {
        self.init(hasVariables: true, parameter: spec.paramKind == nil ? nil : .dyn)
        for variable in spec.variables { _ = declare(variable.name, variable.expression) }
    }
}
