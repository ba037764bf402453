/// Compiles the expressions of an admission policy. Each can use the variables that were declared before it.
public struct PolicyCompiler: Sendable {
    /// The types of the request's objects and of the parameter.
    private let object: CELType
    private let parameter: CELType?
    private var types: [String: CELType]?
    /// The declared variables.
    public private(set) var variables: [String: AdmissionExpression] = [:]

    /// - Parameters:
    ///   - hasVariables: Whether expressions can read `variables`.
    ///   - object: The type of `object` and `oldObject`.
    ///   - parameter: The type of `params`; nil if the policy has none.
    public init(hasVariables: Bool = false, object: CELType = .dyn, parameter: CELType? = nil) {
        self.object = object
        self.parameter = parameter
        types = hasVariables ? [:] : nil
    }

    /// Compiles a variable. An invalid one can be used in other expressions, which then fail.
    public mutating func declare(_ name: String, _ source: String) -> AdmissionExpression {
        let expression = compile(source, .variable)
        if types == nil { types = [:] }
        types?[name] = expression.typeAsVariable
        variables[name] = expression
        return expression
    }

    /// Returns the errors of an expression whose value can have any type; nil if there are none.
    public func issues(in source: String) -> String? {
        let environment = Environment.admission(
            object: object, parameter: parameter, variables: types, hasAuthorizer: true)
        do throws(CompilationError) { return try Program(source, in: environment).errorInNewRule?.description } catch {
            return error.description
        }
    }

    public func compile(_ source: String, _ purpose: AdmissionExpression.Purpose) -> AdmissionExpression {
        // A program keeps the types that it was checked with, so it gets only those that it names.
        let types = types.map { all in
            var named: [String: CELType] = [:]
            for word in source.unicodeScalars.split(whereSeparator: { !$0.properties.isXIDContinue }) {
                named[String(word)] = all[String(word)]
            }
            return named
        }
        var environment = Environment.admission(
            object: object, parameter: parameter, variables: types, hasAuthorizer: purpose != .message)
        environment.allowsPatches = purpose.createsPatches
        return AdmissionExpression(source, purpose, in: environment)
    }
}
