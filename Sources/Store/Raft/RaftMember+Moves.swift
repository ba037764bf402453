// What a leader needs to let a member continue at another address.

extension RaftMember {
    /// Ticks since the follower's last message, or since this member's election; nil if it is no follower.
    package func ticksSilent(of member: MemberID) -> Int? { leadership.followers[member]?.ticksSilent }

    /// Forgets what a follower has acknowledged, since it may continue with an older copy of its log.
    package mutating func forgetProgress(of member: MemberID) {
        guard let position = leadership.followers.position(of: member) else { return }
        leadership.followers[position].matched = .zero
        leadership.followers[position].probe(from: log.lastIndex.next)
    }
}
