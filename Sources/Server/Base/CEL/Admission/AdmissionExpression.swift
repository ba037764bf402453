/// An expression of an admission policy or webhook, compiled once.
public struct AdmissionExpression: Sendable {
    /// The use of the value, which determines its required type and what the expression can refer to.
    public enum Purpose: Sendable {
        case condition, message, annotation, variable, applyConfiguration, jsonPatch

        fileprivate var types: [CELType] {
            switch self {
            case .condition: [.bool]
            case .message: [.string]
            case .annotation: [.string, .null]
            case .variable: []
            case .applyConfiguration: ObjectType(ofPatch: "Object").map { [.object($0)] } ?? []
            case .jsonPatch: ObjectType(ofPatch: "JSONPatch").map { [.list(.object($0))] } ?? []
            }
        }

        var createsPatches: Bool { self == .applyConfiguration || self == .jsonPatch }
    }

    /// Why an expression has no value, with Kubernetes' message.
    public struct Failure: Error, Equatable {
        public enum Cause: Sendable { case compilation, budget, evaluation }

        public let message: String
        public let cause: Cause
        /// Whether the budget is exhausted, so that further expressions are not evaluated.
        public var isOverBudget: Bool { cause == .budget }

        public init(message: String, cause: Cause) {
            self.message = message
            self.cause = cause
        }

        static let overBudget = Failure(
            message: "validation failed due to running out of cost budget, no further validation rules will be run",
            cause: .budget)
    }

    /// Maximum cost units of all validations of a policy for one request.
    public static let budget = 10_000_000
    /// Maximum cost units of all conditions of a policy or webhook for one request.
    public static let conditionsBudget = budget / 4

    public let source: String
    /// Why the expression is invalid, with Kubernetes' message; nil if it is valid.
    public let compilationError: String?
    private let program: Program?

    init(_ source: String, _ purpose: Purpose, in environment: Environment) {
        self.source = source
        do throws(CompilationError) {
            let program = try Program(source, in: environment)
            compilationError = Self.mismatch(program.type, purpose.types)
            self.program = compilationError == nil ? program : nil
        } catch {
            compilationError = error.message
            program = nil
        }
    }

    private static func mismatch(_ type: CELType, _ wanted: [CELType]) -> String? {
        if wanted.isEmpty || wanted.contains(type) { return nil }
        let names = wanted.map(\.declaredName)
        let expected = names.count == 1 ? names[0] : "one of [\(names.joined(separator: " "))]"
        return "must evaluate to \(expected) but got \(type.declaredName)"
    }

    /// Why a new policy or webhook cannot have the expression; nil if it can.
    public var errorInNewRule: String? { compilationError ?? program?.errorInNewRule?.message }

    /// The type of the value in other expressions, if this is a variable.
    var typeAsVariable: CELType { program?.type.withoutObjects ?? .dyn }

    var depth: Int { program?.depth ?? 1 }

    /// Returns the longest chain of fields that the expression selects from a variable; empty if there is none.
    public func longestSelection(from variable: String) -> [String] { program?.longestSelection(from: variable) ?? [] }

    /// - Parameter budget: The cost is subtracted from it.
    public func value(_ input: ExpressionInput, budget: inout Int) throws(Failure) -> CELValue {
        guard let program else {
            throw Failure(message: "compilation error: \(compilationError ?? "")", cause: .compilation)
        }
        var cost = 0
        let result: Result<CELValue, EvaluationError>
        do throws(EvaluationError) { result = .success(try program.run(input.values, cost: &cost)) } catch {
            result = .failure(error)
        }
        cost += input.variables?.takeCost() ?? 0
        guard cost <= budget else { throw .overBudget }
        budget -= cost
        do throws(EvaluationError) { return try result.get() } catch {
            throw Failure(message: "expression '\(source)' resulted in error: \(error)", cause: .evaluation)
        }
    }

    /// Evaluates the expression as a variable of others.
    func value(_ values: [String: CELValue], cost: inout Int) throws(EvaluationError) -> CELValue {
        guard let program else { throw EvaluationError(compilationError ?? "") }
        return try program.run(values, cost: &cost)
    }
}

extension CELType {
    /// The type with its objects as dynamic values, whose fields are looked up when they are read.
    fileprivate var withoutObjects: CELType {
        switch self {
        case .list(let item): .list(item.withoutObjects)
        case .map(let key, let value): .map(key.withoutObjects, value.withoutObjects)
        case .bool, .bytes, .double, .duration, .int, .null, .string, .timestamp, .uint: self
        default: .dyn
        }
    }
}
