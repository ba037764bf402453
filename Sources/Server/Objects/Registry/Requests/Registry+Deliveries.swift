package import APIErrors
import Authentication
import Kubernetes
import Store
import StoreCore
import Wire

// A batch may have a Job, and then a change of the parameters of a policy that rejects or mutates Jobs. If the batch is sent
// again, its first operation must not see the second. So an operation leaves a mark in its delivery before those of other
// kinds begin: an empty one if it is rejected, and its object's name if it is an update or a patch that succeeds.
// The changes of an atomic batch share one mark, and its rejection needs none.

extension Registry {
    /// Executes an operation whose ID has a ``RequestID/rejection``, unless its delivery has its outcome.
    package func executeOncePerDelivery(_ action: Action, _ operation: Operation) async throws(APIError) -> Outcome {
        guard let (series, index) = operation.write.requestID?.rejection else {
            return try await execute(action, operation)
        }
        let key: [UInt8] = series.keys(of: operation.caller.name).mark(of: index)
        if let batch = operation.batch {
            do throws(APIError) { batch.writeLast(try unusedMark(uid: "", name: "", operation)) } catch {
                guard let name = operation.name, let mark = try entry(at: key) else { throw error }
                return .object(try earlierResult(of: operation, name: name, at: mark.revision), status: 200)
            }
            return try await execute(action, operation)
        }
        let outcome: Outcome
        do throws(APIError) {
            // A create checks its marks by itself.
            if operation.verb != .create { _ = try newMark(uid: "", name: "", operation) }
            outcome = try await execute(action, operation)
        } catch {
            if operation.verb != .create, let mark = try entry(at: key) {
                guard !mark.value.isEmpty else { throw .rejectedBefore }
                let name: String = String(decoding: mark.value, as: UTF8.self)
                return .object(try earlierResult(of: operation, name: name, at: mark.revision), status: 200)
            }
            // A repeated delete counts as done if it finds nothing.
            let isAbsent: Bool = operation.verb == .delete && error.code == 404 && error.trigger != .webhook
            // A lost connection, the call's deadline and the end of a shutdown cancel the task. Its error is then no verdict,
            // and no later operation begins.
            if !Task.isCancelled, error.isFinalRejection, !isAbsent { try await putIfAbsent(key, []) }
            throw error
        }
        // Without a change, there is no write that has the mark.
        if operation.deferred?.isTaken != true, let name = operation.name, mayMutate(updatedBy: operation) {
            try await putIfAbsent(key, Array(name.utf8))
        }
        return outcome
    }

    func checkWasNotRejected(_ id: RequestID, _ operation: Operation) throws(APIError) {
        guard let (series, index) = id.rejection else { return }
        let keys: RequestSeries.Keys = series.keys(of: operation.caller.name)
        if try entry(at: keys.mark(of: index)) != nil { throw .rejectedBefore }
        if let key = keys.record, let found = try entry(at: key), RunRecord(found.value).contains(index) {
            throw .rejectedBefore
        }
    }

    /// Returns the names, the uid and the revision of the object as the earlier attempt has left it.
    private func earlierResult(of operation: Operation, name: String, at revision: Revision) throws(APIError)
        -> EncodedObject
    {
        let stored: Operation = Conversion(of: operation.type)?.stored(operation) ?? operation
        guard let found = try object(stored, name: name, at: revision) else { throw .usedRequestID }
        return try found.withoutContent(as: operation.type)
    }

    private func mayMutate(updatedBy operation: Operation) -> Bool {
        guard operation.verb == .update || operation.verb == .patch else { return false }
        let plan: WritePlan = admission.plan(for: WriteClass(.update, operation, objectType: operation.type), self)
        return !plan.matched.mutatingPolicies.isEmpty
            || plan.matched.mutatingWebhooks.contains { $0.scope.mayInclude(namespaceOf: operation, self) }
    }

    private func putIfAbsent(_ key: [UInt8], _ value: [UInt8]) async throws(APIError) {
        do throws(StoreError) {
            if try storage.get(key) == nil { _ = try await storage.put(key, value, expecting: .none) }
        } catch {
            // A conflict means that another attempt has stored it.
            guard case .conflict = error else { throw APIError(store: error) }
        }
    }
}

extension APIError {
    fileprivate static let rejectedBefore = APIError(
        code: 409, reason: .conflict,
        message: "the operation was rejected when its batch was first sent: send it in a new batch to try it again")

    fileprivate var isFinalRejection: Bool {
        !isStoreInterruption && code != 429 && (details?.retryAfterSeconds ?? 0) == 0 && !isAboutUsedID
            && self != .rejectedBefore
    }
}
