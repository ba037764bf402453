package import Raft
package import StoreCore

// Time, and what other members say.

extension Replica {
    package mutating func tick(_ core: inout StoreState, _ effects: inout Effects) {
        endRound(&core, &effects)
        tickComparison(&core, &effects)
        raft.tick(&actions)
        execute(&core, &effects)
    }

    /// Processes a message. `payloads` are those of its entries, `checksumMessage` is its part about state checksums,
    /// and `newestKind` the newest kind of record that the sender can read.
    package mutating func receive(
        _ message: RaftMessage, payloads: [EntryPayload], checksumMessage: ChecksumMessage? = nil,
        newestKind: UInt8 = RecordKind.newest.rawValue, _ core: inout StoreState, _ effects: inout Effects
    ) {
        var first = LogIndex.zero
        if case .append(let previous, let headers, _) = message.body {
            guard Self.agree(headers, payloads) else {
                return effects.faults.append((message.from, .malformed))
            }
            first = previous.index.next
        }
        endRound(&core, &effects)
        olderKinds[message.from] = newestKind < RecordKind.newest.rawValue ? newestKind : nil
        do throws(RaftFault) { try raft.receive(message, &actions) } catch {
            return effects.faults.append((message.from, error))
        }
        receive(checksumMessage, with: message, core, &effects)
        execute(&core, &effects, payloads: payloads, from: first)
    }

    /// How far the sender has acknowledged this leader's log; nil unless the message rejects entries.
    func acknowledged(ifRejecting message: RaftMessage) -> LogIndex? {
        guard case .rejected = message.body else { return nil }
        return raft.followers.first { $0.id == message.from }?.matched
    }

    /// Whether payloads are what their headers say.
    private static func agree(_ headers: [EntryHeader], _ payloads: [EntryPayload]) -> Bool {
        guard headers.count == payloads.count else { return false }
        return zip(headers, payloads).allSatisfy { header, payload in
            switch header.kind {
            case .noop: payload.kind == .noop && payload.bytes.isEmpty
            case .membership(let membership):
                payload.kind == .membership
                    && ClusterMembers(payload.bytes.raw)?.membership == membership
            case .ordinary:
                payload.kind.isEntry && payload.kind != .noop && payload.kind != .membership
                    && payload.bytes.count <= StoreLimits.transactionBytesMax * 2
            }
        }
    }

    /// The payloads of the entries of a message, which go with it. Nil if some of these are not in
    /// the log any more: another leader may have replaced them since the message was made, which
    /// is of no use then.
    package func payloads(of message: RaftMessage, _ files: some SegmentFiles) throws(StoreError) -> [EntryPayload]? {
        guard case .append(let previous, let entries, _) = message.body else { return [] }
        var payloads: [EntryPayload] = []
        payloads.reserveCapacity(entries.count)
        for (offset, entry) in entries.enumerated() {
            let index = previous.index.advanced(by: offset + 1)
            guard raft.log.term(at: index) == entry.term, table[index] != nil else { return nil }
            payloads.append(try payload(of: index, files))
        }
        return payloads
    }

    // MARK: Asking consensus

    /// Reads: `ticket` is answered once all that was committed when the call came is published.
    package mutating func read(ticket: ProposalTicket, _ core: inout StoreState, _ effects: inout Effects) {
        endRound(&core, &effects)
        let decision = Decision(revision: .none)
        read(Reading(ticket: ticket, result: .success(decision), index: .zero))
        execute(&core, &effects)
    }

    /// Changes who belongs to the cluster.
    ///
    /// - Parameter addresses: Of members that are added, or that have moved.
    package mutating func propose(
        _ changes: [MembershipChange], addresses: [MemberID: ClusterMembers.Address],
        _ core: inout StoreState, _ effects: inout Effects
    ) -> RaftRefusal? {
        endRound(&core, &effects)
        addressesAnnounced = addresses
        // The joint membership has them, and the final one follows from it.
        defer { addressesAnnounced = [:] }
        do throws(RaftRefusal) { try raft.propose(changes, &actions) } catch { return error }
        execute(&core, &effects)
        return nil
    }

    package mutating func transferLeadership(
        to target: MemberID?, _ core: inout StoreState, _ effects: inout Effects
    ) -> RaftRefusal? {
        endRound(&core, &effects)
        do throws(RaftRefusal) {
            try raft.transferLeadership(to: target, &actions)
        } catch { return error }
        execute(&core, &effects)
        return nil
    }

    /// What to say before falling silent for good. Needs no disk.
    package func leadershipTransferMessages() -> [RaftMessage] { raft.leadershipTransferMessages() }

    /// Whether nothing has ever been promised in its log.
    package var isFresh: Bool { raft.hardState == HardState() && last == .zero }

    /// Whether the cluster has this member, by what is committed.
    package var isMember: Bool { membersPublished.membership.contains(id) }

    package mutating func recordPause(_ core: inout StoreState, _ effects: inout Effects) {
        endRound(&core, &effects)
        raft.recordPause(&actions)
        execute(&core, &effects)
    }

    package mutating func reportUnreachable(_ member: MemberID) { raft.reportUnreachable(member) }

    mutating func recordDisk(of member: MemberID, isFull: Bool) { raft.recordDisk(of: member, isFull: isFull) }

    /// The log position of a snapshot that is made now.
    package var snapshot: Snapshot {
        Snapshot(last: published, membership: membersPublished.membership)
    }

    package mutating func offerSnapshot(
        _ snapshot: Snapshot, to member: MemberID, _ core: inout StoreState,
        _ effects: inout Effects
    ) {
        endRound(&core, &effects)
        raft.offerSnapshot(snapshot, to: member, &actions)
        execute(&core, &effects)
    }

    // MARK: Carrying out

    /// Does what consensus wants: the disk's part into the batch, the rest into `effects`.
    ///
    /// - Parameters:
    ///   - payloads: Of the entries of the message that has just come.
    ///   - first: The index of the first of them.
    mutating func execute(
        _ core: inout StoreState, _ effects: inout Effects, payloads: [EntryPayload] = [],
        from first: LogIndex = .zero
    ) {
        precondition(proposed.isEmpty, "a round is ended first")
        guard !actions.isEmpty else { return }
        var raftActions = RaftActions()
        swap(&raftActions, &actions)
        if let hardState = raftActions.hardState {
            requireSpace(Self.smallBytes, &core)
            batch.append(vote: hardState, of: id)
            hardStateWrite = writesNeeded
            raft.recordHardState(isWriting: true)
        }
        if let appended = raftActions.appended {
            append(appended, payloads, from: first, &core, &effects)
        }
        if let committed = raftActions.committed {
            self.committed = committed
            batch.committed = committed
        }
        executeSends(&raftActions, &effects)
        recordRole(raftActions.role, &effects)
    }

    private mutating func executeSends(_ raftActions: inout RaftActions, _ effects: inout Effects) {
        effects.messages += raftActions.messages
        if writesNeeded == writesSynced {
            effects.messages += raftActions.messagesAfterWrite
        } else {
            let write = writesNeeded
            messagesWaiting += raftActions.messagesAfterWrite.map { (write, $0) }
        }
        for ready in raftActions.readsReady {
            guard var reading = readsWaiting.removeValue(forKey: ready.context) else { continue }
            reading.index = max(reading.index, ready.index)
            readsReady.append(reading)
        }
        for context in raftActions.readsFailed {
            guard let reading = readsWaiting.removeValue(forKey: context) else { continue }
            effects.answers.append(.init(ticket: reading.ticket, result: .failure(.noLeader)))
        }
        effects.snapshotsNeeded += raftActions.snapshotsNeeded
        if let offer = raftActions.snapshotOffered { effects.snapshotOffered = offer }
    }

    private mutating func recordRole(_ role: RaftRole?, _ effects: inout Effects) {
        guard let role else { return }
        effects.role = role
        guard role != .leader, isDeciding else { return }
        isDeciding = false
        // The next leader may still commit them.
        for ticket in uncommitted.removeTickets(after: published.index) {
            effects.answers.append(.init(ticket: ticket, result: .failure(.outcomeUnknown)))
        }
    }

    private mutating func append(
        _ appended: RaftActions.Appended, _ payloads: [EntryPayload], from first: LogIndex,
        _ core: inout StoreState, _ effects: inout Effects
    ) {
        appendedTerm = appended.term
        if appended.first <= last.index { rewind(to: appended.first, &core, &effects) }
        for (offset, header) in appended.entries.enumerated() {
            let index = appended.first.advanced(by: offset)
            let payload: EntryPayload
            if index >= first, index.number - first.number < UInt64(payloads.count) {
                payload = payloads[Int(index.number - first.number)]
            } else {
                payload = ownPayload(header.kind)
            }
            requireSpace(Self.smallBytes + payload.bytes.count, &core)
            batch.term = header.term
            batch.append(payload.kind, payload: payload.bytes)
            recordEntries(areProposed: false)
            if payload.kind == .membership { recordMembership(payload, at: index, &effects) }
        }
    }

    /// The payload of an entry that consensus itself has made.
    private func ownPayload(_ kind: EntryKind) -> EntryPayload {
        switch kind {
        case .noop: return EntryPayload(kind: .noop, bytes: [])
        case .membership(let membership):
            var next = members
            next.membership = membership
            next.addresses.merge(addressesAnnounced) { _, new in new }
            next.addresses = next.addresses.filter { membership.contains($0.key) }
            return EntryPayload(kind: .membership, bytes: next.encoded())
        case .ordinary: preconditionFailure("an entry comes with its payload")
        }
    }

    private mutating func recordMembership(_ payload: EntryPayload, at index: LogIndex, _ effects: inout Effects) {
        guard let members = ClusterMembers(payload.bytes.raw) else {
            preconditionFailure("payloads are checked when they come in")
        }
        uncommittedMembers.append((index, members))
        self.members = members
        effects.members = members
    }

    /// Entries from `index` on have become void.
    private mutating func rewind(to index: LogIndex, _ core: inout StoreState, _ effects: inout Effects) {
        let previous = LogIndex(index.number - 1)
        for place in table.truncate(from: index) { core.markVoid(place) }
        batch.rewind(to: EntryID(index: previous, term: raft.log.term(at: previous) ?? .none))
        writtenIndex = min(writtenIndex, previous)
        for position in sealed.indices { sealed[position].through = min(sealed[position].through, previous) }
        rewindLocals(to: previous, &effects)
        // Answers without an entry that have seen what is void.
        for reading in readsReady where reading.index > previous {
            effects.answers.append(.init(ticket: reading.ticket, result: .failure(.noLeader)))
        }
        readsReady.removeAll { $0.index > previous }
        if uncommittedMembers.last.map({ $0.index >= index }) ?? false {
            uncommittedMembers.removeAll { $0.index >= index }
            members = uncommittedMembers.last?.members ?? membersPublished
            effects.members = members
        }
        guard applied >= index else { return }
        // Entries that are replaced here may still be committed by a later leader that has them.
        for ticket in uncommitted.removeTickets(after: .zero) {
            effects.answers.append(.init(ticket: ticket, result: .failure(.outcomeUnknown)))
        }
        uncommitted.removeAll(after: .zero)
        needsRebuild = true
    }

    /// What waited for a void entry waits for those before it; but a barrier has failed, as the
    /// state has seen what is void.
    private mutating func rewindLocals(to index: LogIndex, _ effects: inout Effects) {
        for position in localsWaiting.indices.reversed() where localsWaiting[position].index > index {
            if localsWaiting[position].retired != nil {
                localsWaiting[position].index = index
            } else {
                let local = localsWaiting.remove(at: position)
                effects.answers.append(.init(ticket: local.ticket, result: .failure(.outcomeUnknown)))
            }
        }
    }
}
