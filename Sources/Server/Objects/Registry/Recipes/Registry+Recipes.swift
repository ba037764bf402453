import APIErrors
import Kubernetes
import StoreCore
import Wire

extension Registry {
    /// Executes a create by the recipe of a similar one.
    ///
    /// - Returns: nil if it has to take the general path. Nothing is written then.
    /// - Throws: Errors of validating admission, quotas and the store.
    func followRecipe(_ operation: Operation) async throws(APIError) -> Outcome? {
        guard environment.recipeUse != .never, rehearsal == nil, case .store = storage,
            RecipeKind.paths(of: operation) != nil
        else { return nil }
        let writer: MissCounts.Writer = MissCounts.Writer(of: operation)
        guard environment.recipeUse == .always || recipes.misses.beginLookup(for: writer),
            let write = ScannedWrite(operation, self)
        else { return nil }
        switch recipes.advice(for: write, environment.recipeUse) {
        case .takeGeneralPath: return nil
        case .follow(let recipe):
            recipes.misses.recordHit(for: writer)
            let outcome: Outcome? = try await follow(recipe, write, operation)
            if case .some = outcome { recipes.countFollowed() }
            return outcome
        case .learn:
            guard let recipe = await Recipe(for: write, operation, self) else { return nil }
            recipes.add(recipe, generation: write.generation)
            recipes.misses.recordHit(for: writer)
            return try await follow(recipe, write, operation)
        }
    }

    private func follow(_ recipe: Recipe, _ write: ScannedWrite, _ operation: Operation) async throws(APIError)
        -> Outcome?
    {
        let (choices, identity) = choose(recipe, write, operation)
        var variables: Variables = write.variables
        choices.add(to: &variables)
        let bytes: [UInt8] = recipe.stored.filled(with: variables)
        guard bytes.count <= EtcdSize.surelyFittingBytesMax else { return nil }
        var object: EncodedObject = EncodedObject(type: operation.type, bytes: bytes, revision: .none)
        object.isCanonical = true
        #if DEBUG
            await Budget.suspended { await compare(object, withGeneralPath: write, operation, choices) }
        #endif
        do throws(APIError) {
            guard try await store(&object, uid: choices.uid, recipe.steps, operation) else { return nil }
        } catch {
            guard let identity else { throw error }
            return try earlierOutcome(of: identity, inPlaceOf: error, operation)
        }
        if let json = recipe.json, !AtomicBatch.isPending(object.revision) {
            variables.append("\(object.revision.number)", .version)
            _ = try object.json?.line(of: object) { json.filled(with: variables) }
        }
        return .object(object, status: 201)
    }

    /// Returns false if the create has to take the general path.
    private func store(
        _ object: inout EncodedObject, uid: String, _ steps: RecipeRecorder.Steps, _ operation: Operation
    )
        async throws(APIError) -> Bool
    {
        let name: String = object.bytes.metadataText(Self.nameField)
        let mark: RequestMark? = try newMark(uid: uid, name: name, operation)
        let key: [UInt8] = key(operation, name: name)
        let namespace: Container? = try openNamespace(of: operation)
        if let namespace, operation.isAuthorized(before: namespace.revision) { return false }
        guard namespace != nil || requiredNamespace(of: operation) == nil,
            var companions = try await admit(object, steps, operation)
        else { return false }
        companions.mark = mark
        if let namespace { companions.containers = [namespace] }
        if operation.wantsJSON { object.json = SharedJSON() }
        let result: ObjectStorage.WriteResult
        do throws(StoreError) { result = try await put(object, at: key, with: companions, for: operation) } catch {
            guard case .conflict = error else { throw APIError(store: error) }
            guard !steps.generatesName else { return false }
            throw try alreadyExists(operation, name)
        }
        switch result {
        case .isOvertaken:
            try await confirmNewest()
            _ = try await containers(ofNew: name, admittedTo: namespace, operation)
            return false
        case .exceedsQuota(let why):
            throw APIError.forbidden(operation.qualified, name, because: why).triggered(by: .quota)
        case .written(let revision): object.revision = revision
        }
        return true
    }

    /// The numbers of `name` and `generateName` in the metadata.
    private static let nameField: Int = 1
    private static let prefixField: Int = 2

    /// Returns random choices for a new object, or those that follow from the request's ID.
    private func choose(_ recipe: Recipe, _ write: ScannedWrite, _ operation: Operation) -> (
        ServerChoices, RepeatedCreate?
    ) {
        var choices: ServerChoices = ServerChoices(uid: environment.makeUID())
        for _ in 0..<recipe.steps.randomCount { choices.randoms.append(environment.random()) }
        guard let id = operation.write.requestID else { return (choices, nil) }
        var variables: Variables = write.variables
        choices.add(to: &variables)
        let sample: [UInt8] = recipe.stored.filled(with: variables)
        let identity: RepeatedCreate = RepeatedCreate(
            id, name: recipe.steps.generatesName ? "" : sample.metadataText(Self.nameField),
            prefix: sample.metadataText(Self.prefixField), randomUID: choices.uid, operation)
        choices.uid = identity.uid
        if recipe.steps.generatesName { choices.randoms = choices.randoms.dropLast() + [identity.seed] }
        return (choices, identity)
    }

    /// Takes the steps that no recipe can replace, and returns what to store with the object.
    ///
    /// - Returns: nil, before any step, if a mutating webhook or policy selects the object.
    private func admit(_ object: EncodedObject, _ steps: RecipeRecorder.Steps, _ operation: Operation)
        async throws(APIError)
        -> ObjectStorage.Companions?
    {
        func record() throws(APIError) {
            for measurement in steps.measurements { measurement(admission.metrics) }
            guard let audit = operation.audit else { return }
            if steps.recordsBody { _ = try decode(operation) }
            for (key, value) in steps.annotations { audit.annotate(key, value) }
        }
        if steps.excluded.isEmpty, steps.plugins.isEmpty, quotas(for: operation).isEmpty {
            try record()
            return ObjectStorage.Companions()
        }
        let request: AdmissionRequest = try admissionRequest(Proposal(object.tree()), operation)
        if steps.excluded.contains(where: { $0.mayInclude(request) }) { return nil }
        try record()
        if !steps.plugins.isEmpty { try await Admission.validate(request, by: steps.plugins) }
        do throws(StoreError) {
            return try companions(of: request.object, replacing: request.old, nil, operation)
        } catch {
            throw APIError(store: error)
        }
    }

    #if DEBUG
        /// Whether admission reads the same objects as at a generation.
        private func isUnchanged(since generation: UInt64) async -> Bool {
            // The general path may have read a change that the generation does not count yet.
            let read: Revision = storage.revision
            while hub.progress.offered < read, hub.problem == nil { await Task.yield() }
            return hub.generation == generation && hub.problem == nil
        }

        /// Traps if the general path has another result.
        private func compare(
            _ object: EncodedObject, withGeneralPath write: ScannedWrite, _ operation: Operation,
            _ choices: ServerChoices
        ) async {
            let expected: RecipeRecorder.Result? = await RecipeRecorder.run(
                operation, at: write.now(write.variables), choices, in: self)
            guard expected?.object.bytes != object.bytes, await isUnchanged(since: write.generation) else { return }
            func json(_ object: EncodedObject?) -> String {
                String(decoding: object?.responseJSON(at: 1) ?? Array("an error or a warning".utf8), as: UTF8.self)
            }
            preconditionFailure("a recipe gives \(json(object)), and the general path \(json(expected?.object))")
        }
    #endif
}

extension [UInt8] {
    /// A text in the metadata of a filled template, whose bytes are valid; empty if it is absent.
    fileprivate func metadataText(_ number: Int) -> String {
        withRawSpan { try? ObjectCodec.text(at: [1, number], of: $0) } ?? ""
    }
}
