import APIErrors
import CEL
import Kubernetes
import Wire

/// The expressions of a MutatingAdmissionPolicy.
struct MutatingPolicy: PolicyExpressions {
    typealias Binding = AdmissionregistrationV1.MutatingAdmissionPolicyBinding

    /// A change to an object.
    struct Mutation: Sendable {
        fileprivate let expression: AdmissionExpression
        fileprivate let isJSONPatch: Bool
    }

    let conditions: MatchConditions
    let variables: [String: AdmissionExpression]
    let mutations: [Mutation]
    /// Whether the policy is applied again if the object changes after it.
    let isReinvoked: Bool

    init(_ policy: AdmissionregistrationV1.MutatingAdmissionPolicy) {
        let spec = policy.spec
        let compiler = PolicyCompiler(spec)
        variables = compiler.variables
        conditions = MatchConditions(spec.matchConditions, compiler)
        mutations = spec.mutations.map { mutation in
            let isJSONPatch = mutation.patchType == "JSONPatch"
            let source = (isJSONPatch ? mutation.jsonPatch?.expression : mutation.applyConfiguration?.expression) ?? ""
            return Mutation(
                expression: compiler.compile(source, isJSONPatch ? .jsonPatch : .applyConfiguration),
                isJSONPatch: isJSONPatch)
        }
        isReinvoked = spec.reinvocationPolicy == "IfNeeded"
    }
}

extension MutatingPolicy.Mutation {
    /// Returns the object after the change.
    func applied(to object: Message, _ input: ExpressionInput) throws(PolicyProblem) -> Message {
        var budget = AdmissionExpression.budget
        let value: CELValue
        do throws(AdmissionExpression.Failure) { value = try expression.value(input, budget: &budget) } catch {
            throw PolicyProblem(expression.compilationError ?? error.message, cause: error.cause)
        }
        return try isJSONPatch ? Self.patch(object, value) : Self.apply(value, to: object)
    }

    private static func checkTypes(_ object: CELObject) throws(PolicyProblem) {
        let problems = object.misplacedTypes
        if !problems.isEmpty { throw PolicyProblem("type mismatch: \(problems.joined(separator: "\n"))") }
    }

    // MARK: JSON patches

    private static func patch(_ object: Message, _ value: CELValue) throws(PolicyProblem) -> Message {
        guard let operations = value.createdObjects else {
            throw PolicyProblem("type mismatch: JSONPatchType.expression should evaluate to array of JSONPatch")
        }
        var document: [Value] = []
        for operation in operations {
            if case .object(let part)? = operation.fields["value"] { try checkTypes(part) }
            guard let json = CELValue.object(operation).freeForm else {
                throw PolicyProblem("JSONPath valueExpression evaluated to a type that could not marshal to JSON")
            }
            document.append(json)
        }
        do throws(PatchError) {
            var issues: [String] = []
            let patch = try ObjectPatch(.json, Value.list(document).json, issues: &issues)
            let patched = try patch.apply(to: object)
            if let issue = (issues + patched.issues).first { throw PatchError.failed(issue) }
            return patched.object
        } catch {
            // An operation `test` decides whether the others apply.
            if error.isFailedTest { return object }
            throw PolicyProblem("JSON Patch: \(error.text)")
        }
    }

    // MARK: Applied configurations

    private static func apply(_ value: CELValue, to object: Message) throws(PolicyProblem) -> Message {
        guard case .object(let part) = value else {
            throw PolicyProblem("unsupported return type from ApplyConfiguration expression")
        }
        try checkTypes(part)
        guard case .map(var written)? = value.freeForm else {
            throw PolicyProblem("error applying patch: a value cannot be represented in JSON")
        }
        written["apiVersion"] = .string(object.type.clientAPIVersion)
        written["kind"] = .string(object.type.kind)
        let configuration: AppliedConfiguration
        do throws(AppliedConfiguration.Failure) {
            configuration = try AppliedConfiguration(json: Value.map(written).json, written, as: object.type)
        } catch {
            let why =
                switch error {
                case .invalid(let errors): AppliedFieldError.message(errors)
                case .malformed(let why): why
                }
            throw PolicyProblem("error applying patch: failed to convert patch object to typed object: \(why)")
        }
        let atomic = AtomicFields(in: written, of: object.type).paths
        guard atomic.isEmpty else {
            throw PolicyProblem(
                "error applying patch: invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: "
                    + atomic.joined(separator: ", "))
        }
        return configuration.merged(into: object)
    }
}

extension AppliedConfiguration {
    /// Merges the configuration into an object whoever owns its fields, and leaves the owners as they are.
    fileprivate func merged(into object: Message) -> Message {
        let manager = FieldManager("admission", .apply, apiVersion: object.type.apiVersion)
        var (owners, merged) = (ManagedFields(), object)
        do throws(ApplyConflicts) {
            merged = try apply(
                to: object, &owners, by: manager, ignoring: FieldSet(), force: true, at: Timestamp(seconds: 0)
            ) { message, _ in message }
        } catch { preconditionFailure("a forced apply has no conflicts") }
        merged.managedFields = object.managedFields
        return merged
    }
}

extension PatchError {
    /// Whether an operation `test` has found another value.
    fileprivate var isFailedTest: Bool {
        if case .inapplicable(let why) = self { why.hasPrefix("testing value ") } else { false }
    }

    fileprivate var text: String {
        switch self {
        case .malformed(let why), .inapplicable(let why), .failed(let why), .unreadable(_, let why): why
        case .tooManyOperations(let count): "\(count) operations are too many"
        }
    }
}
