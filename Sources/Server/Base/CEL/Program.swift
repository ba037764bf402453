internal import Wire

/// The variables that an expression can use.
public struct Environment: Sendable {
    /// The variables and their types.
    public var variables: [String: CELType]
    /// The maximum sizes of the value that the variables describe, now and before an update; nil if they are unknown.
    public var shape: Shape?
    /// Whether an expression can create an `Object` or a `JSONPatch`.
    public var allowsPatches = false
    /// Whether an expression can name a value with `cel.bind`.
    var allowsBindings = false

    public init(variables: [String: CELType] = [:], shape: Shape? = nil) {
        self.variables = variables
        self.shape = shape
    }
}

/// A compiled expression of CEL, the Common Expression Language.
///
/// Supports the standard library, optional values and Kubernetes' libraries.
public struct Program: Sendable {
    public let source: String
    private let expression: Expression
    /// Variables that the expression reads.
    public let usedVariables: Set<String>
    /// Estimated cost of a run; see ``run(_:costMax:)``.
    public let estimatedCost: CostRange

    /// - Throws: All errors in the expression, with the messages of cel-go.
    public init(_ source: String, in environment: Environment) throws(CompilationError) {
        self.source = source
        _ = Budget.spend(steps: 2 * source.utf8.count)
        do { expression = try Parser.parse(source) } catch { throw CompilationError([error.issue], in: source) }
        estimatedCost = try Self.check(expression, environment, source: source)
        var used: Set<String> = []
        Self.collect(expression, &used)
        usedVariables = used.intersection(environment.variables.keys)
    }

    /// Returns the estimated cost. Programs are cached, so checking has its own budget.
    private static func check(_ expression: Expression, _ environment: Environment, source: String)
        throws(CompilationError)
        -> CostRange
    {
        let result: Result<CostRange, CompilationError>
        do {
            result = try Budget.nested {
                Result { () throws(CompilationError) in
                    try Checker.check(expression, environment, source: source)
                    guard Budget.spend() else { return CostRange.zero }
                    var estimator = CostEstimator(environment.shape)
                    return estimator.estimate(expression).cost
                }
            }
        } catch { throw CompilationError(instantiation: "type checking \(error)") }
        return try result.get()
    }

    private static func collect(_ expression: Expression, _ names: inout Set<String>) {
        if case .identifier(let name) = expression.kind { names.insert(name) }
        for child in expression.children { collect(child, &names) }
    }

    /// Why the expression is rejected in a new rule, although it runs in one that an earlier version has stored.
    public var errorInNewRule: CompilationError? { NewRuleCheck.error(in: expression, source: source) }

    /// The type of the expression's value.
    public var type: CELType { expression.type }

    /// The levels of recursion of its evaluation.
    var depth: Int { expression.depth }

    func longestSelection(from variable: String) -> [String] { Self.longestSelection(expression, from: variable) }

    private static func longestSelection(_ expression: Expression, from variable: String) -> [String] {
        var root = expression
        var fields: [String] = []
        while case .select(let operand, let field, _, _) = root.kind {
            fields.append(field)
            root = operand
        }
        if case .identifier(variable) = root.kind { return fields.reversed() }
        return root.children.map { longestSelection($0, from: variable) }.max { $0.count < $1.count } ?? []
    }

    /// Whether the expression has `variable.field`.
    func selects(_ field: String, of variable: String) -> Bool { Self.selects(expression, field, of: variable) }

    private static func selects(_ expression: Expression, _ field: String, of variable: String) -> Bool {
        if case .select(let operand, field, _, _) = expression.kind, case .identifier(variable) = operand.kind {
            return true
        }
        return expression.children.contains { selects($0, field, of: variable) }
    }

    /// Kubernetes' limit on the cost units of one run: about a tenth of a second.
    public static let costMax = 1_000_000

    /// Runs the expression.
    ///
    /// - Parameter variables: The values of the environment's variables. A missing one is an error only when it is
    ///   read.
    /// - Parameter cost: The cost of the run is added to it, also after an error.
    public func run(_ variables: [String: CELValue], costMax: Int = Self.costMax, cost: inout Int)
        throws(EvaluationError) -> CELValue
    {
        try run(variables, costMax: costMax, stepsMax: Budget.stepsMax, cost: &cost)
    }

    func run(_ variables: [String: CELValue], costMax: Int = Self.costMax, stepsMax: Int, cost: inout Int)
        throws(EvaluationError) -> CELValue
    {
        var evaluator = Evaluator(variables, costMax: costMax)
        defer { cost += evaluator.cost.value }
        try EvaluationError.charge(steps: 10)
        // Not every caller has a budget.
        let result: Result<CELValue, EvaluationError>
        do {
            result = try Budget.nested(steps: stepsMax) {
                Result { () throws(EvaluationError) in try evaluator.run(expression) }
            }
        } catch {
            guard error == .steps else { throw EvaluationError(error) }
            throw EvaluationError(
                "operation cancelled: the evaluation exceeds the limit of \(stepsMax) steps of work", isOverBudget: true
            )
        }
        return try result.get()
    }
}
