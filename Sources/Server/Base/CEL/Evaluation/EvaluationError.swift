internal import Wire

/// Why an expression has no value.
public struct EvaluationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The message of cel-go, such as `no such key: x`.
    public let description: String
    /// Whether the expression exceeded its cost limit. `&&` and `||` do not absorb this error.
    public let isOverBudget: Bool

    init(_ description: String, isOverBudget: Bool = false) {
        self.description = description
        self.isOverBudget = isOverBudget
    }

    static let noSuchOverload = EvaluationError("no such overload")
    static let overBudget = EvaluationError("operation cancelled: actual cost limit exceeded", isOverBudget: true)
}

extension EvaluationError {
    init(_ exceeded: Budget.Exceeded) {
        self.init("operation cancelled: the evaluation \(exceeded)", isOverBudget: true)
    }

    /// Spends from the current ``Budget``. Kubernetes' cost model leaves out some work, such as comparing nested lists.
    static func charge(steps: Int, bytes: Int = 0) throws(EvaluationError) {
        do { try Budget.charge(steps: steps, bytes: bytes) } catch { throw EvaluationError(error) }
    }
}
