import Etcd
import StoreCore

// How reads and writes wait until the copy is proven and has a revision of etcd.

extension FollowerCore {
    enum Purpose: Equatable, Sendable {
        case read(RequestID)
        case send(RequestID, number: Int)
        case finish(RequestID, WriteOutcome)
    }

    struct Waiter: Sendable {
        var purpose: Purpose
        var revision: Int64
        /// The copy must be proven on this connection or a later one.
        var connection: Int
        var since: Duration
    }

    struct Mark: Sendable {
        var time: Duration
        /// Nil before the response.
        var result: Result<Int64, EtcdError>?
    }

    struct Progress: Sendable {
        /// The newest revision for which a notification was requested.
        var requested: Int64 = 0
        /// A proxy may ignore all requests.
        var hasArrived: Bool = false
    }

    struct WaitState: Sendable {
        var waiters: [Waiter] = []
        var hasTimer: Bool = false
        var revisionAtLastTick: Int64?
        /// The last mark of this watch.
        var mark: Mark?
        /// Nil unless the progress notifications of this watch can be trusted.
        var progress: Progress?
    }

    /// For the copy to get a revision that etcd has. Reads and writes fail after it.
    static let arrivalTimeout: Duration = .seconds(5)
    /// If nothing arrives for as long, the revision may be one of keys that are not watched.
    private static let waitersTick: Duration = .milliseconds(20)
    private static let markTimeout: Duration = .seconds(1)

    mutating func wait(_ purpose: Purpose, for revision: Int64, connection: Int) {
        // A restore can take back the changes that the copy has refused.
        if refusal != nil, isWatchSilent(for: Self.arrivalTimeout) { endRefusal() }
        if let refusal { return fail(purpose, with: .upstream(reason: refusal)) }
        let waiter = Waiter(purpose: purpose, revision: revision, connection: connection, since: now)
        guard !wake(waiter) else { return }
        waiting.waiters.append(waiter)
        if isBehindOtherKeys(waiter), let progress = waiting.progress, revision > progress.requested {
            waiting.progress?.requested = revision
            requestProgress()
        }
        guard !waiting.hasTimer else { return }
        waiting.hasTimer = true
        waiting.revisionAtLastTick = nil
        perform(.startTimer(.waiters, Self.waitersTick))
    }

    mutating func wakeWaiters() {
        let waiters = waiting.waiters
        waiting.waiters = waiters.filter { !wake($0) }
    }

    /// Replies if the copy is new enough, and returns whether it is.
    private mutating func wake(_ waiter: Waiter) -> Bool {
        guard let connection = provenConnection, connection >= waiter.connection, revision >= waiter.revision else {
            return false
        }
        switch waiter.purpose {
        case .read(let id):
            record(problem: nil)
            perform(.reply(id, .proceed))
        case .send(let id, let number): perform(.reply(id, .send(WriteAttempt(connection: connection, number: number))))
        case .finish(let id, let outcome): perform(.reply(id, .finished(outcome)))
        }
        return true
    }

    mutating func fail(_ purpose: Purpose, with error: StoreError) {
        switch purpose {
        // It is written, and the caller must not take it for refused.
        case .finish(let id, let outcome) where outcome.succeeded: perform(.reply(id, .failed(.outcomeUnknown)))
        case .read(let id), .send(let id, _), .finish(let id, _): perform(.reply(id, .failed(error)))
        }
    }

    mutating func failWaiters(with error: StoreError, where isAffected: (Waiter) -> Bool) {
        for waiter in waiting.waiters where isAffected(waiter) { fail(waiter.purpose, with: error) }
        waiting.waiters.removeAll(where: isAffected)
    }

    mutating func checkWaiters() {
        let limit = now - Self.arrivalTimeout
        if waiting.waiters.contains(where: { $0.since <= limit }) {
            let error = EtcdError.unavailable(problem ?? "changes do not arrive in time")
            if problem == nil { record(problem: error) }
            failWaiters(with: StoreError(error)) { $0.since <= limit }
            endSilentWatch()
        }
        waiting.hasTimer = !waiting.waiters.isEmpty
        guard waiting.hasTimer else { return }
        if revision == waiting.revisionAtLastTick, !watch.isBusy {
            // etcd ignores a request while the watch is behind.
            if waiting.progress != nil, waiting.waiters.contains(where: { $0.revision > revision }) {
                requestProgress()
            }
            if waiting.waiters.contains(where: needsMark) { writeMark() }
        }
        waiting.revisionAtLastTick = revision
        perform(.startTimer(.waiters, Self.waitersTick))
    }

    // MARK: Revisions of keys that are not watched

    /// Whether the waiter's revision may be one that the watch does not deliver.
    private func isBehindOtherKeys(_ waiter: Waiter) -> Bool {
        // A successful write has its own revision, unless it has changed nothing.
        if case .finish(_, let outcome) = waiter.purpose, outcome.succeeded { return false }
        return waiter.revision > revision
    }

    mutating func trustProgress(on connection: Int) {
        if connection == provenConnection, waiting.progress == nil { waiting.progress = Progress() }
    }

    private mutating func requestProgress() {
        if let connection = provenConnection { perform(.requestProgress(connection: connection)) }
    }

    private func needsMark(_ waiter: Waiter) -> Bool {
        if isBehindOtherKeys(waiter), waiting.progress?.hasArrived != true { return true }
        return waiter.revision > revision && now - waiter.since >= Self.markTimeout
    }

    private mutating func writeMark() {
        guard let connection = provenConnection else { return }
        if let mark = waiting.mark, now - mark.time < Self.markTimeout {
            // One that is on its way may be enough.
            guard case .success(let written)? = mark.result, written <= revision else { return }
        }
        waiting.mark = Mark(time: now)
        perform(.writeMark(connection: connection))
    }

    mutating func markWritten(_ result: Result<Int64, EtcdError>) {
        waiting.mark?.result = result
        // A full etcd accepts no mark. Progress notifications are the last resort, after a silence, because older etcd
        // releases can send one ahead of the changes that it covers.
        let limit = now - Self.markTimeout
        guard result == .failure(.noSpace), let connection = provenConnection, isWatchSilent(for: Self.markTimeout),
            waiting.waiters.contains(where: { $0.since <= limit })
        else { return }
        perform(.requestProgress(connection: connection))
    }
}
