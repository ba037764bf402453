internal import Raft
package import StoreCore

// The leader decides: against its state, into the log's next batch.

extension Replica {
    /// Why it does not decide proposals now; nil if it does. What concerns this member's files
    /// alone is always taken.
    package func refusal(of proposal: Proposal) -> StoreError? {
        if proposal.isLocal { return nil }
        guard canBeRead(proposal.kindNeeded) else { return .unsupported }
        guard raft.isLeader else { return .noLeader }
        do throws(RaftRefusal) { try raft.checkMayPropose() } catch { return .noLeader }
        guard isDeciding else { return .noLeader }
        let uncommitted = last.index.number - raft.committed.number
        return uncommitted < UInt64(raft.configuration.uncommittedEntriesMax / 2)
            && uncommittedBytes < raft.configuration.uncommittedBytesMax / 2 ? nil : .overloaded
    }

    /// Whether no member is known that could not read such a record. A leader has heard from a majority. One that is
    /// of an earlier version and was not heard of gets no entries from there on until it is upgraded.
    private func canBeRead(_ kind: RecordKind) -> Bool {
        guard !olderKinds.isEmpty else { return true }
        let membership = members.membership
        return olderKinds.allSatisfy { $0.value >= kind.rawValue || !membership.contains($0.key) }
    }

    /// Decides a proposal, or refuses it. The answer comes with the effects of this call or of a
    /// later one. Call `endRound` after the last of several.
    ///
    /// - Throws: What `files` throws if the disk fails; no call may follow.
    package mutating func propose(
        _ proposal: Proposal, ticket: ProposalTicket, _ core: inout StoreState,
        _ files: some SegmentFiles, _ effects: inout Effects
    ) throws(StoreError) {
        if let refusal = refusal(of: proposal) {
            return effects.answers.append(.init(ticket: ticket, result: .failure(refusal)))
        }
        guard isGrounded(proposal, core) else {
            return effects.answers.append(.init(ticket: ticket, result: .failure(.outcomeUnknown)))
        }
        // Changes go straight to where they wait to be published, without an array of their own.
        var changes = uncommitted.borrowChanges()
        let before = changes.count
        do throws(StoreError) {
            let decision = try decide(proposal, &core, files, &changes)
            let changeCount = changes.count - before
            uncommitted.returnChanges(changes)
            batch.complete()
            recordEntries(areProposed: true)
            recordDecision(decision, of: proposal, ticket, core.revision, changeCount, &effects)
        } catch {
            precondition(changes.count == before, "what is refused changes nothing")
            uncommitted.returnChanges(changes)
            if case .system = error { throw error }
            // The decision may depend on uncommitted entries, and another member may lead by now.
            respond(.failure(error), ticket, &effects)
        }
    }

    /// Whether what was found in a segment that is to be retired is still true.
    private func isGrounded(_ proposal: Proposal, _ core: borrowing StoreState) -> Bool {
        if case .retire(let segment) = proposal { core.mayRetire(segment) } else { true }
    }

    private mutating func recordDecision(
        _ decision: Decision, of proposal: Proposal, _ ticket: ProposalTicket,
        _ revision: Revision, _ changeCount: Int, _ effects: inout Effects
    ) {
        switch proposal {
        case .survivors:
            localsWaiting.append(Local(write: writesNeeded, index: .zero, ticket: ticket, decision: decision))
        case .retire(let sequence):
            // Answers may refer to places in the segment, so that all earlier ones have to be sent first.
            localsWaiting.append(
                Local(
                    write: writesNeeded, index: applied, read: nextRead, ticket: ticket,
                    decision: decision, retired: sequence))
        case .barrier:
            localsWaiting.append(Local(write: writesNeeded, index: applied, ticket: ticket, decision: decision))
        default:
            guard decision.isLogged else { return respond(.success(decision), ticket, &effects) }
            var item = DecidedProposal(
                index: last.index, revision: revision, changeCount: changeCount, decision: decision, ticket: ticket)
            if case .compact(let revision) = proposal { item.compacted = revision }
            uncommitted.append(item)
            applied = last.index
        }
    }

    /// An answer without an entry is valid once everything that it depends on is published, and this member has
    /// confirmed that it still leads.
    private mutating func respond(
        _ result: Result<Decision, StoreError>, _ ticket: ProposalTicket, _ effects: inout Effects
    ) {
        let reading = Reading(ticket: ticket, result: result, index: last.index)
        if isAlone { readsReady.append(numbered(reading)) } else { read(reading) }
    }

    mutating func read(_ reading: Reading) {
        let reading = numbered(reading)
        let context = ReadContext(reading.number)
        readsWaiting[context] = reading
        raft.read(context, &actions)
    }

    private mutating func numbered(_ reading: Reading) -> Reading {
        defer { nextRead += 1 }
        var reading = reading
        reading.number = nextRead
        return reading
    }

    /// Informs consensus of what was decided since the last call. Every other call begins with it.
    package mutating func endRound(_ core: inout StoreState, _ effects: inout Effects) {
        if !proposed.isEmpty {
            let sizes = proposed
            proposed.removeAll(keepingCapacity: true)
            proposedBytes = 0
            do throws(RaftRefusal) {
                let first = try raft.propose(sizes, &actions)
                precondition(
                    first.advanced(by: sizes.count - 1) == last.index,
                    "the log and consensus count entries alike")
            } catch {
                preconditionFailure("whether it may propose was asked before: \(error)")
            }
            if let appended = actions.appended { appendedTerm = appended.term }
            actions.appended = nil
        }
        answerLocals(&effects)
        execute(&core, &effects)
    }

    // MARK: Deciding

    /// Room that a proposal may take in the log.
    package func bytesNeeded(for proposal: Proposal, _ core: borrowing StoreState) -> Int {
        switch proposal {
        case .put(let key, let value, _): Self.changeBytes(key.count, value.count)
        case .delete(let key, _): Self.changeBytes(key.count, 0)
        case .transaction(let transaction): core.logBytesMax(of: transaction)
        case .receive(let received): received.logBytes + Self.smallBytes
        case .survivors(let survivors): survivors.bytes + Self.smallBytes
        case .retire: Self.smallBytes + statementBytes
        case .compact, .barrier: Self.smallBytes
        }
    }

    private mutating func decide(
        _ proposal: Proposal, _ core: inout StoreState, _ files: some SegmentFiles,
        _ changes: inout [AppliedChange]
    ) throws(StoreError) -> Decision {
        requireSpace(bytesNeeded(for: proposal, core), &core)
        batch.term = raft.term
        switch proposal {
        case .put(let key, let value, let expected):
            return try core.put(key, value, expected: expected, into: &batch, changes: &changes)
        case .delete(let key, let expected):
            return try core.delete(key, expected: expected, into: &batch, changes: &changes)
        case .transaction(let transaction):
            let accepted = try accept(transaction, core, files)
            return core.execute(accepted, into: &batch, changes: &changes)
        case .compact(let revision): return try core.compact(revision, into: &batch)
        case .receive(let received): return core.receive(received, into: &batch, changes: &changes)
        case .survivors(let survivors): return core.copy(survivors, into: &batch)
        case .retire(let sequence):
            return core.retire(sequence, stating: statement(core), into: &batch)
        case .barrier: return Decision(revision: core.revision)
        }
    }

    /// Bytes of a record with up to three numbers.
    static var smallBytes: Int { 80 }

    private static func changeBytes(_ keyBytes: Int, _ valueBytes: Int) -> Int {
        StoreState.transactionHeaderBytes + Change.headerBytes + keyBytes + valueBytes + 8
    }

    /// Whether the transaction's assumptions hold now.
    package func succeeds(
        _ transaction: Transaction, _ core: borrowing StoreState, _ files: some SegmentFiles
    ) throws(StoreError) -> Bool { try accept(transaction, core, files).succeeded }

    private func accept(
        _ transaction: Transaction, _ core: borrowing StoreState, _ files: some SegmentFiles
    ) throws(StoreError) -> StoreState.Accepted {
        try core.accept(transaction) { place throws(StoreError) in
            try value(at: place, files)
        }
    }
}
