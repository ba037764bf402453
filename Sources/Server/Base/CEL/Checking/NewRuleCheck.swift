internal import Wire

/// Finds what Kubernetes rejects in an expression whose types are right. A stored rule with such an error still runs.
///
/// - Source: cel-go's ext/formatting.go, cel/validator.go and interpreter/decorators.go.
struct NewRuleCheck {
    private static let issuesMax = 100
    /// cel-go evaluates these when it compiles, if their argument is a constant.
    private static let conversions: Set<String> = [
        "bool", "bytes", "double", "duration", "dyn", "int", "string", "timestamp", "type", "uint",
    ]

    private var issues: [CompilationError.Issue] = []
    /// The error of the first constant that cannot be converted.
    private var failure: EvaluationError?

    /// - Parameter expression: The checker has accepted it.
    static func error(in expression: Expression, source: String) -> CompilationError? {
        var check = NewRuleCheck()
        _ = check.visit(expression)
        guard check.issues.isEmpty else { return CompilationError(check.issues, in: source) }
        return check.failure.map { CompilationError(instantiation: $0.description) }
    }

    private mutating func report(_ message: String, at expression: Expression) {
        guard issues.count < Self.issuesMax else { return }
        issues.append(CompilationError.Issue(message: message, offset: expression.offset))
    }

    /// Returns whether the expression is a constant.
    private mutating func visit(_ expression: Expression) -> Bool {
        var areConstant: Bool = true
        for child in expression.children where !visit(child) { areConstant = false }
        switch expression.kind {
        case .literal, .list, .map: return areConstant
        case .call("sign", target: .some, _):
            report(
                "found no matching overload for 'sign' applied to 'kubernetes.Quantity.()': use sign(quantity)",
                at: expression)
        case .call("format", let target?, let arguments):
            guard case .literal(.string(let text)) = target.kind, case .list(let values, _) = arguments[0].kind
            else { break }
            check(format: text, values, of: expression)
        case .call(let name, nil, let arguments) where areConstant && Self.conversions.contains(name):
            var evaluator = Evaluator([:], costMax: .max)
            do throws(EvaluationError) { _ = try evaluator.run(expression) } catch {
                if name == "duration", case .literal = arguments[0].kind {
                    report("invalid duration argument", at: arguments[0])
                }
                failure = failure ?? error
                return false
            }
            return true
        default: break
        }
        return false
    }

    private mutating func check(format text: String, _ values: [Expression], of call: Expression) {
        var format = FormatString(text, argumentCount: values.count)
        var plain: String = ""
        do throws(EvaluationError) {
            while let (clause, index) = try format.next(appendingTo: &plain) {
                guard let wrong = Self.mismatch(of: clause, in: values[index]) else { continue }
                return report(clause.mismatch(wrong.type).description, at: wrong)
            }
        } catch { return report(error.description, at: call) }
        guard format.clauseCount < values.count else { return }
        report(
            "too many arguments supplied to string.format (expected \(format.clauseCount), got \(values.count))",
            at: call)
    }

    /// Returns the value, or the element of a list or map in it, that a clause cannot format.
    private static func mismatch(of clause: FormatString.Clause, in value: Expression) -> Expression? {
        guard clause.accepts(value.type) else { return value }
        switch value.kind {
        case .list, .map:
            for child in value.children { if let wrong = mismatch(of: clause, in: child) { return wrong } }
            return nil
        default: return nil
        }
    }
}
