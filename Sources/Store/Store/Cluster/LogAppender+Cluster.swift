internal import Raft
internal import Replica
internal import StoreCore
internal import Synchronization

/// The work of the writing thread that only stores of several members have. Used only under the lock of ``WriteLoop``.
///
/// It is a class, since each read of an optional struct would copy all its properties.
final class ClusterState: @unchecked Sendable {
    let options: ClusterOptions
    var forwarding = Forwarding()
    var adminRequests = AdminRequests()
    /// Those who want to read what is committed, while no leader is known.
    var readers: [(completion: Completion, deadline: ContinuousClock.Instant)] = []
    var lastTick = ContinuousClock.now
    /// The ticks after `lastTick` that the writer sleeps through.
    var ticksAsleep: Int = 0
    /// The term in which this member was last reported to decide; nil if it does not.
    var decidingTerm: Term?
    var knownLeader: MemberID?
    /// The term in which `knownLeader` was last seen to lead.
    var knownTerm = Term.none
    /// Frames that need so much space are dropped until the next tick, without another attempt to make a segment.
    var bytesWithoutSpace = Int.max
    /// Frames that cannot be read, and messages that no correct member sends.
    var faultCount = 0
    /// When peers of other clusters have last sent a frame, by name.
    private(set) var foreignPeers: [String: ContinuousClock.Instant] = [:]

    /// Reported refusals of frames, with their senders, so that each is reported once.
    private var refusalsReported: Set<String> = []

    static let readersMax = 65_536
    /// Ticks that a thread which was late catches up with.
    var ticksAtOnceMax: Int { options.electionTicks / 2 }
    private static let refusalsReportedMax = 64
    private static let foreignPeerLifetime: Duration = .seconds(60)
    /// After a pause of so many ticks, knowledge about the other members is discarded.
    var pauseTicks: Int { 2 * options.electionTicks }

    init(_ options: ClusterOptions) { self.options = options }

    func forgetForeignPeers(now: ContinuousClock.Instant) {
        guard !foreignPeers.isEmpty else { return }
        foreignPeers = foreignPeers.filter { now - $0.value < Self.foreignPeerLifetime }
    }

    /// A peer of another cluster may have been emptied and added to this one.
    func forgetForeignPeer(_ name: String) { if !foreignPeers.isEmpty { foreignPeers[name] = nil } }

    func refuse(_ reason: FrameRefusal.Reason, from sender: String) {
        faultCount += 1
        if case .otherCluster = reason, foreignPeers.count < Self.refusalsReportedMax { foreignPeers[sender] = .now }
        let refusal = FrameRefusal(sender: sender, reason: reason)
        if refusalsReported.count >= Self.refusalsReportedMax { refusalsReported.removeAll() }
        guard refusalsReported.insert("\(refusal)").inserted else { return }
        options.onRefusedFrame(refusal)
    }
}

extension LogAppender {
    // MARK: Time

    /// Returns the time until the next tick that does more than count; nil if time does not matter.
    mutating func planSleep() -> Duration? {
        guard let cluster, !loop.isEnding else { return nil }
        var ticks = loop.isIdle ? min(replica.raft.quietTicks, cluster.ticksAtOnceMax) : 0
        if ticks > 0 { call { replica, core, _ in ticks = min(ticks, replica.idleTicks(core) ?? 0) } }
        cluster.ticksAsleep = ticks
        return max(.zero, cluster.options.tickInterval * (1 + ticks) - (ContinuousClock.now - cluster.lastTick))
    }

    /// Runs the ticks that the writer has slept through. They came before whatever has woken it.
    mutating func endSleep() throws(StoreError) {
        guard let ticks = cluster?.ticksAsleep, ticks > 0 else { return }
        cluster?.ticksAsleep = 0
        try passTime(ticksMax: ticks)
    }

    /// Runs the ticks that are due.
    mutating func passTime(ticksMax: Int = .max) throws(StoreError) {
        guard let cluster else { return }
        let (now, interval) = (ContinuousClock.now, cluster.options.tickInterval)
        guard now - cluster.lastTick >= interval else { return }
        cluster.bytesWithoutSpace = .max
        cluster.forgetForeignPeers(now: now)
        if ticksMax == .max, now - cluster.lastTick > interval * cluster.pauseTicks {
            cluster.lastTick = now
            guard try reserveMessageSpace() else { return }
            call { replica, core, effects in replica.recordPause(&core, &effects) }
        }
        // Frames that came meanwhile were processed before. If this member itself was late, it does not count all that
        // time against the others.
        let due = min(Int((now - cluster.lastTick) / interval), ticksMax)
        cluster.lastTick += interval * due
        for _ in 0..<min(due, cluster.ticksAtOnceMax) where !loop.isEnding { try tick() }
        answers += cluster.forwarding.removeExpired(now: now)
        for answer in cluster.adminRequests.removeExpired(now: now) { answer(.missing) }
        for reader in cluster.readers where reader.deadline <= now {
            answer(reader.completion, .failure(.noLeader))
        }
        cluster.readers.removeAll { $0.deadline <= now }
        // This member may not get at what it knows to be committed: its disk is full, or slow.
        for completion in waiting.removeExpired(now: now) { answer(completion, .failure(.noLeader)) }
    }

    // MARK: Frames

    mutating func receive(_ frame: Inbox.Frame) throws(StoreError) {
        let read: MemberFrame
        // What cannot be read is lost, as frames may be, and counted.
        do throws(PeerFrameError) { read = try MemberFrame(frame.bytes.raw) } catch {
            cluster?.refuse(.unreadable(kind: error.unknownKind), from: frame.sender)
            return
        }
        let envelope = read.envelope
        guard envelope.cluster == replica.members.cluster else {
            cluster?.refuse(.otherCluster(envelope.cluster, ours: replica.members.cluster), from: frame.sender)
            return try run { loop, replica, core, effects in _ = loop.receive(read, &replica, &core, &effects) }
        }
        cluster?.forgetForeignPeer(frame.sender)
        let bytes = loop.bytesNeeded(for: read, replica)
        guard bytes < cluster?.bytesWithoutSpace ?? .max else { return }
        do throws(StoreError) {
            if bytes > 0 { try reserveSpace { _, _ in bytes } }
        } catch {
            // Without space it is lost, as frames may be, and sent again.
            guard error == .noSpace else { throw error }
            cluster?.bytesWithoutSpace = bytes
            return
        }
        var request: MemberFrame?
        try run { loop, replica, core, effects in
            request = loop.receive(read, &replica, &core, &effects)
        }
        switch request {
        case .proposal(_, let number, let body): try decide(body, number, for: envelope.from)
        case .answer(_, let number, let answer): try receive(answer, to: number)
        case .membershipRequest(_, let number, let request):
            try receive(request, number: number, from: envelope.from)
        case .membershipResponse(_, let number, let answer): cluster?.adminRequests.remove(number)?(answer)
        case .raft, .snapshot, .rejoin, .bootstrap, .move, nil: break
        }
    }

    /// Sends what is to be sent. Entries go out while this member's own disk writes them.
    mutating func sendFrames(_ files: LogFiles) throws(StoreError) {
        guard !effects.messages.isEmpty else { return }
        guard let send = cluster?.options.send else { return effects.messages.removeAll() }
        var frames: [(bytes: [UInt8], member: UInt64, address: String)] = []
        frames.reserveCapacity(effects.messages.count)
        for message in exchange(&effects.messages, with: []) {
            guard let (frame, address) = try loop.frame(for: message, replica, files) else { continue }
            frames.append((frame.encoded(), message.to.number, address))
        }
        // Without pauses between them, the network's thread wakes once.
        for frame in frames { send(frame.bytes, frame.member, frame.address) }
        try performActions()
    }

    func send(_ frame: MemberFrame) {
        guard let cluster, let address = address(of: frame.envelope.to) else { return }
        cluster.options.send(frame.encoded(), frame.envelope.to.number, address)
    }

    /// Where a member is found.
    func address(of member: MemberID) -> String? { loop.address(of: member, replica) }

    func envelope(to member: MemberID) -> MemberFrame.Envelope { loop.envelope(to: member, replica) }

    // MARK: Proposals of others

    /// Decides what another member has passed on, and answers it.
    private mutating func decide(_ body: [UInt8], _ number: UInt64, for member: MemberID) throws(StoreError) {
        let proposal: Proposal
        do throws(PeerFrameError) { proposal = try ForwardedProposal.decoded(body) } catch {
            cluster?.faultCount += 1
            return
        }
        let envelope = envelope(to: member)
        let refusal = replica.refusal(of: proposal)
        guard refusal == nil, let address = address(of: member), let send = cluster?.options.send else {
            let answer = ForwardedResponse(index: .zero, .failure(refusal == .unsupported ? .unsupported : .noLeader))
            return self.send(.answer(envelope, number: number, answer))
        }
        try decide(proposal) { [shared] result in
            let index = shared.state.withLock { $0.publishedIndex }
            let answer = ForwardedResponse(index: index, result.map(\.decision))
            let frame = MemberFrame.answer(envelope, number: number, answer)
            send(frame.encoded(), member.number, address)
        }
    }

    // MARK: Our own proposals

    /// Passes a proposal on to the leader, or keeps it until one is known.
    mutating func passOn(_ waiting: ProposalQueue.Waiting) {
        passOn(
            Forwarding.Waiting(
                proposal: waiting.proposal, completion: waiting.completion,
                deadline: ContinuousClock.now + Forwarding.timeout))
    }

    private mutating func passOn(_ waiting: Forwarding.Waiting) {
        let body = ForwardedProposal.encoded(waiting.proposal)
        guard let leader = replica.raft.leader, leader != replica.id, let body else {
            guard cluster?.forwarding.hold(waiting) == true else {
                return answer(waiting.completion, .failure(.overloaded))
            }
            return
        }
        // A leader of an earlier version would execute it in another way.
        guard replica.refusal(of: waiting.proposal) != .unsupported else {
            return answer(waiting.completion, .failure(.unsupported))
        }
        guard let number = cluster?.forwarding.ask(waiting, of: leader) else {
            return answer(waiting.completion, .failure(.overloaded))
        }
        send(.proposal(envelope(to: leader), number: number, body: body))
    }

    /// Decides what has waited for this member to lead.
    mutating func decideHeld() throws(StoreError) {
        guard replica.isDeciding, let held = cluster?.forwarding.removeHeld() else { return }
        for waiting in held { try decide(waiting.proposal, waiting.completion) }
    }

    private mutating func receive(_ given: ForwardedResponse, to number: UInt64) throws(StoreError) {
        guard let failed = cluster?.forwarding.receive(given, to: number) else { return }
        guard failed.error == .noLeader else {
            return answer(failed.waiting.completion, .failure(failed.error))
        }
        // Nothing has happened there: it waits for the next leader, as time permits.
        if cluster?.forwarding.hold(failed.waiting) != true {
            answer(failed.waiting.completion, .failure(.noLeader))
        }
    }

    // MARK: Calls

    mutating func execute(_ call: Inbox.Call) throws(StoreError) {
        if case .damaged(let error) = call {
            loop.handleDamage(error, replica)
            return try performActions()
        }
        if case .sound = call {
            loop.recordCleanCheck(replica)
            return try performActions()
        }
        if case .membershipRequest(let request, let answer) = call { return try receive(request, answer) }
        guard try reserveMessageSpace() else { return call.fail(.noSpace) }
        switch call {
        case .read(let completion): read(completion)
        case .unreachable(let member): replica.reportUnreachable(member)
        case .damaged, .sound, .membershipRequest: break  // See above.
        }
    }

    private mutating func read(_ completion: @escaping Completion) {
        if cluster != nil, replica.raft.leader == nil {
            guard (cluster?.readers.count ?? 0) < ClusterState.readersMax else {
                return answer(completion, .failure(.overloaded))
            }
            cluster?.readers.append((completion, ContinuousClock.now + Forwarding.timeout))
            return
        }
        let deadline = cluster.map { _ in ContinuousClock.now + Forwarding.timeout }
        let ticket = waiting.add(completion, until: deadline)
        call { replica, core, effects in
            replica.read(ticket: ticket, &core, &effects)
        }
    }

    // MARK: Who leads

    /// Records the leader, and continues what waited for one.
    mutating func updateLeader() throws(StoreError) {
        guard let cluster else { return }
        cluster.faultCount += effects.faults.count
        let leader = replica.raft.leader
        let isAnother = leader != cluster.knownLeader
        if isAnother || leader != nil && replica.raft.term != cluster.knownTerm {
            cluster.knownTerm = replica.raft.term
            cluster.options.onLeaderChange(LeaderChange(from: cluster.knownLeader, replica))
        }
        cluster.knownLeader = leader
        if effects.concernsSnapshots {
            try run { loop, replica, core, effects in
                loop.handleSnapshotOffers(&replica, &core, &effects)
            }
        }
        publishStatus(cluster)
        // After the status, from which the leader's work takes its term.
        let decidingTerm = replica.isDeciding ? replica.raft.term : nil
        let isAnotherTerm = decidingTerm != cluster.decidingTerm
        if isAnotherTerm {
            cluster.decidingTerm = decidingTerm
            cluster.options.onLeadership(decidingTerm != nil)
        }
        guard let leader, isAnother || isAnotherTerm else { return }
        for completion in cluster.forwarding.removeAsked(exceptOf: leader) {
            answer(completion, .failure(.outcomeUnknown))
        }
        let readers = cluster.readers
        cluster.readers = []
        for reader in readers { read(reader.completion) }
        guard leader != replica.id else { return }
        for waiting in cluster.forwarding.removeHeld() { passOn(waiting) }
    }

    private func publishStatus(_ cluster: ClusterState) {
        let status = StatusSnapshot(replica, faultCount: cluster.faultCount, foreignPeers: cluster.foreignPeers)
        let isNewest = replica.isAlone && replica.raft.isLeader && replica.published.term == replica.raft.term
        shared.state.withLock { state in
            state.status = status
            state.isNewest = isNewest
        }
    }
}
