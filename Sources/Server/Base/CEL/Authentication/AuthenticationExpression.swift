internal import Wire

/// An expression of an AuthenticationConfiguration, compiled once.
public struct AuthenticationExpression: Sendable {
    /// The only variable of an expression.
    public enum Variable: String, Sendable {
        /// The claims of a token.
        case claims
        /// The user whom a token names.
        case user

        fileprivate var type: CELType {
            switch self {
            case .claims: .map(.string, .dyn)
            case .user: AdmissionTypes.user
            }
        }
    }

    /// Why an expression is invalid or has no usable value, with Kubernetes' message.
    public struct Problem: Error, Equatable, CustomStringConvertible {
        public let description: String
    }

    public let source: String
    private let program: Program
    private let variable: Variable

    /// - Parameter isCondition: Whether the value must be a Boolean.
    public init(_ source: String, of variable: Variable, isCondition: Bool = false) throws(Problem) {
        (self.source, self.variable) = (source, variable)
        do throws(CompilationError) {
            program = try Program(source, in: Environment(variables: [variable.rawValue: variable.type]))
        } catch { throw Problem(description: error.message) }
        if let error = program.errorInNewRule { throw Problem(description: error.message) }
        guard !isCondition || program.type == .bool else { throw Problem(description: "must evaluate to bool") }
    }

    /// Whether the expression reads a claim by its name.
    public func reads(claim: String) -> Bool { program.selects(claim, of: Variable.claims.rawValue) }

    /// Returns nil if the value is no text.
    public func text(_ input: AuthenticationInput) throws(Problem) -> String? {
        guard case .string(let text) = try value(input) else { return nil }
        return text
    }

    /// Returns the texts of a list, or the only one, without empty ones. Null is an empty list.
    public func texts(_ input: AuthenticationInput) throws(Problem) -> [String] {
        let values: [CELValue]
        switch try value(input) {
        case .null: values = []
        case .string(let text): values = [.string(text)]
        case .list(let list):
            do throws(EvaluationError) { values = try list.items() } catch { throw problem(error) }
        default: throw Self.noTexts
        }
        var texts: [String] = []
        for value in values {
            guard case .string(let text) = value else { throw Self.noTexts }
            if !text.isEmpty { texts.append(text) }
        }
        return texts
    }

    /// Whether a condition is met.
    public func isTrue(_ input: AuthenticationInput) throws(Problem) -> Bool {
        guard case .bool(let bool) = try value(input) else {
            throw Problem(description: "validation expression must return a boolean")
        }
        return bool
    }

    private static let noTexts = Problem(description: "expression must return a string or a list of strings")

    private func value(_ input: AuthenticationInput) throws(Problem) -> CELValue {
        var cost = 0
        do throws(EvaluationError) { return try program.run([variable.rawValue: input.value], cost: &cost) } catch {
            throw problem(error)
        }
    }

    private func problem(_ error: EvaluationError) -> Problem {
        Problem(description: "expression '\(source)' resulted in error: \(error)")
    }
}
