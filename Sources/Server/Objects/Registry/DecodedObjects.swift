import APIErrors
import StoreCore
import Synchronization
import Wire

/// Decoded versions of small objects that many writes read, such as namespaces and service accounts.
final class DecodedObjects: Sendable {
    private static let countMax = 1024
    /// The encoded size up to which an object is kept.
    private static let bytesMax = 2048

    private let objects = Mutex<[[UInt8]: (revision: Revision, tree: Message)]>([:])

    /// Returns the object at a key, which is decoded only if it has changed since the last call.
    ///
    /// - Parameter entry: The current version.
    func tree(_ key: [UInt8], _ entry: ObjectStorage.Entry, as type: MessageType) throws(APIError) -> Message {
        // What a batch has written has no revision yet by which it could be known.
        guard case .stored = entry else {
            return try EncodedObject(type: type, bytes: entry.value, revision: entry.revision).tree()
        }
        if let known = objects.withLock({ $0[key] }), known.revision == entry.revision { return known.tree }
        let tree = try EncodedObject(type: type, bytes: entry.value, revision: entry.revision).tree()
        guard entry.valueBytes <= Self.bytesMax else { return tree }
        objects.withLock { objects in
            if objects.count >= Self.countMax { objects.removeAll() }
            objects[key] = (entry.revision, tree)
        }
        return tree
    }
}
