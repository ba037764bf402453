import Raft
import Replica
import StoreCore
import Testing

/// Member 1 of three, with the loop of its process.
private struct LoopOfOne: ~Copyable {
    var member = OneOfThree()
    var loop: MemberLoop
    private static let me = ClusterMembers.Address(name: "a", peer: "a:1")

    /// - Parameter incarnation: Of an initial member that has not started; nil if it has.
    init(waitingAs incarnation: UInt64? = nil, restoredAs restore: UInt64? = nil) {
        var identity = IdentityFile(
            member: MemberID(1),
            initialMembers: ClusterMembers(
                cluster: 1, membership: Membership(voters: [MemberID(1), MemberID(2), MemberID(3)]),
                addresses: [
                    MemberID(1): Self.me, MemberID(2): .init(name: "b", peer: "b:1"),
                    MemberID(3): .init(name: "c", peer: "c:1"),
                ]))
        identity.log = incarnation == nil ? .begun : .awaited
        identity.incarnation = incarnation ?? 0
        if let restore { identity.markRestored(as: restore) }
        loop = MemberLoop(identity, at: Self.me, member.replica, seed: 1) { "\($0).log" }
    }

    mutating func tick(isDiskFull: Bool = false, hasSpace: Bool = true) {
        loop.tick(
            hasSpace: hasSpace, isDiskFull: isDiskFull, &member.replica, &member.core, &member.effects)
    }

    mutating func receive(_ frame: MemberFrame) {
        _ = loop.receive(frame, &member.replica, &member.core, &member.effects)
    }

    mutating func receive(from other: UInt64, term: UInt64, _ body: RaftMessage.Body) {
        let message = RaftMessage(from: MemberID(other), to: MemberID(1), term: Term(term), body: body)
        var frame = PeerFrame(cluster: 1, message: message)
        if case .append(_, let entries, _) = body {
            frame.payloads = entries.map { _ in EntryPayload(kind: .noop, bytes: []) }
        }
        receive(.raft(frame))
    }

    mutating func receive(from other: UInt64, restores: [UInt64: UInt64], _ body: RaftMessage.Body) throws {
        let message = RaftMessage(from: MemberID(other), to: MemberID(1), term: Term(7), body: body)
        var frame = PeerFrame(cluster: 1, message: message)
        for (member, number) in restores { frame.restores[MemberID(member)] = number }
        let bytes = frame.encoded()
        receive(try MemberFrame(bytes.raw))
    }

    mutating func halts() -> [MemberLoop.HaltReason] {
        loop.removeActions().compactMap { if case .halt(let reason) = $0 { reason } else { nil } }
    }

    /// Receives the response to a heartbeat, as it comes from the network.
    mutating func hear(from other: UInt64, isDiskFull: Bool) throws {
        let response = RaftMessage(
            from: MemberID(other), to: MemberID(1), term: Term(1), body: .heartbeatResponse(round: 0))
        var frame = PeerFrame(cluster: 1, message: response)
        frame.isDiskFull = isDiskFull
        let bytes = frame.encoded()
        receive(try MemberFrame(bytes.raw))
    }
}

extension ReplicaEffects {
    /// Whether another member is asked to lead.
    fileprivate var handsOver: Bool { messages.contains { $0.body == .timeoutNow } }
}

@Suite("A member's loop")
struct MemberLoopTests {
    @Test func takesPartOnceItsIdentityIsOnDisk() throws {
        var one = LoopOfOne(waitingAs: 100)
        for other: UInt64 in [2, 3] {
            let envelope = MemberFrame.Envelope(cluster: 1, from: MemberID(other), to: .anyMember)
            let statement = BootstrapStatement(
                incarnation: other, hasBegun: false, counted: 100, address: "b:1")
            one.receive(.bootstrap(envelope, statement))
        }
        #expect(!one.loop.isParticipating)
        let written = one.loop.removeActions().compactMap { action in
            if case .writeIdentity(let identity) = action { identity } else { nil }
        }
        #expect(written.map(\.log) == [.begun])
        #expect(written.first?.incarnations == [MemberID(2): 2, MemberID(3): 3])
        one.loop.identityWritten(one.member.replica)
        #expect(one.loop.isParticipating)
    }

    @Test func handsOverIfTheDiskOfTheLeaderIsFull() throws {
        var one = LoopOfOne()
        try one.member.lead()
        one.tick()
        #expect(!one.member.effects.handsOver)
        one.tick(isDiskFull: true)
        #expect(one.member.effects.handsOver)
    }

    @Test func keepsLeadingWhileAllDisksAreFullAndHandsOverOnceOneIsNot() throws {
        var one = LoopOfOne()
        try one.member.lead()
        for _ in 0..<50 {
            for other: UInt64 in [2, 3] { try one.hear(from: other, isDiskFull: true) }
            one.tick(isDiskFull: true)
        }
        #expect(!one.member.effects.handsOver)
        try one.hear(from: 2, isDiskFull: false)
        one.tick(isDiskFull: true)
        #expect(one.member.effects.messages.filter { $0.body == .timeoutNow }.map(\.to) == [MemberID(2)])
    }

    @Test func stepsDownAfterAnElectionTimeoutWithoutAnySpace() throws {
        var one = LoopOfOne()
        try one.member.lead()
        for _ in 0..<10 { one.tick(isDiskFull: true, hasSpace: false) }
        #expect(one.member.replica.raft.isLeader)
        one.tick(isDiskFull: true, hasSpace: false)
        #expect(!one.member.replica.raft.isLeader)
        let isWritten = one.member.replica.isWritten
        #expect(isWritten, "stepping down writes nothing")
    }

    @Test func handsOverIfAWriteOfTheLeaderTakesLongerThanAnElection() throws {
        var one = LoopOfOne()
        try one.member.lead()
        try one.member.propose("a")
        let write = one.member.replica.beginWrite()
        #expect(write != nil)
        // The others have the entry, and answer.
        for other: UInt64 in [2, 3] {
            one.member.receive(from: other, term: 1, .accepted(through: one.member.replica.last.index))
        }
        for tick in 1...10 {
            #expect(!one.member.effects.handsOver, "after \(tick - 1) ticks")
            for other: UInt64 in [2, 3] {
                one.member.receive(from: other, term: 1, .heartbeatResponse(round: UInt64(tick)))
            }
            one.tick()
        }
        #expect(one.member.effects.handsOver)
    }

    @Test func keepsLeadingIfTheOthersAreAsSlow() throws {
        var one = LoopOfOne()
        try one.member.lead()
        try one.member.propose("a")
        let write = one.member.replica.beginWrite()
        #expect(write != nil)
        for tick in 1...60 {
            #expect(!one.member.effects.handsOver, "after \(tick - 1) ticks")
            for other: UInt64 in [2, 3] { try one.hear(from: other, isDiskFull: false) }
            one.tick()
            if tick == 28 { one.receive(from: 2, term: 1, .accepted(through: one.member.replica.last.index)) }
        }
        #expect(one.member.effects.handsOver, "by now, member 2 is twice as fast")
    }

    @Test func winsAnElectionThatOutlastsItsTimeout() throws {
        var one = LoopOfOne()
        while one.member.replica.raft.role != .preCandidate { one.tick() }
        one.receive(from: 2, term: 0, .preVoteResponse(candidacy: Term(1), isGranted: true))
        for _ in 0..<30 { one.tick() }
        one.receive(from: 3, term: 1, .preVote(last: .zero))
        #expect(one.member.effects.messages.last?.body == .preVoteResponse(candidacy: Term(2), isGranted: false))
        try one.member.write()
        for _ in 0..<60 { one.tick() }
        #expect(one.member.replica.raft.role == .candidate, "a voter may need two such syncs")
        for _ in 0..<20 { one.tick() }
        #expect(one.member.replica.raft.role == .preCandidate)
        one.receive(from: 2, term: 1, .voteResponse(isGranted: true))
        #expect(one.member.replica.raft.isLeader)
        one.member.replica.recordPause(&one.member.core, &one.member.effects)
        one.receive(from: 3, term: 1, .voteResponse(isGranted: true))
        #expect(!one.member.replica.raft.isLeader, "a term is won once")
    }

    @Test(arguments: [true, false])
    func haltsIfTheLeaderHasAnotherEntryForACommittedOne(isCommitted: Bool) throws {
        var one = LoopOfOne()
        let entries = [1, 1, 2].map { EntryHeader(term: Term($0), kind: .noop, bytes: 0) }
        let committed = LogIndex(isCommitted ? 2 : 1)
        one.receive(from: 2, term: 1, .append(previous: .zero, entries: Array(entries[..<2]), committed: committed))
        try one.member.write()
        let first = EntryID(index: LogIndex(1), term: Term(1))
        one.receive(from: 3, term: 2, .append(previous: first, entries: [entries[2]], committed: .zero))
        #expect(one.halts() == (isCommitted ? [.otherHistory(leader: MemberID(3), LogIndex(2))] : []))
        #expect(one.member.replica.last.term == Term(isCommitted ? 1 : 2))
    }

    /// The other restore is known by this member's number, or only by that of a third member.
    @Test(arguments: [[1: 11, 3: 31], [2: 21, 3: 31]] as [[UInt64: UInt64]])
    func followsNoMemberOfAnotherRestore(theirs: [UInt64: UInt64]) throws {
        var one = LoopOfOne(restoredAs: 10)
        let heartbeat = RaftMessage.Body.heartbeat(committed: .zero, round: 1)
        for _ in 1...2 { try one.receive(from: 2, restores: [2: 20], heartbeat) }
        #expect(one.member.replica.raft.term < Term(7), "the number is not on disk yet")
        one.loop.identityWritten(one.member.replica)
        #expect(IdentityFile(one.loop.identity.encoded().raw)?.restores == [MemberID(1): 10, MemberID(2): 20])

        try one.receive(
            from: 3, restores: theirs, .vote(last: EntryID(index: LogIndex(9), term: Term(6)), isTransfer: false))
        #expect(one.member.replica.raft.term < Term(7) && one.halts().isEmpty)
        try one.receive(from: 2, restores: [1: 10, 2: 20], heartbeat)
        #expect(one.member.replica.raft.leader == MemberID(2))
        try one.receive(from: 3, restores: theirs, heartbeat)
        #expect(one.halts() == [.otherRestore(leader: MemberID(3))])
    }

    @Test func reportsAFollowerThatHasLostAcknowledgedEntries() throws {
        var one = LoopOfOne()
        try one.member.lead()
        for _ in 1...2 { one.receive(from: 2, term: 1, .rejected(previous: LogIndex(1), hint: .zero)) }
        let reported = one.loop.removeActions().compactMap { action in
            if case .reportLostEntries(let member) = action { member } else { nil }
        }
        #expect(reported == [MemberID(2)])
    }

    @Test(arguments: [true, false])
    func foundsNoClusterBesideOneThatHasStarted(hasStarted: Bool) throws {
        var founder = LoopOfOne(waitingAs: 100)
        var started = LoopOfOne()
        let envelope = MemberFrame.Envelope(cluster: 9, from: MemberID(7), to: .anyMember)
        let statement = BootstrapStatement(incarnation: 7, hasBegun: hasStarted, counted: 0, address: "x:1")
        founder.receive(.bootstrap(envelope, statement))
        #expect(founder.halts() == (hasStarted ? [.clusterExists] : []))
        started.receive(.bootstrap(envelope, statement))
        let answered = started.loop.removeActions().compactMap { action in
            if case .send(.bootstrap(_, let own), _, let address) = action, own.hasBegun { address } else { nil }
        }
        #expect(answered == (hasStarted ? [] : ["x:1"]))
        #expect(!started.loop.isEnding)
    }

    @Test func stopsWhenTheClusterHasRemovedTheMember() throws {
        var one = LoopOfOne()
        one.tick()
        let members = ClusterMembers(
            cluster: 1, membership: Membership(voters: [MemberID(2), MemberID(3)]))
        let header = EntryHeader(term: Term(1), kind: .membership(members.membership), bytes: 0)
        one.member.receive(
            from: 2, term: 1, .append(previous: .zero, entries: [header], committed: LogIndex(1)),
            payloads: [EntryPayload(kind: .membership, bytes: members.encoded())])
        try one.member.write()
        one.tick()
        #expect(one.loop.isEnding)
        one.loop.identityWritten(one.member.replica)
        let actions = one.loop.removeActions()
        #expect(actions.contains { if case .stop = $0 { true } else { false } })
        #expect(one.loop.identity.log == .removed)
    }

    @Test func asksForANewIDWhenItsLogIsDamaged() throws {
        var one = LoopOfOne()
        let damage = StoreError.damaged(file: "segment 3", LogDamage(offset: 8, reason: .record))
        one.loop.handleDamage(damage, one.member.replica)
        one.loop.handleDamage(damage, one.member.replica)
        let files = one.loop.removeActions().compactMap { action in
            if case .reportDamage(let file, _, _) = action { file } else { nil }
        }
        #expect(files == ["3.log"], "each place is reported once")
    }

    /// The former leader's log may lack what this member has acknowledged to the new one.
    @Test(arguments: [false, true])
    func installsOnlyTheSnapshotOfTheCurrentLeader(isReplaced: Bool) throws {
        let part = SnapshotPart(sequence: 3, salt: 11, fileBytes: 4096, bytes: 100, checksum: 5)
        var one = LoopOfOne()
        one.receive(from: 2, term: 1, .heartbeat(committed: .zero, round: 0))
        one.loop.fetchSnapshot(from: MemberID(2), complete: [part], one.member.replica)
        if isReplaced { one.receive(from: 3, term: 2, .heartbeat(committed: .zero, round: 0)) }
        one.receive(.snapshot(MemberFrame.Envelope(cluster: 1, from: MemberID(2), to: MemberID(1)), .parts([part])))
        let steps = one.loop.removeActions().compactMap { if case .snapshot(let step) = $0 { step } else { nil } }
        #expect(steps == (isReplaced ? [] : [.install([part])]))
    }

    @Test func stopsFetchingASnapshotInALaterTerm() throws {
        var one = LoopOfOne()
        one.receive(from: 2, term: 1, .heartbeat(committed: .zero, round: 0))
        one.loop.fetchSnapshot(from: MemberID(2), complete: [], one.member.replica)
        one.tick()
        #expect(one.loop.isFetching)
        one.receive(from: 3, term: 2, .heartbeat(committed: .zero, round: 0))
        one.tick()
        #expect(!one.loop.isFetching)
    }

    @Test func knowsWhoseConnectionHasEnded() throws {
        var one = LoopOfOne()
        try one.member.lead()
        func unreachable(_ member: borrowing OneOfThree) -> [MemberID] {
            member.replica.raft.followers.filter(\.isUnreachable).map(\.id)
        }
        #expect(unreachable(one.member).isEmpty)
        one.member.replica.reportUnreachable(MemberID(2))
        #expect(unreachable(one.member) == [MemberID(2)])
        one.member.receive(from: 2, term: 1, .heartbeatResponse(round: 1))
        #expect(unreachable(one.member).isEmpty)
    }
}
