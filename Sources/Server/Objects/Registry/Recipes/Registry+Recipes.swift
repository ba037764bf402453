import APIErrors
import Kubernetes
import StoreCore
import Wire

extension Registry {
    /// Executes a create, update or patch by the recipe of a similar one.
    ///
    /// - Returns: nil if it has to take the general path. Nothing is written then.
    /// - Throws: Errors of the store.
    func followRecipe(_ operation: Operation) async throws(APIError) -> Outcome? {
        guard environment.recipeUse != .never, rehearsal == nil, case .store = storage,
            let write = ScannedWrite(operation, self), let recipe = await recipe(for: write, operation)
        else { return nil }
        var variables: Variables = write.variables
        var choices: ServerChoices = ServerChoices()
        if write.current == nil {
            choices.uid = environment.makeUID()
            for _ in 0..<recipe.randomCount { choices.randoms.append(environment.random()) }
            choices.add(to: &variables)
        }
        let revision: Revision = write.current?.revision ?? .none
        guard let bytes = recipe.stored?.filled(with: variables) ?? write.current?.bytes,
            let name = operation.name ?? bytes.withRawSpan({ try? ObjectCodec.text(at: [1, 1], of: $0) })
        else { return nil }
        var object: EncodedObject = EncodedObject(type: operation.type, bytes: bytes, revision: revision)
        object.isCanonical = true
        #if DEBUG
            await Budget.suspended { await compare(object, withGeneralPath: write, operation, choices) }
        #endif
        do throws(StoreError) {
            let key: [UInt8] = key(operation, name: name)
            if recipe.stored == nil {
                guard try !storage.isOutdated(key) else { return nil }
            } else if operation.write.isDryRun {
                if write.current == nil, try storage.get(key) != nil { return nil }
            } else {
                guard case .written(let written) = try await put(object, at: key, for: operation) else { return nil }
                object.revision = written
                if let json = recipe.json {
                    variables.append("\(written.number)", .version)
                    object.json = json.filled(with: variables)
                }
            }
        } catch {
            guard case .conflict = error else { throw APIError(store: error) }
            return nil
        }
        for measurement in recipe.measurements { measurement(admission.metrics) }
        return .object(object, status: recipe.status)
    }

    private func recipe(for write: ScannedWrite, _ operation: Operation) async -> Recipe? {
        switch recipes.advice(for: write, environment.recipeUse) {
        case .follow(let recipe): return recipe
        case .takeGeneralPath: return nil
        case .learn:
            guard let recipe = await Recipe(for: write, operation, self) else { return nil }
            recipes.add(recipe, generation: write.generation)
            return recipe
        }
    }

    #if DEBUG
        /// Whether admission reads the same objects as at a generation.
        func isUnchanged(since generation: UInt64) async -> Bool {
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
            let expected: Rehearsal.Result? = await Rehearsal.run(
                operation, over: write.current, at: write.now(write.variables), choices, in: self)
            guard expected?.object.bytes != object.bytes, await isUnchanged(since: write.generation) else { return }
            func json(_ object: EncodedObject?) -> String {
                String(decoding: object?.responseJSON(at: 1) ?? Array("an error or a warning".utf8), as: UTF8.self)
            }
            preconditionFailure("a recipe gives \(json(object)), and the general path \(json(expected?.object))")
        }
    #endif
}
