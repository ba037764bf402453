// A leader with a full disk rejects writes, so such a member leads only if no other can.

extension RaftMember {
    /// Records whether the disk of this or another member is full. Only a leader keeps track of the others.
    package mutating func recordDisk(of member: MemberID, isFull: Bool) {
        guard member != id else { return isDiskFull = isFull }
        guard let position = leadership.followers.position(of: member) else { return }
        leadership.followers[position].isDiskFull = isFull
        if isFull, leadership.transfer?.target == member { leadership.transfer = nil }
    }

    func hasFullDisk(_ follower: MemberID) -> Bool { leadership.followers[follower]?.isDiskFull ?? false }

    /// Ticks that this member waits beyond its election timeout, so that members with space campaign first.
    var campaignDelayTicks: Int { isDiskFull ? configuration.electionTicks : 0 }
}
