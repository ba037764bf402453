import APIClient
import Controllers
import Store
import StoreCore

/// The controllers' timers in the store's own log. Like the members' records, they are not objects.
struct LogTimerStore: TimerStore {
    private static let prefix: [UInt8] = Array("/timers/".utf8)

    let store: Store

    func read() async throws -> [TimerRecord] {
        try await store.confirmNewest()
        return try store.range(RangeQuery(.prefix(Self.prefix))).entries.map { entry in
            TimerRecord(
                name: String(decoding: entry.key.dropFirst(Self.prefix.count), as: UTF8.self), bytes: entry.value,
                revision: ResourceVersion(entry.modRevision))
        }
    }

    func write(_ changes: [String: [UInt8]]) async throws {
        let operations: [Transaction.Operation] = changes.map { name, bytes in
            let key: [UInt8] = Self.prefix + name.utf8
            return bytes.isEmpty ? .delete(.key(key)) : .put(key: key, value: bytes)
        }
        _ = try await store.propose(Transaction(then: operations))
    }

    /// Tells `clock` the state of this member's store, until the task is cancelled.
    func feed(_ clock: ListeningClock, _ time: any TimeSource) async {
        while true {
            clock.record(ResourceVersion(store.revision), hasQuorum: store.memberStatus?.leader != nil)
            do { try await time.sleep(for: .milliseconds(500)) } catch { return }
        }
    }
}

extension ResourceVersion {
    fileprivate init(_ revision: Revision) { self.init(UInt64(clamping: revision.number)) }
}
