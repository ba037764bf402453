import APIErrors
import Kubernetes
import Wire

struct LeaseHooks: KindHooks {
    /// Renews a Lease of which only the time of its renewal changes, as most writes in a large cluster do.
    ///
    /// What else is written is there already, so that it has its defaults, is valid and has an owner. The result is
    /// that of ``Registry/write(_:over:_:)``, for less.
    func shortcut(
        for proposal: Message, replacing old: Message, _ operation: Operation, _ registry: Registry
    ) async throws(APIError) -> Message? {
        // Policies and webhooks can change the object in any way.
        guard !registry.admission.hasExpressions, let manager = operation.fieldManager(.update),
            !operation.write.hasOwners,
            let renewed = LeaseRenewal(of: old, by: manager)?
                .renewed(as: proposal, at: registry.environment.now().wholeSeconds)
        else { return nil }
        var request = registry.admissionRequest(renewed, replacing: old, operation)
        try await Admission.mutate(&request)
        try await Admission.validate(request)
        return request.object
    }
}

/// A Lease whose time of renewal has one owner, who renews it.
struct LeaseRenewal {
    private let current: Message

    /// - Returns: nil if there are other owners, whom a renewal may make lose a field.
    init?(of current: Message, by manager: FieldManager) {
        let owners = current.metadata.managedFields
        guard owners.count == 1, let owner = owners.first, owner.manager == manager.name,
            owner.operation == manager.operation.rawValue, owner.apiVersion == manager.apiVersion,
            owner.subresource == manager.subresource, owner.fieldsV1?.bytes.contains(field: Self.owned) == true
        else { return nil }
        self.current = current
    }

    private static let owned = Array(#""f:renewTime":{}"#.utf8)

    /// Returns the Lease as it is after a write of `proposal`; nil if that changes more than the time of renewal.
    func renewed(as proposal: Message, at now: Timestamp) -> Message? {
        guard let old = CoordinationV1.Lease(current), var new = CoordinationV1.Lease(proposal),
            let renewTime = new.spec.renewTime, renewTime != old.spec.renewTime,
            new.tree.managedFields == nil || new.tree.managedFields == current.managedFields
        else { return nil }
        new.spec.renewTime = old.spec.renewTime
        new.tree.managedFields = current.managedFields
        new.metadata.resourceVersion = old.metadata.resourceVersion
        guard new == old else { return nil }
        new.spec.renewTime = renewTime
        new.metadata.managedFields[0].time = now
        return new.tree
    }
}

extension [UInt8] {
    /// Whether the bytes contain a member of an object, as this program writes it.
    fileprivate func contains(field: [UInt8]) -> Bool {
        guard let first = field.first, count >= field.count else { return false }
        return (0...count - field.count).contains { self[$0] == first && self[$0..<$0 + field.count] == field[...] }
    }
}
