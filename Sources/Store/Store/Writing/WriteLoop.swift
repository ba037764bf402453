internal import Raft
internal import Replica
internal import StoreCore
internal import Synchronization

/// The state for writing, and which thread uses it.
///
/// That is the writer's, except while it waits for the disk: in a cluster, frames and ticks come meanwhile. They wake
/// the listener, which processes batches that write nothing. Usually nothing comes, and no thread has to wake another.
final class WriteLoop: Sendable {
    private struct Turn: ~Copyable {
        var appender: LogAppender
        /// The disk has failed, or the log turned out to be damaged: nothing is done any more.
        var isOver = false
    }

    /// Why a thread has nothing to do any more.
    private struct End {
        var unanswered: [Completion] = []
        /// The error for the callback that ends the process.
        var fatal: StoreError?
    }

    private struct Listening: Sendable {
        var isWanted = false
        var isSyncing: Bool = false
        /// Whether the listener sleeps until the next sync begins.
        var isParked: Bool = false
        var isClosed = false
    }

    private let inbox: Monitor<Inbox>
    private let turn: Mutex<Turn>
    private let listening = Monitor(Listening())
    private let maintenance: BackgroundMaintenance
    private let options: StoreOptions

    /// Ticks after which the listener looks whether the writer is still waiting for the disk.
    static let listenerTicks = 3
    /// A client that got an answer usually has its next proposal ready: the writer waits for half of them, but not
    /// longer than this. On a fast disk each would otherwise have a sync and a block of the disk to itself.
    private static let gatheringMax = Duration.microseconds(100)

    init(
        _ inbox: Monitor<Inbox>, _ appender: consuming sending LogAppender, _ maintenance: BackgroundMaintenance,
        _ options: StoreOptions
    ) {
        (self.inbox, self.maintenance, self.options) = (inbox, maintenance, options)
        turn = Mutex(Turn(appender: appender))
    }

    // MARK: The writer

    /// Carries out rounds until the store closes and nothing is left to do, or the disk fails.
    func write(isReady: (StoreError?) -> Void) {
        do throws(StoreError) { try start() } catch {
            maintenance.recordFailure()
            fail(turn.withLock { $0.appender.removeUnanswered() })
            return isReady(error)
        }
        isReady(nil)
        var batch = Inbox.Batch()
        repeat {
            batch = nextBatch(answered: batch.proposals.count)
            guard execute(batch), sync() else { return }
        } while !batch.isClosed || batch.isWork || hasToWrite
        let unanswered = turn.withLock { turn in
            turn.appender.writeSyncedMark()
            return turn.appender.removeUnanswered()
        }
        fail(unanswered)
        do throws(StoreError) {
            try turn.withLock { turn throws(StoreError) in try turn.appender.recordStop() }
        } catch {
            options.onFatalError(error)
        }
    }

    private func start() throws(StoreError) {
        try turn.withLock { turn throws(StoreError) in
            try turn.appender.start()
            while let segment = turn.appender.unsynced {
                try options.disk.sync(segment.descriptor)
                try turn.appender.recordSynced()
                try turn.appender.execute(Inbox.Batch())
            }
        }
    }

    private var hasToWrite: Bool { turn.withLock { $0.appender.hasToWrite } }

    /// Returns the next batch. It may be empty if a tick is due, or if there is something to write.
    private func nextBatch(answered: Int) -> Inbox.Batch {
        if answered > 1 {
            inbox.wait(atMost: Self.gatheringMax) { inbox in
                inbox.wakesAt = answered / 2
                return inbox.proposals.waiting.count >= answered / 2 || inbox.isClosed
            }
        }
        let now = inbox.change { inbox in
            inbox.wakesAt = 1
            return (inbox.removeBatch(), wake: false)
        }
        if now.isWork || now.isClosed { return now }
        let (hasToWrite, untilTick) = turn.withLock { turn in
            turn.appender.writeSyncedMark()
            return (turn.appender.hasToWrite, turn.appender.planSleep())
        }
        if hasToWrite { return now }
        guard let untilTick else {
            return inbox.wait { inbox in
                inbox.isEmpty && !inbox.isClosed ? nil : inbox.removeBatch()
            }
        }
        inbox.wait(atMost: untilTick) { inbox in !inbox.isEmpty || inbox.isClosed }
        return inbox.change { inbox in (inbox.removeBatch(), wake: false) }
    }

    /// Syncs what the round has written, and publishes it. Returns false if all is over.
    private func sync() -> Bool {
        let (unsynced, isDeciding) = turn.withLock { turn in
            (turn.appender.unsynced, turn.appender.replica.isDeciding)
        }
        guard let unsynced else { return true }
        listen(to: isDeciding ? .allButProposals : .all)
        let result: Result<Void, StoreError>
        do throws(StoreError) {
            try options.disk.sync(unsynced.descriptor)
            result = .success(())
        } catch {
            result = .failure(error)
        }
        listen(to: .none)
        return execute { appender throws(StoreError) in
            try result.get()
            try appender.recordSynced()
        }
    }

    private func listen(to wanted: Inbox.Listening) {
        guard options.cluster != nil else { return }
        let isHeard = inbox.change { inbox in
            inbox.listening = wanted
            return (inbox.isHeard, wake: false)
        }
        listening.change { listening in
            listening.isSyncing = wanted != .none
            listening.isWanted = listening.isWanted || isHeard
            return ((), wake: isHeard || listening.isSyncing && listening.isParked)
        }
    }

    // MARK: The listener

    /// Carries out what comes while the writer waits for the disk, until `stopListening`.
    ///
    /// - Parameter period: Time passes at the latest after this.
    func listen(period: Duration) {
        while true {
            listening.wait(atMost: period) { $0.isWanted || $0.isClosed }
            let isClosed = listening.wait { listening -> Bool? in
                listening.isParked = !listening.isSyncing && !listening.isClosed
                listening.isWanted = false
                return listening.isParked ? nil : listening.isClosed
            }
            guard !isClosed, listenOnce() else { return }
        }
    }

    /// Returns false if all is over.
    private func listenOnce() -> Bool {
        // If the writer has the turn, it takes what has come.
        let end = turn.withLockIfAvailable { turn -> End? in
            guard turn.appender.unsynced != nil else { return nil }
            let batch = inbox.change { inbox in (inbox.removeBatch(), wake: false) }
            return execute(&turn) { appender throws(StoreError) in try appender.execute(batch) }
        }
        return canContinue(end ?? nil)
    }

    func wakeListener() {
        listening.change { listening in
            listening.isWanted = true
            return ((), wake: true)
        }
    }

    func stopListening() {
        listening.change { listening in
            listening.isClosed = true
            return ((), wake: true)
        }
    }

    // MARK: Both

    private func execute(_ batch: Inbox.Batch) -> Bool {
        execute { appender throws(StoreError) in try appender.execute(batch) }
    }

    private func execute(_ body: (inout LogAppender) throws(StoreError) -> Void) -> Bool {
        canContinue(turn.withLock { execute(&$0, body) })
    }

    private func execute(_ turn: inout Turn, _ body: (inout LogAppender) throws(StoreError) -> Void) -> End? {
        guard !turn.isOver else { return End() }
        do throws(StoreError) {
            try body(&turn.appender)
            return nil
        } catch {
            turn.isOver = true
            maintenance.recordFailure()
            var end = End()
            if !turn.appender.restarts(after: error) { end.fatal = error }
            end.unanswered = turn.appender.removeUnanswered()
            return end
        }
    }

    /// Reports an end outside the lock, as the callback may close the store.
    private func canContinue(_ end: End?) -> Bool {
        guard let end else { return true }
        if let fatal = end.fatal { options.onFatalError(fatal) }
        fail(end.unanswered)
        return false
    }

    /// Nothing that waits may be acknowledged, now or later.
    private func fail(_ unanswered: [Completion]) {
        let rest = inbox.change { inbox in
            (inbox.isClosed, inbox.listening) = (true, .none)
            var rest: [Inbox.Batch] = []
            while !inbox.isEmpty { rest.append(inbox.removeBatch()) }
            return (rest, wake: true)
        }
        let proposals = rest.flatMap { $0.proposals.map(\.completion) }
        for completion in unanswered + proposals { completion(.failure(.closed)) }
        for call in rest.flatMap(\.calls) { call.fail() }
    }
}

extension Inbox.Batch {
    var isWork: Bool { !proposals.isEmpty || !frames.isEmpty || !calls.isEmpty }
}

extension Inbox.Call {
    func fail(_ error: StoreError = .closed) {
        switch self {
        case .read(let completion): completion(.failure(error))
        case .unreachable, .damaged, .sound: break
        case .membershipRequest(_, let answer): answer(.closed)
        }
    }
}
