import CEL
import APIErrors
import Authentication
import Kubernetes
import Synchronization
import Wire

/// Why a policy cannot be applied to a request, with Kubernetes' message.
struct PolicyProblem: Error {
    let message: String
    let cause: AdmissionExpression.Failure.Cause

    init(_ message: String, cause: AdmissionExpression.Failure.Cause = .evaluation) {
        self.message = message
        self.cause = cause
    }
}

/// The kind of a policy's parameters. It can be defined later than the policy.
final class ParameterKind: Sendable {
    private let apiVersion: String
    private let kind: String
    /// The definition in the newest catalog that was asked.
    private let known = Mutex<(generation: Int, definition: ResourceDefinition?)>((-1, nil))

    init(_ kind: AdmissionregistrationV1.ParamKind) {
        apiVersion = kind.apiVersion
        self.kind = kind.kind
    }

    func definition(in catalog: ResourceCatalog) throws(PolicyProblem) -> ResourceDefinition {
        let generation = catalog.generation
        let definition = known.withLock { known in
            if known.generation != generation {
                known = (generation, catalog.definition(apiVersion: apiVersion, kind: kind))
            }
            return known.definition
        }
        if let definition { return definition }
        let version = apiVersion.contains("/") ? apiVersion : "/\(apiVersion)"
        throw PolicyProblem("failed to find resource referenced by paramKind: '\(version), Kind=\(kind)'")
    }
}

/// The parameters that a binding selects for its policy.
struct ParameterReference: Sendable {
    private let namespace: String
    private let name: String
    private let selector: MetaV1.LabelSelector?
    private let isRequired: Bool

    init(_ reference: AdmissionregistrationV1.ParamRef) {
        namespace = reference.namespace
        name = reference.name
        selector = reference.selector
        isRequired = reference.parameterNotFoundAction == "Deny"
    }

    /// Returns the parameters for a request; empty if there are none and the binding allows that.
    func parameters(
        _ definition: ResourceDefinition, for request: AdmissionRequest
    ) async throws(PolicyProblem) -> [Message] {
        var place: String?
        if definition.resource.isNamespaced {
            let own = request.isOfNamespace ? request.object.metadata.name : request.namespace
            place = namespace.isEmpty ? own : namespace
            if place == "" {
                throw PolicyProblem(
                    "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources")
            }
        } else if !namespace.isEmpty {
            throw PolicyProblem("paramRef.namespace must not be provided for a cluster-scoped `paramKind`")
        }
        var operation = Operation(caller: .system, verb: .get, of: definition.type, namespace: place)
        operation.definition = definition
        let found: [Message]
        do throws(APIError) {
            found =
                try await selector == nil ? named(operation, request.registry) : selected(operation, request.registry)
        } catch { throw PolicyProblem(error.message) }
        if found.isEmpty, isRequired {
            throw PolicyProblem("no params found for policy binding with `Deny` parameterNotFoundAction")
        }
        return found
    }

    private func named(_ operation: Operation, _ registry: Registry) async throws(APIError) -> [Message] {
        guard let stored = try registry.find(operation, name: name) else { return [] }
        return [try await registry.requestedForm(of: stored, operation)]
    }

    private func selected(_ operation: Operation, _ registry: Registry) async throws(APIError) -> [Message] {
        let selector: LabelSelector
        do throws(SelectorError) { selector = try LabelSelector(object: self.selector?.tree) } catch {
            throw .internalError(error.description)
        }
        var found: [Message] = []
        try await registry.listConverted(operation).forEachObject { object throws(APIError) in
            let tree = try object.tree()
            if selector.matches(tree) { found.append(tree) }
        }
        return found
    }
}
