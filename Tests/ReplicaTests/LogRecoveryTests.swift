import Raft
import Replica
import StoreCore
import Testing

@Suite("A start")
struct LogRecoveryTests {
    private static let me = MemberID(1)

    private static func header(_ sequence: UInt32) -> SegmentHeader {
        SegmentHeader(salt: UInt64(sequence) + 10, sequence: sequence, fileBytes: 4096)
    }

    /// A member's log of one segment with some puts, sealed or not, and fresh segments after it.
    private func files(sealed: Bool, fresh: Int) throws -> MemoryFiles {
        var core = StoreState()
        var changes: [AppliedChange] = []
        var batch = LogBatch(at: .origin, salt: Self.header(1).salt, term: Term(3))
        let alone = ClusterMembers(cluster: 9, membership: Membership(voters: [Self.me]))
        core.open(
            Self.header(1), stating: LogStatement(member: Self.me, members: alone), into: &batch)
        for number in 1...4 {
            _ = try core.put(
                [UInt8(number)], [7], expected: nil, into: &batch, changes: &changes)
        }
        if sealed { core.seal(into: &batch) } else { batch.commit() }
        var files = MemoryFiles()
        for sequence in 0...fresh { files.make(Self.header(UInt32(sequence + 1))) }
        files.write(batch.bytes, to: 1, at: batch.bytesOffset)
        return files
    }

    private func recover(_ files: MemoryFiles) throws -> RecoveredFiles {
        let alone = ClusterMembers(cluster: 9, membership: Membership(voters: [Self.me]))
        return try LogRecovery(of: IdentityFile(member: Self.me, initialMembers: alone)).run(files)
    }

    /// A process may have gone on to several segments in memory, and end before it has written the
    /// end of the first.
    @Test(arguments: 0...3)
    func goesOnInTheSegmentThatHasNotEnded(fresh: Int) throws {
        let found = try recover(try files(sealed: false, fresh: fresh))
        #expect(found.sequences == [1])
        #expect(found.log.position.segment == 1)
        #expect(found.log.position.last == found.log.table.last.entry(of: found.log.log))
        #expect(found.spare == (fresh > 0 ? 2 : nil))
        #expect(found.leftovers == Array((1...4).dropFirst(2).prefix(max(0, fresh - 1))))
    }

    @Test(arguments: 1...3)
    func goesOnInTheNextSegmentIfOneHasEnded(fresh: Int) throws {
        let found = try recover(try files(sealed: true, fresh: fresh))
        #expect(found.sequences == [1, 2])
        #expect(found.log.position.segment == 2 && found.log.isUnopened)
        #expect(found.log.position.last == found.log.table.last.entry(of: found.log.log))
        #expect(found.spare == (fresh > 1 ? 3 : nil))
        #expect(found.leftovers == (fresh > 2 ? [4] : []))
    }

    /// A log whose first segment was given back, with the checkpoint that was made as the second one
    /// began. The first segment had a put, and the second one deletes it, which nobody knows to be
    /// committed.
    private func filesWithoutTheFirst() throws -> MemoryFiles {
        let alone = ClusterMembers(cluster: 9, membership: Membership(voters: [Self.me]))
        let statement = LogStatement(member: Self.me, members: alone)
        var core = StoreState()
        var changes: [AppliedChange] = []
        var first = LogBatch(at: .origin, salt: Self.header(1).salt, term: Term(3))
        core.open(Self.header(1), stating: statement, into: &first)
        _ = try core.put(
            [1], [7], expected: nil, into: &first, changes: &changes)
        core.seal(into: &first)
        let start = LogPosition(
            segment: 2, offset: SegmentHeader.byteCount, previous: first.position.previous,
            last: first.position.last)
        var writer = CheckpointWriter(core, at: start)
        while writer.next != nil { writer.addLeaf(of: core) }
        let keys = writer.drain().bytes

        var second = LogBatch(at: start, salt: Self.header(2).salt, term: Term(3))
        core.open(Self.header(2), stating: statement, into: &second)
        _ = try core.delete([1], expected: nil, into: &second, changes: &changes)
        _ = core.retire(1, stating: statement, into: &second)
        second.commit()
        var files = MemoryFiles()
        files.make(Self.header(2))
        files.write(second.bytes, to: 2, at: second.bytesOffset)
        files.checkpoint = writer.header(committed: start.last.index) + keys
        return files
    }

    @Test func takesACheckpointWhoseSegmentIsTheFirstThatIsLeft() throws {
        let found = try recover(try filesWithoutTheFirst())
        let (isLeftOut, revision) = (found.leavesCheckpointOut, found.core.revision)
        #expect(!isLeftOut && revision == Revision(2))
    }

    /// Without the end of the log, new entries would get the numbers of old ones.
    @Test(arguments: [true, false])
    func isRefusedIfTheSegmentBeforeAFreshOneIsLost(hasCheckpoint: Bool) throws {
        var files = try filesWithoutTheFirst()
        files.make(Self.header(2))
        if !hasCheckpoint { files.checkpoint = nil }
        let error = StoreError.damaged(file: "segment 1", LogDamage(offset: 0, reason: .missing))
        #expect(throws: error) { try recover(files).log.isUnopened }
    }

    @Test func isRefusedUnlessTheLogEndsWhereTheStopHasLeftIt() throws {
        let stored = try files(sealed: false, fresh: 1)
        let end = try recover(stored).log.position
        var identity = IdentityFile(member: Self.me, initialMembers: ClusterMembers(cluster: 9, membership: .none))
        identity.logEnd = LogEnd(end)
        let found = try LogRecovery(of: identity).run(stored).log.position
        #expect(found == end)
        let changes: [(LogDamage.Reason, (inout LogPosition) -> Void)] = [
            (.lostEnd, { $0.offset += 8 }), (.lostEnd, { $0.segment += 1 }), (.otherEnd, { $0.offset -= 8 }),
            (.otherEnd, { $0.previous ^= 1 }),
        ]
        for (reason, change) in changes {
            var recorded = end
            change(&recorded)
            identity.logEnd = LogEnd(recorded)
            let error = StoreError.damaged(file: "segment 1", LogDamage(offset: end.offset, reason: reason))
            #expect(throws: error) { try LogRecovery(of: identity).run(stored).log.isUnopened }
        }
    }

    @Test func isRefusedIfTheLogEndsBeforeItsCheckpoint() throws {
        var stored = try files(sealed: false, fresh: 0)
        let end = try recover(stored).log.position
        var later = end
        later.offset += 8
        let core = StoreState()
        var writer = CheckpointWriter(core, at: later)
        let keys = writer.drain().bytes
        stored.checkpoint = writer.header(committed: .zero) + keys
        let error = StoreError.damaged(file: "segment 1", LogDamage(offset: end.offset, reason: .lostEnd))
        #expect(throws: error) { try recover(stored).log.isUnopened }
    }

    @Test func leavesACheckpointOutThatIsOfAnotherLog() throws {
        var files = try filesWithoutTheFirst()
        files.make(Self.header(2))
        var other = LogBatch(
            at: LogPosition(
                segment: 2, offset: SegmentHeader.byteCount, previous: 12345, last: .zero),
            salt: Self.header(2).salt, term: Term(3))
        var core = StoreState()
        let alone = ClusterMembers(cluster: 9, membership: Membership(voters: [Self.me]))
        core.open(
            Self.header(2), stating: LogStatement(member: Self.me, members: alone), into: &other)
        other.commit()
        files.write(other.bytes, to: 2, at: other.bytesOffset)
        let found = try recover(files)
        let (isLeftOut, revision) = (found.leavesCheckpointOut, found.core.revision)
        #expect(isLeftOut && revision == .start)
    }
}

extension LogIndex {
    fileprivate func entry(of log: RaftLog) -> EntryID {
        EntryID(index: self, term: log.term(at: self) ?? .none)
    }
}
