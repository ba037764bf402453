internal import Raft
internal import Replica
internal import StoreCore
internal import Synchronization

/// Entries that have just been committed: responses to send, and changes for watches.
struct CommittedBatch: Sendable {
    var answers: [CallResult] = []
    var changes: [AppliedChange] = []
    /// The store's revision after it.
    var revision = Revision.none
    var segments: SegmentSet
}

/// The state of the writing thread: this member of the store, and the files of its log.
struct LogAppender: ~Copyable {
    let shared: Shared
    let maintenance: BackgroundMaintenance
    private let watchDispatcher: WatchDispatcher
    let directory: Directory
    let options: StoreOptions
    var disk: any Disk { options.disk }
    var replica: Replica
    var effects = ReplicaEffects()
    /// Callers that wait for the replica.
    var waiting = WaitingCalls()
    /// To be sent with the next batch.
    var answers: [CallResult] = []
    /// Decided at the end of the batch at the latest.
    var mergeGroup: MergeGroup = MergeGroup()
    var files: LogFiles
    /// Whether the synced mark lies where the next batch will begin.
    private var isMarked = false
    /// Written, and not synced yet.
    private(set) var unsynced: Segment?
    /// Nil for a store of one member.
    let cluster: ClusterState?
    var loop: MemberLoop

    init(
        _ shared: Shared, _ maintenance: BackgroundMaintenance, _ watchDispatcher: WatchDispatcher,
        _ directory: Directory, _ options: StoreOptions, _ recovered: RecoveredMember, _ identity: IdentityFile
    ) {
        (self.shared, self.maintenance, self.watchDispatcher) = (shared, maintenance, watchDispatcher)
        (self.directory, self.options) = (directory, options)
        var configuration = RaftConfiguration(id: recovered.id)
        if let ticks = options.cluster?.electionTicks { configuration.electionTicks = ticks }
        configuration.termsSkippedMax = 1000
        configuration.idleHeartbeats = 4
        replica = Replica(
            configuration: configuration, recovered: recovered.log,
            seed: .random(in: .min ... .max))
        files = LogFiles(shared.state.withLock { $0.segments }, newest: recovered.segment)
        cluster = options.cluster.map { ClusterState($0) }
        let me = options.cluster?.me
        loop = MemberLoop(
            identity, at: me.map { .init(name: $0.name, peer: $0.peerAddress) },
            configured: options.cluster?.configuredAddresses ?? [:],
            foundsWithAll: options.cluster?.foundsWithAll ?? false,
            replica, seed: .random(in: .min ... .max),
            fileName: directory.segmentFile)
    }

    /// Starts the member: one that is alone elects itself at once.
    ///
    /// - Throws: As `execute`.
    mutating func start() throws(StoreError) {
        try tick()
        try write()
    }

    /// Processes a batch and begins to write the result. The caller then syncs `unsynced` and calls `recordSynced`,
    /// which publishes it. Meanwhile other batches may be processed, which write nothing.
    ///
    /// - Throws: ``StoreError/system(operation:file:code:)`` if the disk fails: nothing that is not
    ///   answered yet may be acknowledged, and no other call be made.
    mutating func execute(_ batch: Inbox.Batch) throws(StoreError) {
        guard !loop.isEnding else { return refuseAll(batch) }
        // A disk that was full at the start has kept it from that.
        if cluster == nil, !replica.raft.isLeader { try tick() }
        try endSleep()
        for frame in batch.frames where !loop.isEnding { try receive(frame) }
        if !loop.isEnding { try passTime() }
        // Messages of this batch that were not sent yet are dropped.
        guard !loop.isEnding else { return end(batch) }
        try decideHeld()
        for waiting in batch.proposals { try propose(waiting) }
        try decideMergeGroup()
        for call in batch.calls { try execute(call) }
        call { replica, core, effects in replica.endRound(&core, &effects) }
        try write()
    }

    /// Another log is about to take this one's place, or this member has given its number up or was
    /// removed: nothing may be added to it.
    private mutating func end(_ batch: Inbox.Batch) {
        refuseAll(batch)
        for completion in removeUnanswered() { completion(.failure(.closed)) }
    }

    private func refuseAll(_ batch: Inbox.Batch) {
        for waiting in batch.proposals { waiting.completion(.failure(.closed)) }
        for call in batch.calls { call.fail() }
    }

    /// One tick of the clock.
    mutating func tick() throws(StoreError) {
        let hasSpace = loop.isParticipating ? try reserveMessageSpace() : true
        let isDiskFull = maintenance.isDiskFull
        try run { loop, replica, core, effects in
            loop.tick(hasSpace: hasSpace, isDiskFull: isDiskFull, &replica, &core, &effects)
        }
    }

    /// Nothing more to write for now: notes that all is synced, so that a later fault before this
    /// point is not taken for a torn tail. The mark itself needs no sync.
    mutating func writeSyncedMark() {
        guard !isMarked, replica.isAtRest, !replica.isUnopened else { return }
        isMarked = true
        // A failure shows again at the next batch, where it is fatal; nothing depends on the mark.
        do throws(StoreError) {
            let mark = replica.batch.syncedMark()
            try disk.write(mark.raw, to: files.newest.descriptor, at: replica.batch.position.offset)
        } catch {}
    }

    /// Records where the log ends. No other call may follow.
    func recordStop() throws(StoreError) {
        guard let identity = loop.stoppedIdentity(replica) else { return }
        try IdentityFiles(directory: directory, disk: disk).overwrite(identity)
    }

    /// Those who wait for an answer that will not come.
    mutating func removeUnanswered() -> [Completion] {
        let readers = cluster?.readers.map(\.completion) ?? []
        let unanswered =
            answers.map(\.completion) + waiting.removeAll() + readers
            + (cluster?.forwarding.removeAll() ?? []) + mergeGroup.members.map(\.completion)
        mergeGroup = MergeGroup()
        for answer in cluster?.adminRequests.removeAll() ?? [] {
            answer(.closed)
        }
        answers = []
        cluster?.readers = []
        return unanswered
    }

    // MARK: Deciding

    private mutating func propose(_ waiting: ProposalQueue.Waiting) throws(StoreError) {
        if isRefusedForSpace(waiting.proposal) {
            return answer(waiting.completion, .failure(.noSpace))
        }
        if cluster != nil, replica.refusal(of: waiting.proposal) == .noLeader, waiting.term == nil {
            return passOn(waiting)
        }
        if let term = waiting.term, term != replica.raft.term || !replica.isDeciding {
            return answer(waiting.completion, .failure(.noLeader))
        }
        try decide(waiting.proposal, waiting.completion)
    }

    mutating func decide(_ proposal: Proposal, _ completion: @escaping Completion) throws(StoreError) {
        // Another member may have passed it on.
        if isRefusedForSpace(proposal) { return answer(completion, .failure(.noSpace)) }
        guard case .transaction(var transaction) = proposal else { return try decide(plain: proposal, completion) }
        guard transaction.merges.isEmpty else { return try decide(merging: transaction, completion) }
        do throws(StoreError) { try removePassedTests(from: &transaction) } catch {
            if case .system = error { throw error }
            return answer(completion, .failure(error))
        }
        try decide(plain: .transaction(transaction), completion)
    }

    /// Removes the compares whose keys have changed, and still pass their tests. The state decides the others.
    func removePassedTests(from transaction: inout Transaction) throws(StoreError) {
        for index in transaction.compares.indices.reversed() {
            guard let test = transaction.compares[index].test,
                case .modRevision(let revision) = transaction.compares[index].subject
            else { continue }
            let key: [UInt8] = transaction.compares[index].range.start
            guard let place = shared.state.withLock({ $0.core.place(of: key, unlessAt: revision) }) else { continue }
            let value: [UInt8] = options.decrypted(try replica.value(at: place, files), of: key)
            if options.passes(value, test) { transaction.compares.remove(at: index) }
        }
    }

    private mutating func decide(plain proposal: Proposal, _ completion: @escaping Completion) throws(StoreError) {
        if try decideIfItFits(proposal, completion) { return }
        do throws(StoreError) {
            try reserveSpace { replica, core in replica.bytesNeeded(for: proposal, core) }
        } catch .noSpace {
            return answer(completion, .failure(.noSpace))
        }
        let isDecided = try decideIfItFits(proposal, completion)
        precondition(isDecided, "room has been made")
    }

    /// Whether the disk is full and the proposal does not give space back, or has kept a member
    /// that is alone from electing itself.
    private func isRefusedForSpace(_ proposal: Proposal) -> Bool {
        let isIdle = cluster == nil && replica.refusal(of: proposal) == .noLeader
        guard isIdle || maintenance.isDiskFull && !proposal.mayUseReserve else { return false }
        maintenance.prepareNext()  // There may be space again; this is how it is noticed.
        return true
    }

    /// Nearly all do: one look at the lock for each.
    private mutating func decideIfItFits(
        _ proposal: Proposal, _ completion: @escaping Completion
    ) throws(StoreError) -> Bool {
        let (shared, files) = (shared, files)
        return try shared.state.withLock { state throws(StoreError) in
            let space = replica.bytesNeeded(for: proposal, state.core) + Replica.messageBytesReserved
            guard replica.segmentNeeded(for: space, state.core) == nil else { return false }
            let ticket = waiting.add(completion)
            try replica.propose(proposal, ticket: ticket, &state.core, files, &effects)
            return true
        }
    }

    mutating func answer(_ completion: @escaping Completion, _ result: Result<Decision, StoreError>) {
        answers.append(CallResult(completion: completion, result: result))
    }

    mutating func call(_ body: (inout Replica, inout StoreState, inout ReplicaEffects) -> Void) {
        let shared = shared
        shared.state.withLock { body(&replica, &$0.core, &effects) }
    }

    /// Runs the member's loop, and does what it wants.
    mutating func run(
        _ body: (inout MemberLoop, inout Replica, inout StoreState, inout ReplicaEffects) -> Void
    ) throws(StoreError) {
        let shared = shared
        shared.state.withLock { body(&loop, &replica, &$0.core, &effects) }
        try performActions()
    }

    // MARK: Writing

    /// The same for what any call but a proposal or entries may write. Returns false if there is no
    /// space: then this member says nothing more until there is, and serves what it has.
    mutating func reserveMessageSpace() throws(StoreError) -> Bool {
        do throws(StoreError) { try reserveSpace { _, _ in Replica.messageBytesReserved } } catch {
            guard error == .noSpace else { throw error }
            return false
        }
        return true
    }

    /// Makes sure that `space` fits into the segment, and what may have to be written after the next sync. Usually the
    /// next segment is ready.
    ///
    /// - Throws: ``StoreError/noSpace`` if the disk and the reserve are full; what the disk throws.
    mutating func reserveSpace(_ space: (borrowing Replica, borrowing StoreState) -> Int) throws(StoreError) {
        let shared = shared
        let needed = shared.state.withLock { state in
            replica.segmentNeeded(for: space(replica, state.core) + Replica.messageBytesReserved, state.core)
        }
        if let needed {
            // The lock is not held, as the thread that makes segments takes it too.
            let next = try maintenance.nextSegment(needed)
            files.add(next)
            shared.state.withLock { state in
                replica.roll(to: next.header, &state.core)
                state.segments = state.segments.adding(next)
            }
        }
        if replica.isHalfFull { maintenance.prepareNext() }
    }

    /// Publishes what can be, and begins to write what there is, unless something is being written.
    private mutating func write() throws(StoreError) {
        try publish()
        guard unsynced == nil else { return }
        if let write = replica.beginWrite() {
            isMarked = false
            let segment = files.segment(write.segment)
            try disk.write(write.bytes.raw, to: segment.descriptor, at: write.offset)
            unsynced = segment
            // It can be read now, and others may have it on their disks.
            if cluster != nil { try publish() }
        }
        guard replica.needsRebuild, replica.isWritten else { return }
        try rebuild()
        try publish()
    }

    /// Whether there is more to write than what is being written.
    var hasToWrite: Bool { !loop.isEnding && !replica.isWritten }

    /// What was written is on disk.
    ///
    /// - Throws: As `execute`.
    mutating func recordSynced() throws(StoreError) {
        unsynced = nil
        guard !loop.isEnding else { return }
        // Without space the reserved rest has to suffice, which is enough for small records.
        _ = try reserveMessageSpace()
        call { replica, core, effects in replica.synced(&core, &effects) }
        try publish()
    }

    /// What this member had decided has become void: builds up the state again from the log.
    private mutating func rebuild() throws(StoreError) {
        let segments = shared.state.withLock { $0.segments }
        let identity = IdentityFile(member: replica.id, initialMembers: replica.members)
        let recovery = Recovery(
            directory: directory, options: options, identity: identity,
            appliedMax: replica.rebuildThrough)
        let rebuilt = try recovery.rebuild(segments)
        shared.put(rebuilt)
        replica.recordRebuilt()
    }

    // MARK: Publishing

    private mutating func publish() throws(StoreError) {
        try sendFrames(files)
        let (shared, files) = (shared, files)
        let dataBytes = try shared.state.withLock { state throws(StoreError) in
            try replica.publish(&state.core, files, &effects)
            if let cluster {
                answers += cluster.forwarding.removeAnswered(through: replica.published.index, state.core)
            }
            state.publishedIndex = replica.published.index
            state.durable = state.core.published
            state.writtenEnd = replica.writtenEnd
            state.replayPosition = replica.replayPosition
            for move in effects.moves { state.move(move, state.segments) }
            for sequence in effects.retired {
                state.core.recordRetired(sequence)
                state.segments = state.segments.removing(sequence)
            }
            return state.core.dataBytes
        }
        shared.writability.update(dataBytes: dataBytes)
        if effects.isCompacted { maintenance.prune() }
        if !effects.retired.isEmpty { maintenance.reclaim() }
        try updateLeader()
        // Reads that are asked again, and offers of snapshots.
        try sendFrames(files)
        send()
    }

    /// Finds the callers that the replica answers.
    private mutating func collectAnswers(_ committed: inout ReplicaEffects) {
        answers.reserveCapacity(answers.count + committed.answers.count)
        for answer in committed.answers {
            guard let completion = waiting.remove(answer.ticket) else { continue }
            answers.append(CallResult(completion: completion, result: answer.result))
        }
    }

    /// Sends answers and changes.
    private mutating func send() {
        var committed = ReplicaEffects()
        swap(&committed, &effects)
        collectAnswers(&committed)
        var answers: [CallResult] = []
        swap(&answers, &self.answers)
        guard !answers.isEmpty || !committed.changes.isEmpty || committed.published != nil else {
            return
        }
        let (newest, revision) = shared.state.withLock { ($0.segments, $0.durable) }
        // Places in answers may lie in a segment retired just now, or in one begun just now.
        let round = CommittedBatch(
            answers: answers, changes: committed.changes, revision: revision,
            segments: newest.merging(files.before(newest)))
        files.keep(newest)
        watchDispatcher.send(round)
    }
}

extension Shared.State {
    fileprivate mutating func move(_ move: Decision.Move, _ segments: SegmentSet) {
        segments[move.new.segment]?.withBytes { bytes in
            guard let change = Change(checkedAt: Int(move.new.offset), in: bytes) else { return }
            let key = bytes.extracting(change.keyOffset..<change.valueOffset)
            core.move(change, key: key, from: move.old, to: move.new)
        }
    }
}

/// The files of the log that the writing thread reads and writes.
struct LogFiles: SegmentFiles {
    fileprivate(set) var segments: SegmentSet
    private(set) var newest: Segment

    init(_ segments: SegmentSet, newest: Segment) {
        (self.segments, self.newest) = (segments, newest)
    }

    mutating func add(_ segment: Segment) {
        segments = segments.adding(segment)
        newest = segment
    }

    /// The segments that were there at the last `keep`, as long as they differ from `now`.
    func before(_ now: SegmentSet) -> SegmentSet { segments === now ? now : segments }

    mutating func keep(_ now: SegmentSet) { segments = now }

    func segment(_ sequence: UInt32) -> Segment {
        guard let segment = segments[sequence] else {
            preconditionFailure("segment \(sequence) is written, so it is there")
        }
        return segment
    }

    func withSegment<Result>(
        _ sequence: UInt32, _ body: (RawSpan) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        guard let segment = segments[sequence] else {
            throw .damaged(file: "segment \(sequence)", LogDamage(offset: 0, reason: .missing))
        }
        return try segment.withBytes(body)
    }
}
