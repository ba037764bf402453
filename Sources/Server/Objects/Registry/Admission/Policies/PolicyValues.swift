import APIErrors
import CEL
import Kubernetes
import Wire

/// The values of the variables in a policy's expressions.
struct PolicyValues {
    let all: [String: CELValue]

    /// Conditions don't know the namespace.
    var ofConditions: [String: CELValue] { all.merging(["namespaceObject": .null]) { $1 } }

    /// Converts the objects of a request once for each version.
    struct Source {
        private let request: AdmissionRequest
        private var known: [MessageType: [String: CELValue]] = [:]

        init(_ request: AdmissionRequest) { self.request = request }

        mutating func values(
            for invocation: PolicyInvocation<some PolicyExpressions>
        ) async throws(APIError) -> PolicyValues {
            var values: [String: CELValue]
            if let there = known[invocation.type] {
                values = there
            } else {
                values = try await request.variables(as: invocation.type)
                values["namespaceObject"] = try request.namespaceValue()
                known[invocation.type] = values
            }
            if invocation.policy.parameterKind != nil {
                values["params"] = AdmissionRequest.value(invocation.parameter)
            }
            return PolicyValues(all: values)
        }
    }
}

extension AdmissionRequest {
    /// The namespace of the object; null for cluster-scoped ones.
    fileprivate func namespaceValue() throws(APIError) -> CELValue {
        guard !isOfNamespace, !namespace.isEmpty else { return .null }
        let found: CoreV1.Namespace = try registry.existing(nil, namespace)
        return CELValue(reading: {
            var shown: CoreV1.Namespace = found
            shown.metadata.managedFields = []
            shown.metadata.ownerReferences = []
            return shown.tree
        })
    }
}
