import APIErrors
import Kubernetes
import Wire

// A run may delete a Job, and then create one of the same name. If the run is resumed, that create is not executed again, so
// the delete must spare its object. The uid of an object tells which operation of a run has created it.

extension Registry {
    /// Returns the outcome of an operation whose object a later operation of its run has created; nil for other operations.
    ///
    /// - Throws: ``APIError/precedesCreate`` unless such an operation is a delete, whose own object is gone.
    func outcomeBeforeLaterCreate(_ operation: Operation) throws(APIError) -> Outcome? {
        guard let place = operation.write.runPlace, let name = operation.name,
            let found = try find(operation, name: name)
        else { return nil }
        let metadata: MetaV1.ObjectMeta = try found.tree().metadata
        guard let later = RepeatedCreate.place(in: metadata.uid, after: place) else { return nil }
        let id: RequestID = RequestID(later.text, in: later.run, index: later.index)
        let identity: RepeatedCreate = RepeatedCreate(
            id, name: name, prefix: metadata.generateName, randomUID: metadata.uid, operation)
        guard identity.uid == metadata.uid else { return nil }
        guard operation.verb == .delete else { throw .precedesCreate }
        return .tree(MetaV1.Status { $0.status = "Success" }.tree, status: 200)
    }
}

extension APIError {
    static let precedesCreate: APIError = APIError(
        code: 504, reason: .timeout,
        message: "the operation may have taken effect before, and was not repeated: a later operation of its run has "
            + "created this object; use a new run ID to change it")
}
