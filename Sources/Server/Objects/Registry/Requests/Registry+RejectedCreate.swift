package import APIErrors
import Authentication
import StoreCore

// A batch may have a Job that a policy rejects, and then a change of the policy's parameters. If the batch is sent again,
// the Job must not be admitted. So its rejection is stored before the operations of other kinds begin.

extension Registry {
    /// Executes an operation, and stores its rejection if it is a create whose ID asks for that.
    package func executeRecordingRejection(_ action: Action, _ operation: Operation) async throws(APIError) -> Outcome {
        do throws(APIError) { return try await execute(action, operation) } catch {
            guard let (series, index) = operation.write.requestID?.rejection, error.isFinalRejection else {
                throw error
            }
            let key: [UInt8] = series.keys(of: operation.caller.name).mark(of: index)
            do throws(StoreError) {
                if try storage.get(key) == nil { _ = try await storage.put(key, [], expecting: .none) }
            } catch let failure {
                // A conflict means that another attempt has stored it.
                guard case .conflict = failure else { throw APIError(store: failure) }
            }
            throw error
        }
    }

    func checkWasNotRejected(_ id: RequestID, _ operation: Operation) throws(APIError) {
        guard let (series, index) = id.rejection else { return }
        let keys: RequestSeries.Keys = series.keys(of: operation.caller.name)
        if try entry(at: keys.mark(of: index)) != nil { throw .rejectedBefore }
        if let key = keys.record, let found = try entry(at: key), RunRecord(found.value).contains(index) {
            throw .rejectedBefore
        }
    }
}

extension APIError {
    fileprivate static let rejectedBefore = APIError(
        code: 409, reason: .conflict,
        message: "the create was rejected when its batch was first sent: send it in a new batch to try it again")

    fileprivate var isFinalRejection: Bool {
        !isStoreInterruption && code != 429 && (details?.retryAfterSeconds ?? 0) == 0 && self != .usedRequestID
            && self != .rejectedBefore
    }
}
