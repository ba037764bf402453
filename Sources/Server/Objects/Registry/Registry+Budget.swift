import APIErrors
import Wire

extension Registry {
    /// Gives each write its own ``Budget``. Reads and deletions have none, so that they work on every stored object.
    func executeWithinBudget(_ action: Action, _ operation: Operation) async throws(APIError) -> Outcome {
        switch operation.verb {
        case .create, .update, .patch:
            try await Budget.request { () async throws(APIError) in try await executeHere(action, operation) }
        case .get, .list, .watch, .delete, .deletecollection:
            try await Budget.suspended { () async throws(APIError) in try await executeHere(action, operation) }
        }
    }
}
