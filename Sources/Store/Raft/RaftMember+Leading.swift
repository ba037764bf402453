// A leader makes its followers' logs the same as its own, and commits what a quorum has (3.5, 3.6).

/// What only a leader knows, and forgets when it steps down.
struct Leadership: Sendable {
    var followers = MemberMap<FollowerProgress>()
    /// The no-op of this term.
    var firstIndex = LogIndex.zero
    /// This member is the only voter, so that after a crash before its vote is on disk no other vote would keep it
    /// from leading the same term again. Messages that it sent before must not be received.
    var isElectedAlone = false
    var heartbeatTicksPassed = 0
    var uncommittedBytes = 0
    var transfer: Transfer?
    var reads = LeaderReads()

    struct Transfer: Sendable {
        var target: MemberID
        var ticksPassed = 0
    }
}

extension RaftMember {
    mutating func lead(_ actions: inout RaftActions) {
        become(.leader, &actions)
        endElection()
        leadership = Leadership()
        leadership.firstIndex = log.lastIndex.next
        leadership.isElectedAlone = isOnlyVoter
        leadership.uncommittedBytes = log.bytes(from: committed.next)
        addFollowers(next: leadership.firstIndex)
        append([EntryHeader(term: term, kind: .noop, bytes: 0)], &actions)
    }

    /// Adds progress for new members, from `next` on.
    private mutating func addFollowers(next: LogIndex) {
        for id in membership.members where id != self.id && leadership.followers[id] == nil {
            leadership.followers[id] = FollowerProgress(next: next)
        }
    }

    /// Removes the progress of members that have left. They were sent the final membership until it was committed, so
    /// that most of them know it and do not campaign.
    mutating func removeFollowers() {
        for id in leadership.followers.ids where !membership.contains(id) {
            leadership.followers[id] = nil
            if leadership.transfer?.target == id { leadership.transfer = nil }
        }
    }

    // MARK: Proposals

    /// Adds entries to the log.
    ///
    /// - Parameter sizes: Bytes of each entry.
    /// - Returns: The index of the first; the term is the member's.
    package mutating func propose(_ sizes: [Int], _ actions: inout RaftActions) throws(RaftRefusal) -> LogIndex {
        precondition(!sizes.isEmpty)
        try checkMayPropose()
        let bytes = sizes.reduce(0, +)
        let uncommitted = Int(log.lastIndex.number - committed.number)
        // One proposal of any size gets through if nothing else is under way.
        let isFirst = log.lastIndex == committed
        guard isFirst || leadership.uncommittedBytes + bytes <= configuration.uncommittedBytesMax,
            isFirst || uncommitted + sizes.count <= configuration.uncommittedEntriesMax
        else { throw .busy }
        let first = log.lastIndex.next
        append(sizes.map { EntryHeader(term: term, bytes: $0) }, &actions)
        return first
    }

    /// Size of the entries that a leader has not committed yet; zero at others.
    package var uncommittedBytes: Int { leadership.uncommittedBytes }

    package func checkMayPropose() throws(RaftRefusal) {
        guard isLeader else { throw .notLeader(leader: leader) }
        guard leadership.transfer == nil else { throw .transferring }
    }

    mutating func append(_ entries: [EntryHeader], _ actions: inout RaftActions) {
        let first = log.lastIndex.next
        actions.append(entries, at: first, term: term)
        for entry in entries {
            log.append(entry)
            leadership.uncommittedBytes += entry.bytes
        }
        if log.membershipIndex >= first { addFollowers(next: first) }
        for position in leadership.followers.positions { replicate(to: position, &actions) }
    }

    // MARK: Sending

    /// Sends a follower what it lacks, as far as limits allow.
    ///
    /// - Parameter sendsEmpty: Sends at least a message without entries: it carries the commit index, and is rejected
    ///   if messages before it were lost.
    mutating func replicate(to position: Int, sendsEmpty: Bool = false, _ actions: inout RaftActions) {
        guard !leadership.isElectedAlone || written >= leadership.firstIndex else { return }
        var isSent = false
        while leadership.followers[position].next <= log.lastIndex, mayAppend(to: position) {
            sendAppend(to: position, &actions)
            isSent = true
        }
        guard sendsEmpty, !isSent else { return }
        switch leadership.followers[position].phase {
        case .replicate, .probe(isWaiting: false): sendAppend(to: position, isEmpty: true, &actions)
        case .probe(isWaiting: true), .snapshot: break
        }
    }

    private func mayAppend(to position: Int) -> Bool {
        let follower = leadership.followers[position]
        switch follower.phase {
        case .probe(let isWaiting): return !isWaiting
        case .replicate:
            return follower.inFlight.count < configuration.appendsInFlightMax
                && follower.inFlight.bytes < configuration.bytesInFlightMax
        case .snapshot: return false
        }
    }

    private mutating func sendAppend(to position: Int, isEmpty: Bool = false, _ actions: inout RaftActions) {
        let (id, follower) = (leadership.followers.ids[position], leadership.followers[position])
        let previous = LogIndex(follower.next.number - 1)
        guard let previousTerm = log.term(at: previous) else {
            return needSnapshot(position, &actions)
        }
        let bytesFree = configuration.bytesInFlightMax - follower.inFlight.bytes
        let (entries, bytes) = log.entries(
            from: follower.next, countMax: isEmpty ? 0 : configuration.appendEntriesMax,
            bytesMax: min(configuration.appendBytesMax, bytesFree))
        let through = previous.advanced(by: entries.count)
        send(
            .append(
                previous: EntryID(index: previous, term: previousTerm), entries: entries,
                committed: committed),
            to: id, &actions)
        leadership.followers[position].committedSent = committed
        if !entries.isEmpty { leadership.followers[position].latency.recordSent(through: through) }
        if case .probe = follower.phase {
            leadership.followers[position].phase = .probe(isWaiting: true)
        } else if !entries.isEmpty {
            leadership.followers[position].next = through.next
            leadership.followers[position].inFlight.add(through: through, bytes: bytes)
        }
    }

    // MARK: Answers

    /// What a leader knows of the others, in their order; empty if we do not lead.
    package var followers: [FollowerStatus] {
        leadership.followers.positions.map { position in
            let (id, follower) = (leadership.followers.ids[position], leadership.followers[position])
            let needsSnapshot = if case .snapshot = follower.phase { true } else { false }
            return FollowerStatus(
                id: id, matched: follower.matched, isActive: isActive(id),
                isUnreachable: follower.isUnreachable, needsSnapshot: needsSnapshot)
        }
    }

    mutating func recordHeard(from id: MemberID) {
        guard let position = leadership.followers.position(of: id) else { return }
        leadership.followers[position].ticksSilent = 0
        leadership.followers[position].isUnreachable = false
    }

    mutating func recordAccepted(by id: MemberID, through index: LogIndex, _ actions: inout RaftActions) {
        guard isLeader, let position = leadership.followers.position(of: id) else { return }
        if case .snapshot(let snapshot, _) = leadership.followers[position].phase,
            index < log.base.index
        {
            // It has what it was offered, but by now that is not enough.
            if let snapshot, index >= snapshot.last.index { needSnapshot(position, &actions) }
            return
        }
        leadership.followers[position].recordAccepted(through: index)
        advanceCommitted(&actions)
        // The membership may have changed, and we may have stepped down.
        guard let position = leadership.followers.position(of: id) else { return }
        sendCommitted(to: position, &actions)
        if leadership.transfer?.target == id { handOver(&actions) }
    }

    mutating func recordRejected(by id: MemberID, previous: LogIndex, hint: EntryID, _ actions: inout RaftActions) {
        guard isLeader, let position = leadership.followers.position(of: id) else { return }
        let follower = leadership.followers[position]
        switch follower.phase {
        case .probe where previous.next == follower.next: break
        case .replicate where previous >= follower.matched: break
        case .probe, .replicate, .snapshot: return  // old
        }
        // It may have lost what it had acknowledged: then it counts no more.
        let matched = min(follower.matched, hint.index)
        let agreed = log.last(upTo: hint.index, termMax: hint.term)
        leadership.followers[position].matched = matched
        leadership.followers[position].probe(from: max(agreed?.index.next ?? log.base.index, matched.next))
        replicate(to: position, sendsEmpty: true, &actions)
    }

    mutating func recordHeartbeatResponse(by id: MemberID, round: UInt64, _ actions: inout RaftActions) {
        guard isLeader, let position = leadership.followers.position(of: id) else { return }
        leadership.followers[position].round = max(leadership.followers[position].round, round)
        leadership.followers[position].repeatProbe(delayTicksMax: configuration.electionTicks)
        if leadership.followers[position].matched < log.lastIndex {
            let sendsEmpty = leadership.followers[position].beginCheckForLoss()
            replicate(to: position, sendsEmpty: sendsEmpty, &actions)
        }
        confirmReads(&actions)
    }

    /// What was on the way to a follower is taken to be lost.
    mutating func recordFollowerUnreachable(_ id: MemberID) {
        guard let position = leadership.followers.position(of: id) else { return }
        leadership.followers[position].isUnreachable = true
        let follower = leadership.followers[position]
        guard follower.phase == .replicate else { return }
        leadership.followers[position].probe(from: follower.matched.next)
    }

    // MARK: Committing

    /// Commits what a quorum has on disk, if it is of our own term: an entry of an earlier term may
    /// be on a majority and still be overwritten (figure 3.7; figure 8 of the paper).
    mutating func advanceCommitted(_ actions: inout RaftActions) {
        let reached = membership.quorum { member in
            member == id ? written : leadership.followers[member]?.matched ?? .zero
        }
        guard let reached, reached > committed, log.term(at: reached) == term else { return }
        leadership.uncommittedBytes -= log.bytes(from: committed.next, through: reached)
        commit(through: reached, &actions)
        for position in leadership.followers.positions { sendCommitted(to: position, &actions) }
        completeMembershipChange(&actions)
        if isLeader { beginReads(&actions) }
    }

    /// Sends a follower the commit index, with entries if it lacks some.
    private mutating func sendCommitted(to position: Int, _ actions: inout RaftActions) {
        let follower = leadership.followers[position]
        guard follower.phase == .replicate else { return }
        let sendsEmpty = follower.committedSent < committed && mayAppend(to: position)
        replicate(to: position, sendsEmpty: sendsEmpty, &actions)
    }

    // MARK: Time

    mutating func tickAsLeader(_ actions: inout RaftActions) {
        for position in leadership.followers.positions { leadership.followers[position].tick() }
        guard membership.hasQuorum(where: isActive) else {
            // Another member may lead by now, and clients should find it (6.2).
            return follow(nil, in: term, &actions)
        }
        tickTransfer()
        tickSnapshots(&actions)
        leadership.heartbeatTicksPassed += 1
        guard leadership.heartbeatTicksPassed >= configuration.heartbeatTicks,
            leadership.heartbeatTicksPassed >= configuration.idleHeartbeatTicks || !isIdle
        else { return }
        beginRound(&actions)
        handOver(&actions)
    }

    /// More of the leader's log is on disk. If the leader is the only voter, its messages may be sent only now.
    mutating func recordWritten(_ actions: inout RaftActions) {
        advanceCommitted(&actions)
        guard leadership.isElectedAlone else { return }
        for position in leadership.followers.positions { replicate(to: position, &actions) }
    }

    /// Whether a member answered within an election timeout.
    func isActive(_ member: MemberID) -> Bool {
        guard member != id else { return true }
        guard let follower = leadership.followers[member] else { return false }
        return follower.ticksSilent < configuration.electionTicks
    }
}
