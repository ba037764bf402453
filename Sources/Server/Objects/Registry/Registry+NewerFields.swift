import APIErrors
import Kubernetes
import Wire

extension Registry {
    /// Refuses an update that would erase a field which a newer member has stored.
    ///
    /// Once all members run one build, as after a rollback, nobody could update such an object, so it loses the field.
    /// Nor does the field hold up a deletion.
    func checkFieldsAreKnown(in current: CurrentObject) throws(APIError) {
        let stored = current.stored
        // A tree keeps its bytes only if it knows all their fields.
        guard !stored.type.isCustom, !current.tree.isEncoded, environment.otherMembers?.haveOtherBuilds == true,
            !current.tree.metadata.isBeingDeleted
        else { return }
        let (inspection, _) = Inspection.read(stored.bytes, stored.bytes.indices, as: stored.type)
        guard inspection.fields.contains(where: { $0.name == nil }) else { return }
        throw .serviceUnavailable(
            "\(stored.type.kind) \(current.tree.metadata.name) has fields that this member does not know: "
                + "update it at a newer member, or finish the upgrade")
    }
}
