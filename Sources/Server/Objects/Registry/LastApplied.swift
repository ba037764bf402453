import Kubernetes
import Wire

/// The annotation that contains the configuration of the last client-side `kubectl apply`.
///
/// Server-side apply by kubectl updates it, so that users can return to client-side apply.
package enum LastApplied {
    package static let annotation = "kubectl.kubernetes.io/last-applied-configuration"
    /// The manager name of kubectl's server-side apply.
    private static let kubectl = "kubectl"
    /// The limit for names and values of all annotations of an object.
    private static let annotationsBytesMax = 256 * 1024

    /// Returns the fields that client-side `kubectl apply` set and that are unchanged since. kubectl owns them.
    static func fields(of object: Message?, for manager: FieldManager) -> FieldSet {
        guard manager.name == kubectl, let object, let text = object.metadata.annotations[annotation],
            case .map(let written)? = try? Value(json: Array(text.utf8)),
            written["apiVersion"] == .string(manager.apiVersion),
            let applied = try? AppliedConfiguration(json: Array(text.utf8), written, as: object.type)
        else { return FieldSet() }
        return applied.fieldsUnchanged(in: object)
    }

    /// Updates the annotation after server-side apply by kubectl, if the object has it.
    static func update(_ object: inout Message, to applied: ValueMap, by manager: FieldManager) {
        guard manager.name == kubectl, !(object.metadata.annotations[annotation] ?? "").isEmpty else { return }
        var applied = applied
        if case .map(var metadata)? = applied["metadata"], case .map(var annotations)? = metadata["annotations"] {
            annotations[annotation] = nil
            metadata["annotations"] = .map(annotations)
            applied["metadata"] = .map(metadata)
        }
        var annotations = object.metadata.annotations
        annotations[annotation] = String(decoding: Value.map(applied).json, as: UTF8.self) + "\n"
        let bytes = annotations.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        if bytes > annotationsBytesMax { annotations[annotation] = nil }
        object.metadata.annotations = annotations
    }
}
