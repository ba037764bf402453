public import Wire

/// A condition on the requests that an authorizer is asked about, from an AuthorizationConfiguration.
///
/// - Source: apiserver/pkg/authorization/cel.
public struct AuthorizationCondition: Sendable {
    /// Why a condition is invalid or could not be evaluated, with Kubernetes' message.
    public struct Problem: Error, Equatable, CustomStringConvertible {
        public let description: String
    }

    private static let variable = "request"

    private static func selector(_ name: String) -> CELType {
        let requirement = AdmissionTypes.object(
            "kubernetes.SelectorRequirement", ["key": .string, "operator": .string, "values": .list(.string)])
        return AdmissionTypes.object(name, ["rawSelector": .string, "requirements": .list(requirement)])
    }

    private static let resource = AdmissionTypes.object(
        "kubernetes.ResourceAttributes",
        [
            "namespace": .string, "verb": .string, "group": .string, "version": .string, "resource": .string,
            "subresource": .string, "name": .string, "fieldSelector": selector("kubernetes.FieldSelectorAttributes"),
            "labelSelector": selector("kubernetes.LabelSelectorAttributes"),
        ])
    private static let path = AdmissionTypes.object(
        "kubernetes.NonResourceAttributes", ["path": .string, "verb": .string])
    private static let request = AdmissionTypes.object(
        "kubernetes.SubjectAccessReviewSpec",
        [
            "resourceAttributes": resource, "nonResourceAttributes": path, "user": .string, "uid": .string,
            "groups": .list(.string), "extra": .map(.string, .list(.string)),
        ])

    public let source: String
    private let program: Program

    public init(_ source: String) throws(Problem) {
        self.source = source
        do throws(CompilationError) {
            program = try Program(source, in: Environment(variables: [Self.variable: Self.request]))
            if let error = program.errorInNewRule { throw error }
        } catch { throw Problem(description: "compilation failed: \(error.message)") }
        guard program.type == .bool else {
            throw Problem(description: "must evaluate to bool but got \(program.type)")
        }
    }

    /// - Parameter request: The `spec` of a SubjectAccessReview, with all texts that it can have.
    public func isMet(by request: ValueMap) throws(Problem) -> Bool {
        var cost = 0
        do throws(EvaluationError) {
            let value = try program.run([Self.variable: AuthenticationInput(claims: request).value], cost: &cost)
            guard case .bool(let isMet) = value else { throw EvaluationError.noSuchOverload }
            return isMet
        } catch {
            throw Problem(description: "cel evaluation error: expression '\(source)' resulted in error: \(error)")
        }
    }
}
