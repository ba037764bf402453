import APIErrors
import Store
import StoreCore

// In a cluster with several members, this one may be behind. A read without a resourceVersion returns the newest state
// of the cluster. A read with one returns a state that is at least as new.

extension Registry {
    /// Executes `operation` on the local state if that is new enough for the client, else after the member has caught
    /// up with the newest state.
    ///
    /// A change is first tried on the leader's local state, which is usually the newest. It can be outdated: the
    /// leader's own disk may be slower than a majority of the others, or it may have lost its leadership. The write of
    /// an object compares revisions, so an outdated read causes a conflict. A result that depends only on reads is
    /// discarded, and the operation is repeated on the newest state. As in Kubernetes, an update that changes nothing is
    /// repeated only if its object was outdated.
    func executeOnNewest(_ action: Action, _ operation: Operation) async throws(APIError) -> Outcome {
        if operation.verb == .watch, operation.channel != .component, cutOffProblem != nil { throw .cutOff }
        if case .batch(let batch) = storage, let name = operation.name {
            return try await batch.relying(on: key(operation, name: name)) { () async throws(APIError) in
                try await executeWithinBudget(action, operation)
            }
        }
        guard storage.mayBeBehind else { return try await executeWithinBudget(action, operation) }
        guard isContent(operation) else {
            try await confirmNewest()
            return try await executeWithinBudget(action, operation)
        }
        guard operation.verb.isChange else { return try await executeWithinBudget(action, operation) }
        let known = storage.revision
        let answer: Result<Outcome, APIError>
        do throws(APIError) { answer = .success(try await executeWithinBudget(action, operation)) } catch {
            answer = .failure(error)
        }
        guard answer.isOfReading(known) else { return try answer.get() }
        try await confirmNewest()
        if case .objects = action, case .success(.object(let object, _)) = answer, try isCurrent(object, operation) {
            return try answer.get()
        }
        return try await executeWithinBudget(action, operation)
    }

    /// Whether an update or a patch has returned the version that is stored now.
    private func isCurrent(_ object: EncodedObject, _ operation: Operation) throws(APIError) -> Bool {
        guard operation.verb == .update || operation.verb == .patch, !operation.write.isDryRun,
            let name = operation.name
        else { return false }
        do throws(StoreError) {
            return try hub.store.uncheckedHead(of: key(operation, name: name))?.revision == object.revision
        } catch {
            throw APIError(store: error)
        }
    }

    /// - Throws: 504 if `resourceVersion` is newer than this member's state.
    func checkIsReached(_ resourceVersion: String) throws(APIError) {
        let now = storage.revision
        guard let asked = try Self.revision(resourceVersion), asked > now else { return }
        throw .futureResourceVersion(asked.number, current: now.number)
    }

    /// Whether this member decides about writes, and gives each change of a transaction its own revision, unlike etcd.
    package var writesInSequence: Bool { !hub.store.isCopy && (!storage.mayBeBehind || storage.isDeciding) }

    package func confirmNewest() async throws(APIError) {
        do throws(StoreError) { try await storage.confirmNewest() } catch {
            throw APIError(store: error)
        }
    }

    private func isContent(_ operation: Operation) -> Bool {
        switch operation.verb {
        case .get, .list, .watch:
            // An invalid resourceVersion is refused where it is parsed.
            guard let number = UInt64(operation.list.resourceVersion) else { return false }
            return number <= UInt64(storage.revision.number)
        case .create, .update, .patch, .delete: return storage.isDeciding
        case .deletecollection: return false  // It starts with a list.
        }
    }
}

extension Operation.Verb {
    package var isChange: Bool {
        switch self {
        case .get, .list, .watch: false
        case .create, .update, .patch, .delete, .deletecollection: true
        }
    }
}

extension Result<Outcome, APIError> {
    /// Whether the operation wrote nothing and its result depends only on reads. `known` is the revision before it.
    fileprivate func isOfReading(_ known: Revision) -> Bool {
        switch self {
        case .success(.object(let object, _)): object.revision <= known && !object.isRemoved
        case .success: false
        // Errors of the store have other codes.
        case .failure(let error): (400..<500).contains(error.code) && error.code != 413 && error.code != 429
        }
    }
}
