import APIErrors
import Kubernetes
import StoreCore
import Validation
import Wire

/// An object as stored, and decoded in the version of the request.
struct CurrentObject: Sendable {
    let stored: EncodedObject
    let tree: Message
}

extension Registry {
    /// The number of names to try for `generateName`.
    static let generatedNamesMax = 8
    /// The number of retries after another member allocated the same address or port.
    static let retriesMax = 5
    /// The time limit for retries after conflicts.
    ///
    /// - Source: kube-apiserver limits requests that change objects to 34 seconds.
    private static let changeDurationMax = Duration.seconds(34)

    /// Reads an object, calls `propose` for the new content, and writes it.
    ///
    /// - Parameter retries: Whether to retry after a conflict with another write.
    /// - Parameter isComplete: Whether the proposal is stored as it is, since the caller has admitted and validated it.
    func change(
        _ operation: Operation, name: String, retries: Bool, isComplete: Bool = false,
        _ propose: @Sendable (Message) async throws(APIError) -> Message
    ) async throws(APIError) -> EncodedObject {
        let deadline = ContinuousClock.now + Self.changeDurationMax
        while true {
            guard let stored = try find(operation, name: name) else { throw .notFound(operation.qualified, name) }
            let current = CurrentObject(stored: stored, tree: try await requestedForm(of: stored, operation))
            try checkFieldsAreKnown(in: current)
            var operation = operation
            operation.write.isOverOtherSchema = stored.original != nil
            let wanted = try await propose(current.tree)
            try checkIdentity(wanted, current.tree, operation)
            do throws(APIError) {
                if isComplete { return try await store(wanted, over: current, operation) }
                return try await write(wanted, over: current, operation)
            } catch {
                let isOfOthers = error == .conflict(operation.qualified, name)
                guard retries, isOfOthers, ContinuousClock.now < deadline else { throw error }
                Budget.refill()
                try await confirmNewest()
            }
        }
    }

    /// Completes, validates and stores a proposal: every create and every change of an object has these steps, in
    /// Kubernetes' order.
    ///
    /// - Parameters:
    ///   - proposal: The body of a create or update, or the current object with a patch or an applied configuration.
    ///   - current: The object to replace; nil to create one.
    /// - Throws: 409 if the current object has changed, or if the object to create exists.
    func write(
        _ proposal: Message, over current: CurrentObject?, _ operation: Operation
    ) async throws(APIError) -> EncodedObject {
        let old = current?.tree
        let isSentWithoutLabels = old == nil && proposal.metadata.tree["labels"] == nil
        let admitted: Message = try await admitted(proposal, replacing: old, operation)
        let isNameGenerated = old == nil && admitted.needsName
        for attempt in 1...Self.generatedNamesMax {
            var object = admitted
            if isNameGenerated, let seed = operation.write.nameSeed {
                let prefix: String = object.metadata.generateName
                object.metadata.name = RepeatedCreate.name(prefix: prefix, seed: seed, attempt: attempt - 1)
            }
            try complete(&object, replacing: old, operation, isSentWithoutLabels)
            try await Admission.validate(admissionRequest(object, replacing: old, operation))
            do throws(APIError) {
                return try await store(object, over: current, operation)
            } catch {
                guard error.reason == .alreadyExists else { throw error }
                if !operation.write.requestID.isEmpty, let uid = operation.write.uid,
                    let found = try created(uid, among: [object.metadata.name], operation)
                {
                    return found
                }
                guard isNameGenerated else { throw error }
                guard attempt < Self.generatedNamesMax else {
                    throw .generatedNameTaken(operation.qualified, object.metadata.name)
                }
            }
        }
        preconditionFailure("the last attempt returns or throws")
    }

    /// Returns a proposal after its defaults, managed fields and mutating admission.
    func admitted(
        _ proposal: Message, replacing old: Message?, _ operation: Operation
    ) async throws(APIError) -> Message {
        var admitted = proposal
        if old == nil { admitted.removeDeletion() }
        if let kind = operation.definition?.custom, admitted.content == old?.content {
            // As in Kubernetes, an apply that changes nothing adds no defaults.
            var probe: Message = admitted
            probe.managedFields = old?.managedFields
            if operation.write.patch != .apply || probe != old { kind.applyDefaults(to: &admitted) }
        } else {
            ObjectRules.applyDefaults(to: &admitted, replacing: old)
        }
        try Budget.chargeRequest()
        await recordOwners(of: &admitted, replacing: old, operation)
        if operation.write.isUndelete {
            try await Admission.checkWithoutMutating(admissionRequest(admitted, replacing: old, operation))
        } else {
            try await mutate(&admitted, replacing: old, operation)
        }
        removeRepeatedOwners(from: &admitted, operation)
        return admitted
    }

    /// Names, prepares and validates an admitted object.
    func complete(
        _ object: inout Message, replacing old: Message?, _ operation: Operation, _ isSentWithoutLabels: Bool
    ) throws(APIError) {
        if old == nil, object.needsName { object.metadata.name = generatedName(object.metadata.generateName) }
        var context = rulesContext(operation)
        context.isSentWithoutLabels = isSentWithoutLabels
        if object.type === ResourceV1.ResourceSlice.messageType {
            context.isSentWithFractions = operation.sendsFractions
        }
        prepare(&object, replacing: old, operation, context)
        try Budget.chargeRequest()
        guard operation.write.isUndelete, object.type.isCustom else {
            return try validate(object, replacing: old, operation, context)
        }
        // As in an update that changes nothing, the object may be older than its schema.
        var stored = object
        stored.metadata.resourceVersion = "1"
        try validate(stored, replacing: stored, operation, context)
    }

    /// Has mutating admission change an object.
    private func mutate(
        _ object: inout Message, replacing old: Message?, _ operation: Operation
    ) async throws(APIError) {
        let managedFields: Value? = object.managedFields
        var request = admissionRequest(object, replacing: old, operation)
        // Now the request has the only reference, and changes the object without a copy.
        object = Message(object.type)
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
        object = request.object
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
    private func removeRepeatedOwners(from object: inout Message, _ operation: Operation) {
        let uids = ObjectRules.removeRepeatedOwners(from: &object)
        guard !uids.isEmpty else { return }
        let moment = operation.verb == .patch ? " after mutating admission happens" : ""
        operation.warnings.add(
            Diagnostic(
                .suspicious, field: "metadata.ownerReferences",
                text: ".metadata.ownerReferences contains duplicate entries\(moment); API server dedups "
                    + "owner references in 1.20+, and may reject such requests as early as 1.24; "
                    + "please fix your requests; duplicate UID(s) observed: "
                    + uids.joined(separator: ", ")))
    }

    private func generatedName(_ prefix: String) -> String {
        GeneratedName.make(prefix: prefix, random: environment.random())
    }
}

extension Message {
    var needsName: Bool { metadata.name.isEmpty && !metadata.generateName.isEmpty }

    /// A new object is not being deleted, so its creator must not own the fields that say so.
    fileprivate mutating func removeDeletion() {
        guard metadata.deletionTimestamp != nil || metadata.deletionGracePeriodSeconds != nil else { return }
        metadata.deletionTimestamp = nil
        metadata.deletionGracePeriodSeconds = nil
    }
}
