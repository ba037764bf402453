internal import Synchronization
internal import Wire

/// The values of the variables in admission expressions, for one request.
public struct ExpressionInput: Sendable {
    let values: [String: CELValue]
    let variables: PolicyVariables?

    /// - Parameter variables: The variables that a policy declares.
    public init(_ values: [String: CELValue], variables: [String: AdmissionExpression] = [:]) {
        guard !variables.isEmpty else {
            self.values = values
            self.variables = nil
            return
        }
        let fields = PolicyVariables(variables, values)
        self.values = fields.visible
        self.variables = fields
    }
}

/// The variables that a policy declares. Each is evaluated at most once, when an expression first reads it.
final class PolicyVariables: LazyFields {
    private struct State {
        var known: [String: Result<CELValue, EvaluationError>] = [:]
        var cost = 0
        /// The total depth of the expressions that are being evaluated.
        var depth: Int = 0
    }

    private let expressions: [String: AdmissionExpression]
    private let others: [String: CELValue]
    private let state = Mutex(State())

    init(_ expressions: [String: AdmissionExpression], _ others: [String: CELValue]) {
        self.expressions = expressions
        self.others = others
    }

    /// The values for expressions, with these variables.
    var visible: [String: CELValue] { others.merging(["variables": .map(CELMap(self))]) { $1 } }

    var names: [String] { expressions.keys.sorted() }

    func value(_ name: String) throws(EvaluationError) -> CELValue? {
        if let known = state.withLock({ $0.known[name] }) { return try known.get() }
        guard let expression = expressions[name] else { return nil }
        // A variable can refer to a long chain of others or, through `dyn`, to itself.
        let depth = state.withLock { state in
            state.depth += expression.depth
            return state.depth
        }
        defer { state.withLock { $0.depth -= expression.depth } }
        if depth > 8 * InputLimits.depthMax { Budget.exceed(.depth) }
        try EvaluationError.charge(steps: 10)
        let result: Result<CELValue, EvaluationError>
        var cost = 0
        do throws(EvaluationError) { result = .success(try expression.value(visible, cost: &cost)) } catch {
            let why = expression.compilationError == nil ? "fails to evaluate" : "fails to compile"
            result = .failure(EvaluationError("composited variable \(name.quotedForCEL) \(why): \(error)"))
        }
        state.withLock { state in
            state.known[name] = result
            state.cost += cost
        }
        return try result.get()
    }

    /// Returns the cost of the evaluations since the last call.
    func takeCost() -> Int {
        state.withLock { state in
            defer { state.cost = 0 }
            return state.cost
        }
    }
}
