import Etcd
import StoreCore

/// The data of an etcd between two restores.
final class SimulatedEtcd {
    typealias Entries = [[UInt8]: EtcdEntry]

    struct Write {
        /// The mod revision that the first key must have.
        var expected: Int64?
        /// A nil value deletes.
        var changes: [(key: [UInt8], value: [UInt8]?)]
    }

    /// The watched keys, by revision.
    private(set) var log: [(entries: Entries, events: [EtcdChanges.Change])] = [([:], []), ([:], [])]
    var compacted: Int64 = 0

    var revision: Int64 { Int64(log.count - 1) }

    func restored(at backup: Int64) -> SimulatedEtcd {
        let etcd = SimulatedEtcd()
        etcd.log = Array(log[...Int(backup)])
        etcd.compacted = min(compacted, backup)
        return etcd
    }

    /// Ignores compaction.
    subscript(revision: Int64) -> Entries? { revision <= self.revision ? log[Int(revision)].entries : nil }

    func read(at revision: Int64) -> Result<Entries, EtcdError> {
        guard revision >= compacted else { return .failure(.compacted) }
        return self[revision].map { .success($0) } ?? .failure(.future)
    }

    func events(after old: Int64, through new: Int64) -> [EtcdChanges.Change] {
        log[Int(old) + 1..<Int(new) + 1].flatMap(\.events)
    }

    func writeUnwatchedKey() { log.append((log[log.count - 1].entries, [])) }

    /// Returns the changes; nil if the comparison fails.
    func execute(_ write: Write) -> [EtcdChanges.Change]? {
        var entries = log[log.count - 1].entries
        if let expected = write.expected, entries[write.changes[0].key]?.modRevision ?? 0 != expected { return nil }
        var events: [EtcdChanges.Change] = []
        for (key, value) in write.changes where value != nil || entries[key] != nil {
            var entry = EtcdEntry()
            entry.key = key
            entry.modRevision = revision + 1
            if let value {
                entry.value = value
                entry.createRevision = entries[key]?.createRevision ?? entry.modRevision
                entry.version = (entries[key]?.version ?? 0) + 1
            }
            entries[key] = value == nil ? nil : entry
            events.append(EtcdChanges.Change(entry, isDeletion: value == nil))
        }
        if !events.isEmpty { log.append((entries, events)) }
        return events
    }
}

extension ReceivedChange {
    init(_ entry: EtcdEntry) {
        self.init(
            key: entry.key, value: entry.value, createRevision: Revision(entry.createRevision),
            modRevision: Revision(entry.modRevision), version: entry.version)
    }

    init(event: EtcdChanges.Change) {
        self =
            event.isDeletion
            ? Self(deletionOf: event.entry.key, at: Revision(event.entry.modRevision)) : Self(event.entry)
    }

    var event: EtcdChanges.Change {
        var entry = EtcdEntry()
        entry.key = key
        entry.value = value ?? []
        entry.createRevision = createRevision.number
        entry.modRevision = modRevision.number
        entry.version = version
        return EtcdChanges.Change(entry, isDeletion: value == nil)
    }
}
