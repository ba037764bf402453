internal import Raft
internal import Replica
internal import StoreCore

/// The inputs of a ``MemberStatus``. The writer records them for each frame, and the rare reader makes the lists.
struct StatusSnapshot: Sendable {
    let me: MemberID
    let leader: MemberID?
    private let term: Term
    private let members: ClusterMembers
    private let establishedVoters: [MemberID]
    /// Nil unless this member leads.
    private let followers: [FollowerStatus]?
    private let committed: LogIndex
    private let last: LogIndex
    private let comparedRevision: Revision
    private let faultCount: Int
    private let foreignPeers: [String: ContinuousClock.Instant]

    init(_ replica: borrowing Replica, faultCount: Int, foreignPeers: [String: ContinuousClock.Instant]) {
        me = replica.id
        leader = replica.raft.leader
        term = replica.raft.term
        members = replica.members
        establishedVoters = replica.raft.establishedVoters
        followers = replica.raft.isLeader ? replica.raft.followers : nil
        committed = replica.raft.committed
        last = replica.last.index
        comparedRevision = replica.revisionAgreed
        self.faultCount = faultCount
        self.foreignPeers = foreignPeers
    }

    func status(revision: Revision, logBytes: Int) -> MemberStatus {
        var list: [MemberStatus.Member] = members.membership.members.map { id in
            MemberStatus.Member(
                number: id.number, name: members.addresses[id]?.name ?? "",
                peerAddress: members.addresses[id]?.peer ?? "", isVoter: members.membership.isVoter(id),
                isEstablishedVoter: establishedVoters.contains(id))
        }
        if let followers { list.setProgress(members.progress(of: followers, last: last)) }
        return MemberStatus(
            cluster: members.cluster, me: me.number, leader: leader?.number, term: term.number, members: list,
            committedIndex: committed.number, lastIndex: last.number, revision: revision, logBytes: logBytes,
            comparedRevision: comparedRevision, faultCount: faultCount, foreignPeers: foreignPeers.keys.sorted())
    }
}

extension [MemberStatus.Member] {
    mutating func setProgress(_ progress: [MemberProgress]) {
        for known in progress {
            guard let index = firstIndex(where: { $0.number == known.member.number }) else { continue }
            self[index].progress = .init(entriesBehind: known.entriesBehind, isHeard: known.isHeard)
        }
    }
}
