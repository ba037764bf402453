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

    /// Returns when the copy is proven on the connection in use, and has a revision of etcd.
    ///
    /// - Parameter mayBeOfOthers: Whether the revision may be one of keys that are not watched.
    /// - Throws: ``StoreError/upstream(reason:)`` if it does not arrive in time.
    func reach(_ revision: Int64, mayBeOfOthers: Bool = false) async throws(StoreError) {
        let connection = client.newestConnection
        let (isThere, refusal) = state.withLock { ($0.has(revision, ofConnection: connection), $0.refusal) }
        if let refusal { throw .upstream(reason: refusal) }
        guard !isThere else { return }
        if await wait(for: revision, ofConnection: connection, mayBeOfOthers: mayBeOfOthers) { return }
        if let refusal = state.withLock({ $0.refusal }) { throw .upstream(reason: refusal) }
        if problem == nil { record(problem: .unavailable("changes do not arrive in time")) }
        await state.withLock { $0.takeEndOfSilentWatch(after: Self.arrivalTimeout) }?()
        throw StoreError(.unavailable(problem ?? "changes do not arrive in time"))
    }

    /// Returns whether the revision arrived in time. The result holds even if the connection is replaced before the
    /// caller runs again.
    func wait(for revision: Int64, ofConnection connection: Int, mayBeOfOthers: Bool) async -> Bool {
        let end: ContinuousClock.Instant = .now + Self.arrivalTimeout
        return await withCheckedContinuation { continuation in
            let (isThere, needsAttendant) = state.withLock { state in
                guard !state.has(revision, ofConnection: connection) else { return (true, false) }
                state.waiters.append(
                    Waiter(
                        revision: revision, connection: connection, end: end, mayBeOfOthers: mayBeOfOthers,
                        continuation: continuation))
                defer { state.hasAttendant = true }
                return (false, !state.hasAttendant)
            }
            if isThere { continuation.resume(returning: true) }
            if needsAttendant { Task { await self.attend() } }
        }
    }

    /// Wakes those for whom the copy is new enough.
    func wakeWaiters() {
        let woken = state.withLock { state -> [Waiter] in
            guard !state.waiters.isEmpty else { return [] }
            let (revision, connection) = (state.copy?.revision.number ?? 0, state.provenConnection)
            func isDone(_ waiter: Waiter) -> Bool { waiter.revision <= revision && waiter.connection <= connection }
            defer { state.waiters.removeAll(where: isDone) }
            return state.waiters.filter(isDone)
        }
        for waiter in woken { waiter.continuation.resume(returning: true) }
    }

    /// Returns when the copy has everything that etcd has now. Waits as long as changes arrive.
    public func waitUntilCurrent() async throws(StoreError) {
        while true {
            let began = ContinuousClock.now
            do throws(StoreError) { return try await confirmNewest() } catch {
                guard state.withLock({ $0.refusal == nil && ($0.isReceiving || $0.lastProgress > began) }) else {
                    throw error
                }
            }
        }
    }

    /// Looks after those who wait for the copy, until nobody does.
    private func attend() async {
        var before = Revision.none
        var mark = (revision: Int64(0), end: ContinuousClock.now)
        while true {
            do { try await Task.sleep(for: Self.attendanceInterval) } catch {}
            let (now, revision) = (ContinuousClock.now, copy.revision)
            let (late, isMarkNeeded, isDone) = state.withLock { state in
                let isRefused = state.refusal != nil
                let late = state.waiters.filter { isRefused || $0.end <= now }
                    .map { (waiter: $0, hasArrived: state.has($0.revision, ofConnection: $0.connection)) }
                state.waiters.removeAll { isRefused || $0.end <= now }
                state.hasAttendant = !state.waiters.isEmpty
                let isIdle = state.provenConnection > 0 && !state.isReceiving
                return (late, isIdle && state.waiters.contains { $0.mayBeOfOthers }, state.waiters.isEmpty)
            }
            for (waiter, hasArrived) in late { waiter.continuation.resume(returning: hasArrived) }
            if isDone { return }
            // One that is on its way may be enough.
            if isMarkNeeded, revision == before, revision.number >= mark.revision || now >= mark.end {
                mark = (await writeMark(), now + Self.markTimeout)
            }
            before = revision
        }
    }

    private static let markTimeout = Duration.seconds(1)

    /// Writes an entry that the watch reports, so that the copy gets a revision of keys that are not watched.
    ///
    /// - Returns: Its revision; 0 if it could not be written, which those who wait for it notice.
    private func writeMark() async -> Int64 {
        var transaction = EtcdTransaction()
        transaction.operations = [.put(key: objects.keys.markKey, value: [])]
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

    /// Has the copy proven again. A proxy can keep connection and watch while its etcd is restored.
    private func doubtCopy() async {
        let endWatch = state.withLock { state in
            state.provenConnection = 0
            return state.endWatch
        }
        await endWatch?()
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
                let known = copy.revision.number
                let revision = try await client.newestRevision(probing: objects.keys.markKey)
                if revision < known { await doubtCopy() }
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

extension EtcdFollower.State {
    /// Returns what ends the watch if it has been silent for too long: another connection may do better.
    ///
    /// A huge revision is silent until all of it has arrived, so each further watch gets twice the time.
    fileprivate mutating func takeEndOfSilentWatch(after limit: Duration) -> (@Sendable () async -> Void)? {
        let patience = limit * (1 << min(silentWatches, 6))
        guard let end = endWatch, !isReceiving, lastProgress.duration(to: .now) >= patience else { return nil }
        silentWatches += 1
        endWatch = nil
        return end
    }
}
