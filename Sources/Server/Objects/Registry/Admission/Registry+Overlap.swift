import Authentication
import Wire

/// Which writes of one resource may be executed concurrently.
package enum Overlap: Sendable {
    case differentObjects, differentNamespaces, never
}

extension Registry {
    /// Returns which writes cannot change what built-in admission and the current policies decide about each other.
    package func overlap(group: String, resource: String) -> Overlap {
        let catalog: ResourceCatalog = resources.current
        func readsOwnKind(_ policy: ActivePolicy<some PolicyExpressions>) -> Bool {
            // A policy without its kind of parameters reads none.
            guard let type = try? policy.parameterKind?.definition(in: catalog).type, type.group == group,
                type.resource?.name == resource
            else { return false }
            let operation: Operation = Operation(caller: .system, verb: .create, of: type)
            let equivalents: [MessageType] = catalog.equivalents(of: type)
            return [AdmissionRequest.Verb.create, .update, .delete].contains { verb in
                policy.resources?.mayMatch(WriteClass(verb, operation, objectType: type), equivalents) == true
            }
        }
        if admission.validatingPolicies.active.contains(where: { readsOwnKind($0.policy) })
            || admission.mutatingPolicies.active.contains(where: { readsOwnKind($0.policy) })
        {
            return .never
        }
        return ConfigurationGeneration.isRule(group: group, resource: resource)
            ? .differentNamespaces : .differentObjects
    }
}
