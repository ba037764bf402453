import Caching
import Store
import StoreCore
import Synchronization
import Wire

/// Finds the earlier changes of one node's objects, or of objects with one name, for watches that resume.
///
/// After a failover, all kubelets need the same part of the log. The first one reads it, and the others read only their
/// own changes. The log's history never changes, so nothing has to be invalidated.
final class ChangeIndex: Sendable {
    /// What a watch selects.
    struct Query: Sendable {
        fileprivate let type: MessageType
        /// Nil for a selection by name.
        fileprivate let nodePath: FieldPath?
        fileprivate let hash: Int

        /// Nil for a watch that may need most changes.
        init?(_ interest: SessionIndex.Interest, of type: MessageType) {
            self.type = type
            switch interest {
            case .all, .namespace, .label: return nil
            case .name(let name, _):
                nodePath = nil
                hash = name.hashValue
            case .node(let node):
                guard !node.isEmpty, let path = FieldPath(NodePodIndex.nodeField, in: type) else { return nil }
                nodePath = path
                hash = node.hashValue
            }
        }
    }

    private struct Key: Hashable {
        let collection: [UInt8]
        let isByNode: Bool
        let number: Int64
    }

    struct Change: Sendable {
        let key: [UInt8]
        let revision: Revision
        /// Whether the object is known to be on the same node before and after.
        let staysOnNode: Bool
        /// Of the name, or of the new and the old node. Nil for a version that cannot be read, which concerns all watches.
        fileprivate let hashes: (Int?, Int?)

        fileprivate func concerns(_ query: Query) -> Bool {
            hashes.0 ?? query.hash == query.hash || hashes.1 ?? query.hash == query.hash
        }
    }

    /// The changes in a part of ``blockRevisions`` revisions, in order.
    private struct Block {
        var after: Revision
        var through: Revision
        var changes: [Change] = []
    }

    private static let blockRevisions: Int64 = 512

    private let blocks: Mutex<BoundedCache<Key, Block>> = Mutex(BoundedCache(bytesMax: 16 << 20))

    /// How often the log was searched.
    var searchCount: Int { blocks.withLock { $0.insertionCount } }

    /// Returns the next changes that the watch may need, and the revision up to which they are complete.
    func find(_ query: Query, after: Revision, through last: Revision, _ hub: WatchHub) throws(StoreError)
        -> (changes: [Change], through: Revision)
    {
        let range = hub.range(of: query.type, namespace: nil)
        let key = Key(
            collection: range.start, isByNode: query.nodePath != nil, number: after.number / Self.blockRevisions)
        let through = min(last, Revision((key.number + 1) * Self.blockRevisions))
        var block = Block(after: after, through: after)
        if let known = blocks.withLock({ $0.value(for: key) }), after <= known.through { block = known }
        if after < block.after || block.through < through {
            block.changes =
                try Self.changes(query, in: range, after: after, through: block.after, hub) + block.changes
                + Self.changes(query, in: range, after: block.through, through: through, hub)
            block.after = min(after, block.after)
            block.through = max(through, block.through)
            let bytes = block.changes.reduce(key.collection.capacity) { $0 + $1.key.count + 128 }
            blocks.withLock { [block] in $0.insert(block, for: key, bytes: bytes) }
        }
        let found = block.changes.filter { $0.concerns(query) && $0.revision > after && $0.revision <= through }
        return (found, through)
    }

    private static func changes(_ query: Query, in range: KeyRange, after: Revision, through: Revision, _ hub: WatchHub)
        throws(StoreError) -> [Change]
    {
        guard after < through else { return [] }
        let known = hub.readability
        let batch = try hub.store.events(
            in: range, after: after, through: through, limit: .max, previousValues: query.nodePath != nil)
        return batch.events.map { event in
            let key = event.entry.key
            guard let path = query.nodePath else {
                let hash = hub.layout.objectName(of: key).name.hashValue
                return Change(key: key, revision: event.revision, staysOnNode: false, hashes: (hash, hash))
            }
            func node(of version: StoredEntry?) -> String? {
                guard let version else { return "" }
                return version.withValue { bytes in
                    guard known.problem(of: bytes, as: query.type, version.modRevision) == nil else { return nil }
                    return path.text(in: bytes)
                }
            }
            let new = node(of: event.isDelete ? nil : event.entry)
            let old = node(of: event.previous)
            return Change(
                key: key, revision: event.revision, staysOnNode: new?.isEmpty == false && new == old,
                hashes: (new?.hashValue, old?.hashValue))
        }
    }
}
