import APIErrors
import Kubernetes
import Wire

extension Operation {
    /// Rejects a protobuf body with a string that is not UTF-8. Kubernetes stores those bytes, and Martlet cannot.
    ///
    /// An Event or a status can quote any output of a program, and a deletion must be able to finish. These get a warning,
    /// and are stored as Kubernetes shows them in JSON. A review is not stored.
    ///
    /// - Parameter field: As ``DecodedObject/replacedField``.
    package func checkText(of object: Message, replacedIn field: String?) throws(APIError) {
        guard let field, !object.type.isReview else { return }
        let problem: String = "\(field) has text that is not UTF-8"
        guard
            object.type.kind == "Event" || subresource?.name == "status"
                || verb == .update && object.type.hasObjectMeta && object.metadata.isBeingDeleted
        else {
            throw .badRequest(
                "\(problem), which Martlet cannot store: put the bytes into a binary field, such as a Secret's data or "
                    + "a ConfigMap's binaryData, or encode them")
        }
        warnings.add(Diagnostic(.suspicious, field: field, text: "\(problem): each invalid byte is stored as U+FFFD"))
    }
}
