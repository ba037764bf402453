import APIErrors
import Kubernetes
import StoreCore
import Validation
import Wire

extension Registry {
    /// The number of names to try for `generateName`.
    static let generatedNamesMax = 8
    /// The number of retries after another member allocated the same address or port.
    static let retriesMax = 5
    /// The time limit for retries after conflicts.
    ///
    /// - Source: kube-apiserver limits requests that change objects to 34 seconds.
    static let changeDurationMax = Duration.seconds(34)

    /// Reads an object, calls `propose` for the new content, and writes it.
    ///
    /// - Parameter retries: Whether to retry after a conflict with another write.
    func change(
        _ operation: Operation, name: String, retries: Bool,
        _ propose: @Sendable (Message) async throws(APIError) -> Proposal
    ) async throws(APIError) -> EncodedObject {
        let deadline = ContinuousClock.now + Self.changeDurationMax
        // The wait for its turn at a webhook can take all of an operation's time.
        var assuredRetries: Int = operation.takesTurns ? Self.retriesMax : 0
        var operation: Operation = operation
        while true {
            guard let stored = try find(operation, name: name) else { throw .notFound(operation.qualified, name) }
            if operation.isAuthorized(before: stored.revision) { try await authorizeAgain(operation) }
            let current = CurrentObject(stored: stored, tree: try await requestedForm(of: stored, operation))
            try checkFieldsAreKnown(in: current)
            var proposal = try await propose(current.tree)
            proposal.current = current
            try checkIdentity(proposal.object, current.tree, operation)
            do throws(APIError) { return try await write(proposal, operation) } catch {
                guard retries, error.trigger == .concurrentWrite, assuredRetries > 0 || ContinuousClock.now < deadline
                else { throw error }
                assuredRetries -= 1
                operation.isRetry = true
                Budget.refill()
                try await confirmNewest()
            }
        }
    }

    /// Completes, validates and stores a proposal: every create and every change of an object has these steps, in
    /// Kubernetes' order.
    ///
    /// - Throws: 409 if the current object has changed, or if the object to create exists.
    func write(_ proposal: Proposal, _ operation: Operation) async throws(APIError) -> EncodedObject {
        if case .binding = proposal.origin { return try await store(proposal, in: nil, operation) }
        let isSentWithoutLabels = proposal.current == nil && proposal.object.metadata.tree["labels"] == nil
        var namespace: Container? = try proposal.current == nil ? openNamespace(of: operation) : nil
        var admitted: Proposal = try await admitted(proposal, operation)
        // Admission has waited for a new namespace, which may have been replaced since.
        if namespace == nil, proposal.current == nil, let found = try openNamespace(of: operation) {
            namespace = found
            admitted = try await self.admitted(proposal, operation)
        }
        let isNameGenerated = admitted.current == nil && admitted.object.needsName
        for attempt in 0..<Self.generatedNamesMax {
            var named: Proposal = admitted
            if isNameGenerated {
                let prefix: String = named.object.metadata.generateName
                named.object.metadata.name =
                    named.nameSeed.map { RepeatedCreate.name(prefix: prefix, seed: $0, attempt: attempt) }
                    ?? GeneratedName.make(prefix: prefix, random: environment.random())
            }
            try complete(&named, operation, isSentWithoutLabels)
            try await Admission.validate(admissionRequest(named, operation))
            do throws(APIError) { return try await store(named, in: namespace, operation) } catch {
                guard error.reason == .alreadyExists else { throw error }
                let name: String = named.object.metadata.name
                guard isNameGenerated else { throw error }
                if named.nameSeed != nil, let uid = named.uid, try created(uid, among: [name], operation) != nil {
                    throw error
                }
                guard attempt + 1 < Self.generatedNamesMax else { throw .generatedNameTaken(operation.qualified, name) }
            }
        }
        preconditionFailure("the last attempt returns or throws")
    }

    /// Returns a proposal after its defaults, managed fields and mutating admission.
    private func admitted(_ proposal: Proposal, _ operation: Operation) async throws(APIError) -> Proposal {
        var admitted: Proposal = proposal
        let old: Message? = proposal.old
        if old == nil { admitted.object.removeDeletion() }
        storage.owners?.complete(&admitted.object, in: operation.namespace)
        if let kind = operation.definition?.custom, admitted.object.content == old?.content {
            // As in Kubernetes, an apply that changes nothing adds no defaults.
            var probe: Message = admitted.object
            probe.managedFields = old?.managedFields
            if operation.write.patch != .apply || probe != old { kind.applyDefaults(to: &admitted.object) }
        } else {
            ObjectRules.applyDefaults(to: &admitted.object, replacing: old)
        }
        try Budget.chargeRequest()
        if let old { admitted.object.shareUnchangedParts(with: old) }
        if !admitted.origin.hasOwners { await recordOwners(of: &admitted.object, proposal.ownedWrite, operation) }
        if case .undelete = admitted.origin {
            try await Admission.checkWithoutMutating(admissionRequest(admitted, operation))
        } else {
            try await mutate(&admitted, operation)
        }
        removeRepeatedOwners(from: &admitted, operation)
        return admitted
    }

    /// Prepares and validates an admitted object with a name.
    private func complete(
        _ proposal: inout Proposal, _ operation: Operation, _ isSentWithoutLabels: Bool
    ) throws(APIError) {
        let old: Message? = proposal.old
        var context = rulesContext(operation, uid: old == nil ? proposal.uid ?? environment.makeUID() : "")
        context.sent = proposal.sent
        guard case .undelete(let saved) = proposal.origin else {
            context.isSentWithoutLabels = isSentWithoutLabels
            prepare(&proposal.object, replacing: old, operation, context)
            try Budget.chargeRequest()
            return try validate(proposal.object, replacing: old, operation, context)
        }
        prepare(&proposal.object, replacing: nil, operation, context)
        try validate(undeleted: proposal.object, operation, context)
        if let saved { keepHistory(of: saved, in: &proposal.object) }
    }

    /// Has mutating admission change an object.
    private func mutate(_ proposal: inout Proposal, _ operation: Operation) async throws(APIError) {
        let managedFields: Value? = proposal.object.managedFields
        var request = admissionRequest(proposal, operation)
        // Now the request has the only reference, and changes the object without a copy.
        proposal.object = Message(request.object.type)
        try await Admission.mutate(&request)
        if request.webhookReinvocation.isNeeded || request.policyReinvocation.isNeeded {
            // Webhooks and policies may add fields that a custom kind does not have.
            try request.object.removeUnknownFields()
        }
        if request.object.managedFields != managedFields {
            do throws(ManagedFieldsError) { _ = try ManagedFields(of: request.object, isStored: false) } catch {
                request.object.managedFields = managedFields
                operation.warnings.add(
                    Diagnostic(
                        .ignored, field: "metadata.managedFields",
                        text:
                            ".metadata.managedFields was in an invalid state after admission; this could be caused by an "
                            + "outdated mutating admission controller; please fix your requests: \(error.message)"))
            }
        }
        // A webhook or a policy may have changed it.
        try setNamespace(of: &request.object, operation)
        proposal.object = request.object
    }

    /// Sets what clients can't: uid, generation, the status of a new object, and the parts that a subresource has.
    private func prepare(
        _ object: inout Message, replacing old: Message?, _ operation: Operation, _ context: ValidationContext
    ) {
        guard let old else { return ObjectRules.prepareForCreate(&object, context) }
        ObjectRules.prepareForUpdate(&object, old: old, subresource: operation.subresource?.name, context)
        if object.metadata.namesNoVersion {
            object.metadata.resourceVersion = old.metadata.resourceVersion
        }
    }

    /// Removes owner references that are there twice, with Kubernetes' warning, which differs between patches and other
    /// writes.
    private func removeRepeatedOwners(from proposal: inout Proposal, _ operation: Operation) {
        let uids = ObjectRules.removeRepeatedOwners(from: &proposal.object)
        guard !uids.isEmpty else { return }
        let moment = operation.verb == .patch && proposal.current != nil ? " after mutating admission happens" : ""
        operation.warnings.add(
            Diagnostic(
                .suspicious, field: "metadata.ownerReferences",
                text: ".metadata.ownerReferences contains duplicate entries\(moment); API server dedups "
                    + "owner references in 1.20+, and may reject such requests as early as 1.24; "
                    + "please fix your requests; duplicate UID(s) observed: "
                    + uids.joined(separator: ", ")))
    }
}

extension Message {
    var needsName: Bool { metadata.name.isEmpty && !metadata.generateName.isEmpty }

    /// A new object is not being deleted, so its creator must not own the fields that say so.
    fileprivate mutating func removeDeletion() {
        guard metadata.isBeingDeleted || metadata.deletionGracePeriodSeconds != nil else { return }
        metadata.deletionTimestamp = nil
        metadata.deletionGracePeriodSeconds = nil
    }
}
