internal import Raft
internal import Replica
internal import StoreCore

/// A member has learned of another leader, or that there is none. Its description is a line for the log.
public struct LeaderChange: Sendable, Equatable, CustomStringConvertible {
    /// Names of members; nil for no leader.
    public let former: String?
    public let leader: String?
    public let isThisMember: Bool
    public let term: UInt64

    init(from former: MemberID?, _ replica: borrowing Replica) {
        let addresses = replica.members.addresses
        // A member that joins does not know the names yet.
        func name(_ member: MemberID) -> String { addresses[member]?.name ?? "\(member.number)" }
        self.former = former.map(name)
        leader = replica.raft.leader.map(name)
        isThisMember = replica.raft.isLeader
        term = replica.raft.term.number
    }

    public var description: String {
        guard let leader else { return "lost the leader\(former.map { " \($0)" } ?? "") in term \(term)" }
        let change = former.map { $0 == leader ? "" : ", in place of \($0)" } ?? ""
        return "\(leader)\(isThisMember ? " (this member)" : "") is the leader in term \(term)\(change)"
    }
}
