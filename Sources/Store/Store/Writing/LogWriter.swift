internal import Raft
internal import StoreCore
internal import Synchronization

/// Decides proposals and writes the log, on a thread of its own.
///
/// A batch has the proposals that arrived during the sync of the one before. After a batch with several proposals, the
/// next one begins when half as many have arrived, or after 100 us. Only a store of several members has ticks.
final class LogWriter: Sendable {
    private let inbox: Monitor<Inbox>
    private let writeLoop: WriteLoop
    private let writer: Worker
    /// Nil in a store of one member.
    private let listener: Worker?

    /// - Parameter isReady: Called when the log can be read and written, or why it cannot.
    init(
        _ shared: Shared, _ maintenance: BackgroundMaintenance, _ watchDispatcher: WatchDispatcher,
        _ directory: Directory, _ options: StoreOptions, _ recovered: RecoveredMember, _ identity: IdentityFile,
        isReady: @escaping @Sendable (StoreError?) -> Void
    ) {
        let inbox = Monitor(
            Inbox(
                ProposalQueue(
                    countMax: options.waitingProposalsMax, bytesMax: options.waitingBytesMax)))
        let loop = WriteLoop(
            inbox,
            LogAppender(shared, maintenance, watchDispatcher, directory, options, recovered, identity), maintenance,
            options)
        (self.inbox, self.writeLoop) = (inbox, loop)
        writer = Worker("log-writer") { loop.write(isReady: isReady) }
        listener = options.cluster.map { cluster in
            Worker("log-listener") { loop.listen(period: cluster.tickInterval * WriteLoop.listenerTicks) }
        }
    }

    /// Queues a proposal. `completion` is called once it is durable, or refused.
    func propose(_ proposal: Proposal, in term: Term? = nil, completion: @escaping Completion) {
        propose(all: CollectionOfOne(ProposalQueue.Waiting(proposal, in: term, completion: completion)))
    }

    /// Queues proposals so that the writer sees all of them or none.
    func propose(all proposals: some Sequence<ProposalQueue.Waiting>) {
        var refusals: [(completion: Completion, error: StoreError)] = []
        let isHeard = inbox.change { inbox in
            let wasDue = inbox.proposals.waiting.count >= inbox.wakesAt
            for waiting in proposals {
                if let error = inbox.isClosed ? .closed : inbox.proposals.add(waiting) {
                    refusals.append((waiting.completion, error))
                }
            }
            return (inbox.listening == .all, wake: !wasDue && inbox.proposals.waiting.count >= inbox.wakesAt)
        }
        for (completion, error) in refusals { completion(.failure(error)) }
        if isHeard { writeLoop.wakeListener() }
    }

    /// Queues something else. Returns whether there was room.
    func call(_ call: Inbox.Call) -> Bool {
        let (isTaken, isHeard) = inbox.change { inbox in
            ((inbox.add(call), inbox.isHeard), wake: true)
        }
        if isHeard { writeLoop.wakeListener() }
        return isTaken
    }

    /// Queues a frame from another member.
    func receive(_ frame: Inbox.Frame) {
        let isHeard = inbox.change { inbox in
            inbox.add(frame)
            return (inbox.isHeard, wake: true)
        }
        if isHeard { writeLoop.wakeListener() }
    }

    /// Carries out what waits, then ends.
    func stop() {
        inbox.change { inbox in
            inbox.isClosed = true
            return ((), wake: true)
        }
        writeLoop.stopListening()
        Worker.join([writer] + (listener.map { [$0] } ?? []))
    }
}
