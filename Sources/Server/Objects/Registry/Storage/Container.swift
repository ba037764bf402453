import StoreCore
import Wire

/// The namespace or the CustomResourceDefinition of a new object.
///
/// The store creates the object only if its containers are still the same ones, and are not being deleted. Whoever empties
/// a container therefore finds all of its objects.
struct Container: Sendable {
    let key: [UInt8]
    let uid: String
    /// Of a version that was not being deleted.
    let revision: Revision

    var compare: Compare { Compare(key, passing: Array(uid.utf8), at: revision) }
}

extension Registry {
    /// The function for `StoreOptions.passes`: whether a stored object has this UID, and is not being deleted.
    public static func isOpenContainer(_ object: [UInt8], _ uid: [UInt8]) -> Bool {
        // The writer reads an unreadable container again, and reports it.
        guard let header = try? ObjectHeader(object) else { return false }
        return !header.isBeingDeleted && header.uid.utf8.elementsEqual(uid)
    }
}
