import StoreCore
import Synchronization
import Wire

/// Decoded versions of small objects that many writes read, such as namespaces and service accounts.
final class DecodedObjects: Sendable {
    private struct Version {
        let key: [UInt8]
        let revision: Revision
        let tree: Message
    }

    private static let countMax = 1024
    /// The encoded size up to which an object is kept.
    private static let bytesMax = 2048

    /// By the fingerprint of their keys.
    private let versions = Mutex<[UInt64: Version]>([:])

    /// Returns the object at a key, which is decoded only if it has changed since the last call.
    ///
    /// - Parameter entry: The current version.
    func tree<Failure>(
        _ key: [UInt8], _ entry: ObjectStorage.Entry, decode: () throws(Failure) -> Message
    ) throws(Failure) -> Message {
        // What a batch has written has no revision yet by which it could be known.
        guard case .stored = entry, entry.valueBytes <= Self.bytesMax else { return try decode() }
        let place: UInt64 = key.fingerprint
        if let known = versions.withLock({ $0[place] }), known.revision == entry.revision,
            known.key.hasSameBytes(as: key)
        {
            return known.tree
        }
        let tree: Message = try decode()
        versions.withLock { versions in
            if versions.count >= Self.countMax { versions.removeAll() }
            versions[place] = Version(key: key, revision: entry.revision, tree: tree)
        }
        return tree
    }
}
