import Manifests
import Wire

extension FieldChange {
    /// Returns the fields in which two stored versions of an object differ, or those of a new object.
    package static func all(from old: Manifest?, to new: Manifest) -> [FieldChange] {
        guard let old else { return ObjectComparison(adding: ObjectVersion(new, type: nil)).changes }
        let type: MessageType? = Schema.kind(new.identity.apiVersion, new.identity.kind)
        return ObjectComparison(from: ObjectVersion(old, type: type), to: ObjectVersion(new, type: type)).changes
    }
}
