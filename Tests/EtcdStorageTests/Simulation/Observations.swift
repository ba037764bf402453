import Etcd
import StoreCore
import StoreHistory

/// What clients have seen, for the store's history checker.
///
/// A restore takes acknowledged writes back, so each restore begins a new history, with the writes of its backup. A
/// write belongs to the history of the etcd that has executed it.
final class Observations {
    final class Record {
        var operation: ClientOperation
        var etcd: SimulatedEtcd
        /// Of an executed write.
        var events: [EtcdChanges.Change] = []

        init(_ operation: ClientOperation, _ etcd: SimulatedEtcd) {
            self.operation = operation
            self.etcd = etcd
        }
    }

    private static let keys = KeyRange.prefix(Array("/".utf8))
    private var records: [Record] = []
    private var etcds: [SimulatedEtcd] = []
    private var moments: Int64 = 0

    private func now() -> Moment {
        moments += 1
        return Moment(moments)
    }

    func beginHistory(of etcd: SimulatedEtcd) {
        etcds.append(etcd)
        for (_, events) in etcd.log where !events.isEmpty {
            let record = begin(
                .init(changes: events.map { ($0.entry.key, $0.isDeletion ? nil : $0.entry.value) }), etcd)
            record.events = events
            end(record, succeeded: true, at: events[0].entry.modRevision)
        }
    }

    private func begin(_ call: Call, _ etcd: SimulatedEtcd) -> Record {
        let record = Record(ClientOperation(client: records.count, call, invoked: now()), etcd)
        records.append(record)
        return record
    }

    func begin(_ write: SimulatedEtcd.Write, _ etcd: SimulatedEtcd) -> Record {
        let compares = write.expected.map { [Compare(write.changes[0].key, .equal, .modRevision(Revision($0)))] }
        let operations: [Transaction.Operation] = write.changes.map { key, value in
            value.map { .put(key: key, value: $0) } ?? .delete(.key(key))
        }
        return begin(.transact(Transaction(if: compares ?? [], then: operations)), etcd)
    }

    func beginRead(_ etcd: SimulatedEtcd) -> Record {
        begin(.range(RangeQuery(Self.keys), isSerializable: false), etcd)
    }

    func end(_ record: Record, _ reply: Reply) {
        record.operation.completed = now()
        record.operation.reply = reply
    }

    func end(_ record: Record, succeeded: Bool, at revision: Int64) {
        guard case .transact(let transaction) = record.operation.call else { preconditionFailure("it is a write") }
        let outcomes: [Outcome] = (succeeded ? transaction.success : []).map { operation in
            guard case .delete(let range, _) = operation else { return .put(previous: nil) }
            return .deleted(count: record.events.count { $0.entry.key == range.start }, previous: [])
        }
        end(
            record,
            .transacted(TransactionReply(revision: Revision(revision), succeeded: succeeded, outcomes: outcomes)))
    }

    func end(_ record: Record, found: SimulatedEtcd.Entries, at revision: Int64) {
        let entries = found.values.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(Self.entry)
        end(record, .found(Found(entries, count: entries.count), revision: Revision(revision)))
    }

    /// Records what a watch has delivered between two revisions.
    func watched(_ changes: [EtcdChanges.Change], after old: Int64, through new: Int64, _ etcd: SimulatedEtcd) {
        let events = changes.map {
            WatchEvent(
                $0.isDeletion
                    ? .delete(key: $0.entry.key, at: Revision($0.entry.modRevision)) : .put(Self.entry($0.entry)))
        }
        let record = begin(.watch(WatchCall(Self.keys, from: Revision(old + 1))), etcd)
        end(
            record,
            .watched(WatchRecord([.init(at: now(), .events(events)), .init(at: now(), .progress(Revision(new)))])))
    }

    func violations() -> [String] {
        etcds.flatMap { etcd in
            // Shows the checker what the writes with lost responses have done.
            watched(etcd.events(after: 1, through: etcd.revision), after: 1, through: etcd.revision, etcd)
            let history = History(
                records.filter { $0.etcd === etcd }.map(\.operation), scope: HistoryScope(keys: Self.keys))
            return HistoryCheck.violations(in: history).prefix(1).map { $0.report(of: history) }
        }
    }

    private static func entry(_ entry: EtcdEntry) -> Entry {
        Entry(
            key: entry.key, value: entry.value, createRevision: Revision(entry.createRevision),
            modRevision: Revision(entry.modRevision), version: entry.version)
    }
}
