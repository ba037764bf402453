import Etcd
import Store
public import StoreCore
import Synchronization

// How reads and writes wait until the copy has a revision of etcd.

extension EtcdFollower {
    /// For the copy to get a revision that etcd has. Reads and writes fail after it.
    private static let arrivalTimeout = Duration.seconds(5)
    /// If nothing arrives for as long, the revision may be one of keys that are not watched.
    private static let attendanceInterval = Duration.milliseconds(20)

    /// Returns when the copy has a revision of etcd.
    ///
    /// - Parameter mayBeOfOthers: Whether the revision may be one of keys that are not watched.
    /// - Throws: ``StoreError/noLeader`` if it does not arrive in time.
    func reach(_ revision: Int64, mayBeOfOthers: Bool = false) async throws(StoreError) {
        guard copy.revision.number < revision else { return }
        let end = ContinuousClock.now + Self.arrivalTimeout
        await withCheckedContinuation { continuation in
            let (isThere, needsAttendant) = state.withLock { state in
                guard let copy = state.copy, copy.revision.number < revision else { return (true, false) }
                state.waiters.append(
                    Waiter(revision: revision, end: end, mayBeOfOthers: mayBeOfOthers, continuation: continuation))
                defer { state.hasAttendant = true }
                return (false, !state.hasAttendant)
            }
            if isThere { continuation.resume() }
            if needsAttendant { Task { await self.attend() } }
        }
        guard copy.revision.number < revision else { return }
        // The watch is silent: another connection may do better.
        record(problem: .unavailable("no changes arrive"))
        await state.withLock { $0.endWatch }?()
        throw .noLeader
    }

    /// Looks after those who wait for the copy, until nobody does.
    private func attend() async {
        var before = Revision.none
        var mark = (revision: Int64(0), end: ContinuousClock.now)
        while true {
            do { try await Task.sleep(for: Self.attendanceInterval) } catch {}
            let (now, revision) = (ContinuousClock.now, copy.revision)
            let (late, isMarkNeeded, isDone) = state.withLock { state in
                let late = state.waiters.filter { $0.end <= now }
                state.waiters.removeAll { $0.end <= now }
                state.hasAttendant = !state.waiters.isEmpty
                return (late, state.waiters.contains { $0.mayBeOfOthers }, state.waiters.isEmpty)
            }
            for waiter in late { waiter.continuation.resume() }
            if isDone { return }
            // One that is on its way may be enough.
            if isMarkNeeded, revision == before, revision.number >= mark.revision || now >= mark.end {
                mark = (await writeMark(), now + Self.markTimeout)
            }
            before = revision
        }
    }

    static func markKey(_ keys: EtcdKeys) -> [UInt8] { keys.prefix + Array("martlet/position".utf8) }

    private static let markTimeout = Duration.seconds(1)

    /// Writes an entry that the watch reports, so that the copy gets a revision of keys that are not watched.
    ///
    /// - Returns: Its revision; 0 if it could not be written, which those who wait for it notice.
    private func writeMark() async -> Int64 {
        var transaction = EtcdTransaction()
        transaction.operations = [.put(key: Self.markKey(objects.keys), value: [])]
        do throws(EtcdError) { return try await client.execute(transaction).revision } catch { return 0 }
    }

    public func confirmNewest() async throws(StoreError) {
        let answer = await withCheckedContinuation { reader in
            let isFirst = state.withLock { state in
                let isFirst = state.readers == nil
                if isFirst { state.readers = [reader] } else { state.readers?.append(reader) }
                return isFirst
            }
            if isFirst { Task { await self.ask() } }
        }
        try await reach(answer.get(), mayBeOfOthers: true)
        record(problem: nil)
    }

    /// Asks etcd for its revision while there are readers, once for all who have come before the question. Later ones
    /// may have seen later writes.
    private func ask() async {
        while true {
            let readers = state.withLock { state in
                let readers = state.readers ?? []
                state.readers = readers.isEmpty ? nil : []
                return readers
            }
            if readers.isEmpty { return }
            do throws(EtcdError) {
                let revision = try await client.newestRevision()
                for reader in readers { reader.resume(returning: .success(revision)) }
            } catch {
                record(problem: error)
                // Those who have come meanwhile would wait as long again.
                let later = state.withLock { state in
                    defer { state.readers = [] }
                    return state.readers ?? []
                }
                for reader in readers + later { reader.resume(returning: .failure(StoreError(error))) }
            }
        }
    }
}
