import APIErrors
import Kubernetes
import StoreCore
import Synchronization
import Validation
import Wire

extension Registry {
    /// A new object after all steps before validating admission.
    private struct Completed {
        let object: Message
        let warnings: [Diagnostic]
        let isNameGenerated: Bool
        /// The object as it was sent; nil if the request is not audited.
        let sent: Message?
        let admission: Duration
        let context: ValidationContext
    }

    /// Executes a create on a ``Draft`` instead of a tree.
    ///
    /// - Returns: nil if it has to take the general path. Nothing is written then.
    /// - Throws: Errors of validating admission and of the store.
    func createInOnePass(_ operation: Operation) async throws(APIError) -> EncodedObject? {
        guard environment.usesOnePass, rehearsal == nil, operation.subresource == nil,
            operation.write.requestID.isEmpty, let kind = OnePassKind.of(operation.servedType)
        else { return nil }
        #if DEBUG
            let generation: UInt64 = hub.generation
        #endif
        let request: DraftRequest = DraftRequest(operation, self)
        guard let completed = complete(request, kind) else { return nil }
        try Budget.chargeRequest()
        #if DEBUG
            await Budget.suspended { await compare(completed, withGeneralPath: request, generation: generation) }
        #endif
        onePassCount.increment()
        if let sent = completed.sent { operation.audit?.record(request: sent) }
        for warning in completed.warnings { operation.warnings.add(warning) }
        let admitted: AdmissionRequest = admissionRequest(completed.object, replacing: nil, operation)
        admitted.recordPhase(isMutating: true, isRejected: false, taking: completed.admission)
        try await Admission.validate(admitted)
        do throws(APIError) { return try await store(completed.object, over: nil, operation) } catch {
            // The general path tries other names.
            guard completed.isNameGenerated, error.reason == .alreadyExists else { throw error }
            return nil
        }
    }

    /// Has the steps of ``create(_:)``, ``admitted(_:replacing:_:)`` and ``complete(_:replacing:_:_:)``.
    private func complete(_ request: DraftRequest, _ kind: OnePassKind) -> Completed? {
        let operation: Operation = request.operation
        guard var draft = Draft(operation), !draft.meets(OnePassKind.hasUnusualMetadata) else { return nil }
        let sent: Message? = operation.audit == nil ? nil : draft.message
        let names: [Value] = draft.values(at: OnePassKind.names)
        func given(_ index: Int) -> String { index < names.count ? String(names[index]) ?? "" : "" }
        guard given(0).isEmpty || given(0) == request.namespace else { return nil }
        draft.apply(OnePassKind.namespace, request.namespace)
        var context: ValidationContext = rulesContext(operation)
        context.isSentWithoutLabels = !draft.meets(OnePassKind.hasLabels)
        kind.rules.applyDefaults(to: &draft)
        if !operation.write.hasOwners, let manager = operation.fieldManager(.update) {
            draft.recordCreator(manager, at: context.now.wholeSeconds, except: kind.unowned)
        }
        let start: ContinuousClock.Instant = .now
        for plugin in admission.mutatingPlugins(for: operation.type) {
            // The general path reports the error.
            guard (try? plugin.mutate(&draft, request)) == true else { return nil }
        }
        let duration: Duration = start.duration(to: .now)
        let isNameGenerated: Bool = given(1).isEmpty && !given(2).isEmpty
        if isNameGenerated {
            draft.apply(OnePassKind.name, GeneratedName.make(prefix: given(2), random: request.random()))
        }
        guard kind.rules.complete(&draft, context),
            let object = operation.conversion?.stored(draft.message) ?? draft.encoded()
        else { return nil }
        return Completed(
            object: object, warnings: operation.write.readsWarnings ? kind.rules.warnings(about: draft) : [],
            isNameGenerated: isNameGenerated, sent: sent, admission: duration, context: context)
    }

    #if DEBUG
        /// Traps if the general path has another result.
        private func compare(_ completed: Completed, withGeneralPath request: DraftRequest, generation: UInt64) async {
            var operation: Operation = request.operation
            operation.slot = nil
            operation.audit = nil
            operation.warnings = Warnings()
            var choices: ServerChoices = request.choices
            choices.uid = completed.context.uid
            let general: Registry = Rehearsal(current: nil).registry(like: self, at: completed.context.now, choices)
            var expected: [UInt8] = []
            var problem: APIError?
            do throws(APIError) {
                var tree: Message = try general.decode(operation)
                try general.setNamespace(of: &tree, operation)
                let isSentWithoutLabels: Bool = tree.metadata.labels.isEmpty
                tree = try await general.admitted(tree, replacing: nil, operation)
                try general.complete(&tree, replacing: nil, operation, isSentWithoutLabels)
                expected = ObjectCodec.bytes(tree)
            } catch {
                problem = error
            }
            let warnings: Warnings = Warnings()
            for warning in completed.warnings { warnings.add(warning) }
            if expected == ObjectCodec.bytes(completed.object), operation.warnings.all == warnings.all { return }
            guard await isUnchanged(since: generation) else { return }
            func json(_ bytes: [UInt8]) -> String {
                let object: EncodedObject = EncodedObject(type: operation.type, bytes: bytes, revision: .none)
                return String(decoding: object.responseJSON(at: 1) ?? [], as: UTF8.self)
            }
            preconditionFailure(
                "the one pass gives \(json(ObjectCodec.bytes(completed.object))) \(warnings.all), and the general path "
                    + "\(problem?.message ?? json(expected)) \(operation.warnings.all)")
        }
    #endif
}

extension Draft {
    fileprivate init?(_ operation: Operation) {
        switch operation.body {
        case .none: return nil
        case .tree(let tree):
            guard tree.type === operation.servedType else { return nil }
            self.init(tree)
        case .encoded(let bytes, let mediaType):
            guard let encoding = MediaType(header: mediaType) else { return nil }
            self.init(bytes, encoding, as: operation.servedType)
        }
    }
}

/// The number of creates that the one pass has accepted.
final class OnePassCount: Sendable {
    private let count: Atomic<Int> = Atomic(0)

    var value: Int { count.load(ordering: .relaxed) }

    func increment() { count.wrappingAdd(1, ordering: .relaxed) }
}
