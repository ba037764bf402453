import Raft
import Testing

/// Operators replace one disk after another, and go on once the last member is a voter again.
@Suite struct EstablishedVoterTests {
    private let first = MemberID(1)
    private let second = MemberID(2)
    private let new = MemberID(3)

    /// Member 1 with a log of these memberships, of which so many are committed.
    private func member(_ memberships: [Membership], committed: UInt64) -> RaftMember {
        var log = RaftLog(membership: Membership(voters: [first, second], learners: [new]))
        for membership in memberships {
            log.append(EntryHeader(term: Term(1), kind: .membership(membership), bytes: 0))
        }
        return RaftMember(
            configuration: RaftConfiguration(id: first), hardState: HardState(term: Term(1)), log: log,
            committed: LogIndex(committed), seed: 1)
    }

    @Test("a new voter counts once the change is complete, as the earlier ones must agree until then")
    func newVoter() {
        let joint = Membership(voters: [first, second, new], outgoingVoters: [first, second])
        let complete = Membership(voters: [first, second, new])
        #expect(!member([], committed: 0).establishedVoters.contains(new))
        for committed: UInt64 in [0, 1] {
            #expect(!member([joint], committed: committed).establishedVoters.contains(new))
        }
        #expect(!member([joint, complete], committed: 1).establishedVoters.contains(new))
        #expect(member([joint, complete], committed: 2).establishedVoters.contains(new))
        #expect(member([joint], committed: 0).establishedVoters.contains(first))
        #expect(member([joint, complete], committed: 1).establishedVoters.contains(second))
    }
}
