import APIErrors
import Kubernetes
import StoreCore
import Validation
import Wire

extension Registry {
    /// - Parameter operation: A create, or an update or an apply that has found no object.
    func create(_ sent: consuming Proposal, _ operation: Operation) async throws(APIError) -> EncodedObject {
        var proposal: Proposal = consume sent
        if operation.definition?.custom?.isBeingDeleted.isSet == true {
            throw .definitionTerminating(operation.qualified, proposal.object.metadata.name)
        }
        try setNamespace(of: &proposal.object, operation)
        if case .undeleted = operation.body { proposal = try undeletion(of: proposal.object, operation) }
        return try await write(proposal, operation)
    }

    /// Gives an object the namespace of the request. A cluster-scoped object loses the one that it names.
    ///
    /// - Throws: 400 for an object of another namespace.
    func setNamespace(of tree: inout Message, _ operation: Operation) throws(APIError) {
        let (given, wanted) = (tree.metadata.namespace, operation.namespace ?? "")
        guard given != wanted else { return }
        guard given.isEmpty || wanted.isEmpty else {
            throw .badRequest("the namespace of the provided object does not match the namespace sent on the request")
        }
        tree.metadata.namespace = wanted
    }

    package static let namespaceType = CoreV1.Namespace.messageType

    /// Decodes the body as an object of the resource, with the client's field validation, and converts it to the stored
    /// type.
    func proposal(in operation: Operation) throws(APIError) -> Proposal {
        var proposal: Proposal = try decodeServed(operation)
        operation.audit?.record(request: proposal.object)
        if let conversion = operation.conversion { proposal.object = conversion.stored(proposal.object) }
        return proposal
    }

    package func decode(_ operation: Operation) throws(APIError) -> Message { try proposal(in: operation).object }

    private func decodeServed(_ operation: Operation) throws(APIError) -> Proposal {
        switch operation.body {
        case .tree(let tree), .undeleted(let tree): return Proposal(tree)
        case .encoded(let bytes, let mediaType):
            return try Decoding.proposal(
                bytes, mediaType: mediaType, type: operation.bodyType,
                validation: operation.write.fieldValidation, requiresKind: operation.channel == .rest,
                warnings: operation.warnings)
        case .none:
            return try Decoding.proposal(
                [], mediaType: "application/json", type: operation.bodyType,
                validation: operation.write.fieldValidation)
        }
    }

    /// Refuses an object that is invalid by the rules of its kind, and adds warnings.
    func validate(
        _ tree: Message, replacing old: Message?, _ operation: Operation, _ context: ValidationContext
    ) throws(APIError) {
        let conversion = operation.conversion
        let subresource = operation.subresource?.name
        let seen = conversion?.validated(tree) ?? tree
        let seenBefore = old.map { conversion?.validated($0) ?? $0 }
        let hooks = tree.type.hooks
        var ratcheted: [FieldError] = []
        let errors =
            try (hooks?.errors(in: tree, replacing: old, operation, self) ?? [])
            + ObjectRules.validate(seen, old: seenBefore, subresource: subresource, context, ratcheted: &ratcheted)
        try Budget.chargeRequest()
        for failure in ratcheted {
            operation.warnings.add(Diagnostic(.suspicious, field: failure.field, text: failure.description))
        }
        guard errors.isEmpty else {
            let (kind, group) = ObjectRules.qualifiedKind(of: seen.type)
            throw .invalid(
                GroupKind(group: group, kind: kind), tree.metadata.name,
                errors: errors)
        }
        guard operation.channel != .component else { return }
        for warning in ObjectRules.warnings(for: seen, old: seenBefore, subresource: subresource) {
            operation.warnings.add(warning)
        }
        for warning in hooks?.warnings(about: tree) ?? [] { operation.warnings.add(warning) }
    }
}
