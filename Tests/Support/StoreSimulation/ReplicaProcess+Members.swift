internal import Raft
internal import Replica
internal import StoreCore
internal import StoreSimulator

// Executes the actions of the member's loop with a simulated disk and network.

/// The progress of reading the log to detect damage.
struct ScrubWork {
    var last: UInt32 = 0
    var isSound = true
}

extension ReplicaProcess {
    /// Executes the loop's actions in order until there are none.
    func performActions() throws(StoreError) {
        while let running, !running.loop.actions.isEmpty {
            for action in running.loop.removeActions() { try perform(action) }
        }
    }

    private func perform(_ action: MemberLoop.Action) throws(StoreError) {
        guard let running else { return }
        switch action {
        case .send(let frame, _, let address): send(frame, to: address)
        case .writeIdentity(let identity):
            self.identity = identity
            writeIdentity(.loop)
        case .removeDamagedLogs: removeDamagedLogs()
        case .restart(let reason): end(as: AbandonCause(reason, damage: lastDamage))
        case .stop: (isHalted, out.halt) = (true, .removed)
        case .stopAsCopy: (isHalted, out.halt) = (true, .broken("it is taken for a copy"))
        case .halt(let reason): (isHalted, out.halt) = (true, .broken("\(reason)"))
        case .fail(let error): throw error
        case .retryDisk: break  // See `retryBlocked`.
        case .sendParts(let member):
            snapshot.servedAt = tickCount
            let parts = try SnapshotSender.parts(
                files, writtenEnd: running.replica.writtenEnd, seals: running.replica.seals)
            if !parts.isEmpty { send(.parts(parts), to: member) }
        case .sendChunk(let part, let offset, let member): try sendChunk(of: part, from: offset, to: member)
        case .findParts(let source):
            let whole = Set(disk.names.compactMap { SnapshotPart(fileName: $0) })
            running.loop.fetchSnapshot(from: source, complete: whole, running.replica)
        case .snapshot(let action): perform(action)
        case .reportDamage(let file, let damage, _): lastDamage = "\(file): \(damage)"
        case .reportRejoin, .reportMove, .reportLostEntries, .reportOtherRestore: break
        case .reportFatal(let error): halt(error)
        case .reportDifference: hasReportedDifference = true
        }
    }

    // MARK: Messages

    func send(_ frame: MemberFrame, to address: String) {
        guard let place = Int(address) else { return }
        out.messages.append((.place(place), frame.encoded()))
    }

    func send(_ message: SnapshotMessage, to member: MemberID) {
        guard let running, let address = running.loop.address(of: member, running.replica) else { return }
        send(.snapshot(running.loop.envelope(to: member, running.replica), message), to: address)
    }

    // MARK: Damage

    /// Returns nil if the data is damaged. This member continues, and requests a new ID.
    func unlessDamaged<Value>(
        _ body: (ReplicaProcess) throws(StoreError) -> Value
    ) throws(StoreError) -> Value? {
        do throws(StoreError) { return try body(self) } catch {
            guard case .damaged = error else { throw error }
            try handleDamage(error)
            return nil
        }
    }

    func handleDamage(_ error: StoreError) throws(StoreError) {
        guard let running else { return }
        running.loop.handleDamage(error, running.replica)
        try performActions()
    }

    /// A call failed with an error, so no other call follows.
    func end(after error: StoreError) {
        // Pending calls are no longer relevant.
        guard !isEnding else { return }
        guard case .damaged(let file, let found) = error, identityWork.isKnown else {
            return halt(error)
        }
        if let running {
            let restarts = running.loop.handleFailure(error, running.replica)
            if !restarts { running.loop.requestLeadershipTransfer(running.replica) }
            do throws(StoreError) { try performActions() } catch { halt(error) }
            if !restarts { halt(error) }
            return
        }
        guard identity.mayRejoin, let contacts = contactsInLog() else { return halt(error) }
        identityWork.isEnding = true
        identity = identity.abandoningMemberID(for: MemberID(random.next() | 1), contacts: contacts)
        removeDamagedLogs()
        writeIdentity(.restart(.damaged("\(file): \(found)")))
    }

    private func removeDamagedLogs() {
        issue(disk.names.filter { $0.hasPrefix(SimulatedFiles.setAside) }.map { .remove($0) })
    }

    /// The addresses of other members, as far as a damaged log contains them.
    private func contactsInLog() -> [MemberID: ClusterMembers.Address]? {
        var survey = MembersSurvey(identity.initialMembers)
        for sequence in SimulatedFiles(disk).sequences {
            disk.withBytes(of: files.name(of: sequence)) { survey.scan(segment: $0.raw) }
        }
        return survey.contacts(without: member)
    }

    // MARK: Scrubbing

    var ticksPerScrub: Int { randomSettings.ticksPerScrub * boot.restFactor }

    /// Reads a whole segment at intervals. Once all segments of this log were found undamaged, the damage of an
    /// earlier log is no longer relevant.
    func tickScrub() throws(StoreError) {
        guard tickCount % ticksPerScrub == 0, let running else { return }
        let end = running.replica.writtenEnd
        guard let sequence = files.sequences.first(where: { $0 > scrub.last }) else {
            if scrub.isSound, scrub.last > 0 {
                running.loop.recordCleanCheck(running.replica)
                try performActions()
            }
            return scrub = ScrubWork()
        }
        scrub.last = sequence
        guard sequence <= end.segment else { return }
        do throws(StoreError) {
            try check(sequence, to: sequence < end.segment ? .max : end.offset)
        } catch {
            scrub.isSound = false
            try handleDamage(error)
        }
    }

    private func check(_ sequence: UInt32, to end: Int) throws(StoreError) {
        let (header, name) = (try files.header(of: sequence), files.name(of: sequence))
        try files.withSegment(sequence) { bytes throws(StoreError) in
            do throws(LogDamage) {
                var scrub = SegmentScrub(of: header)
                try scrub.check(bytes.extracting(0..<min(end, bytes.byteCount)))
                try scrub.finish()
            } catch { throw StoreError.damaged(file: name, error) }
        }
    }
}

extension AbandonCause {
    fileprivate init(_ reason: MemberLoop.RestartReason, damage: String) {
        self =
            switch reason {
            case .damaged: .damaged(damage)
            case .differs: .differs("from a majority")
            case .lost: .lost
            }
    }
}
