import Raft
import Replica
import StoreCore
import Testing

/// Member 1 of three, whose log has the addresses a:1, b:1 and c:1.
private struct Process: ~Copyable {
    var member = OneOfThree()
    var loop: MemberLoop

    init(at address: String = "a:1", configured: [String: String] = [:]) {
        var identity = IdentityFile(member: MemberID(1), initialMembers: member.replica.members)
        identity.log = .begun
        loop = MemberLoop(
            identity, at: .init(name: "a", peer: address), configured: configured, member.replica, seed: 1
        ) { "\($0).log" }
    }

    var addressOfThird: String? { loop.address(of: MemberID(3), member.replica) }

    mutating func tick(_ count: Int, hearing others: [UInt64] = []) {
        for _ in 0..<count {
            for other in others { member.receive(from: other, term: 1, .heartbeatResponse(round: 1)) }
            loop.tick(hasSpace: true, isDiskFull: false, &member.replica, &member.core, &member.effects)
        }
    }

    /// The messages about moves since the last call, with their destinations.
    mutating func sent() -> [String] {
        loop.removeActions().compactMap { action in
            if case .send(.move(_, let message), _, let address) = action { "\(message.kind) \(address)" } else { nil }
        }
    }

    @discardableResult
    mutating func receive(
        _ kind: MoveMessage.Kind, _ address: String, from other: UInt64, last: EntryID? = nil, needsProbe: Bool = false
    ) throws -> [String] {
        let envelope = MemberFrame.Envelope(cluster: 1, from: MemberID(other), to: MemberID(1))
        let message = MoveMessage(kind, address: address, last: last ?? member.replica.last, needsProbe: needsProbe)
        return try receive(.move(envelope, message))
    }

    @discardableResult
    mutating func receiveFromThird(_ body: RaftMessage.Body, at address: String) throws -> [String] {
        var frame = PeerFrame(cluster: 1, message: .init(from: MemberID(3), to: MemberID(1), term: Term(1), body: body))
        frame.address = address
        return try receive(.raft(frame))
    }

    mutating func receive(_ frame: MemberFrame) throws -> [String] {
        let bytes = frame.encoded()
        _ = loop.receive(try MemberFrame(bytes.raw), &member.replica, &member.core, &member.effects)
        return sent()
    }

    mutating func respondsToCandidate(at address: String = "c:1", last: EntryID = .zero) throws -> Bool {
        member.effects.messages = []
        try receiveFromThird(.preVote(last: last), at: address)
        return !member.effects.messages.isEmpty
    }

    mutating func commit(with other: UInt64) throws {
        try member.write()
        member.receive(from: other, term: 1, .accepted(through: member.replica.last.index))
        try member.write()
        try member.publish()
    }
}

@Suite("A member at another address")
struct MoveTests {
    @Test(arguments: [MoveMessage.Kind.recorded, .configured])
    func neitherVotesNorCampaignsUntilItIsAccepted(by kind: MoveMessage.Kind) throws {
        var one = Process(at: "new:1", configured: ["b": "new:2"])
        one.tick(100)
        #expect(one.member.effects.messages == [])
        #expect(Set(one.sent()) == ["request a:1", "request b:1", "request c:1", "request new:2"])
        try one.receive(kind, "elsewhere:1", from: 2)
        #expect(try one.respondsToCandidate() == false)
        try one.receive(kind, "new:1", from: 2)
        #expect(try one.respondsToCandidate() == true)
    }

    @Test func isRecordedWithoutItsVoteOnceTheFormerAddressIsSilent() throws {
        var one = Process()
        try one.member.lead()
        one.tick(50, hearing: [2, 3])
        #expect(try one.receive(.request, "new:3", from: 3) == [])
        #expect(one.addressOfThird == "c:1")
        one.tick(50, hearing: [2])
        #expect(try one.receive(.request, "new:3", from: 3) == [])
        one.tick(1)
        #expect(try one.receive(.request, "new:3", from: 3) == [], "not committed yet")
        for _ in 1...2 { try one.commit(with: 2) }
        #expect(try one.receive(.request, "new:3", from: 3) == ["recorded new:3"])
        #expect(one.member.replica.members.addresses[MemberID(3)] == .init(name: "c", peer: "new:3"))
        #expect(try one.receiveFromThird(.preVote(last: .zero), at: "c:1") == ["refused c:1"])
        #expect(one.addressOfThird == "new:3")
    }

    @Test func isRecordedOnlyAfterAProbeHasArrived() throws {
        var leader = Process()
        try leader.member.lead()
        leader.tick(50, hearing: [2])
        #expect(try leader.receive(.request, "new:3", from: 3, needsProbe: true) == ["probe new:3"])
        #expect(leader.addressOfThird == "c:1")

        var moved = Process(at: "new:1")
        for isReached in [false, true] {
            if isReached { try moved.receive(.probe, "new:1", from: 2) }
            moved.tick(10)
            let requests = moved.loop.removeActions().compactMap { action in
                if case .send(.move(_, let message), _, _) = action { message.needsProbe } else { nil }
            }
            #expect(Set(requests) == [!isReached])
        }
    }

    @Test func isToldThatItWasRemovedWhileItWasDown() throws {
        var leader = Process()
        try leader.member.lead()
        for (term, told): (UInt64, [String]) in [(1, ["removed d:1"]), (2, [])] {
            let message = RaftMessage(from: MemberID(4), to: MemberID(1), term: Term(term), body: .preVote(last: .zero))
            var frame = PeerFrame(cluster: 1, message: message)
            frame.address = "d:1"
            #expect(try leader.receive(.raft(frame)) == told, "a later leader may have added it")
        }
        var removed = Process()
        try removed.receive(.removed, "a:1", from: 2)
        #expect(removed.loop.identity.log == .removed)
    }

    @Test func isRefusedByTheFollowersOfItsCopy() throws {
        var one = Process()
        try one.receiveFromThird(.heartbeat(committed: .zero, round: 1), at: "c:1")
        #expect(try one.receiveFromThird(.preVote(last: .zero), at: "former:3") == ["refused former:3"])
        #expect(one.addressOfThird == "c:1")
    }

    @Test func isRefusedIfItLacksWhatTheMemberHasAcknowledged() throws {
        var one = Process()
        try one.member.lead()
        try one.commit(with: 3)
        one.tick(50, hearing: [2])
        #expect(try one.receive(.request, "new:3", from: 3, last: .zero) == ["refused new:3"])
        #expect(one.addressOfThird == "c:1")
    }

    @Test func isRefusedByTheOriginal() throws {
        var one = Process()
        try one.receiveFromThird(.heartbeat(committed: .zero, round: 1), at: "c:1")
        #expect(try one.receive(.request, "new:1", from: 1) == ["refused new:1"])
        #expect(try one.receive(.request, "a:1", from: 1) == [], "its own request, through another name of its host")
    }

    @Test func marksItsDirectoryWhenItIsRefused() throws {
        var one = Process(at: "new:1")
        try one.receive(.refused, "new:1", from: 2)
        #expect(one.loop.identity.log == .removed)
        one.loop.identityWritten(one.member.replica)
        let actions = one.loop.removeActions()
        #expect(actions.contains { if case .stopAsCopy = $0 { true } else { false } })
    }

    @Test func needsTheSettingsOfTheOthersIfThereIsNoLeader() throws {
        var one = Process(configured: ["c": "new:3"])
        #expect(try one.receive(.request, "copy:3", from: 3) == [])
        #expect(try one.respondsToCandidate(at: "new:3") == false)
        #expect(try one.receive(.request, "new:3", from: 3) == ["configured new:3"])
        #expect(try one.respondsToCandidate(at: "new:3") == true)
    }

    @Test func isFollowedByAMemberThatHasMissedTheMove() throws {
        var one = Process()
        #expect(try one.respondsToCandidate(at: "new:3", last: EntryID(index: LogIndex(3), term: Term(1))) == true)
        try one.receiveFromThird(.heartbeat(committed: .zero, round: 1), at: "newer:3")
        #expect(one.addressOfThird == "newer:3")
    }
}
