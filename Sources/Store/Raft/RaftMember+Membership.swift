// The membership changes by joint consensus (4.3): every change, as one way is simpler than two.

extension RaftMember {
    /// Changes the membership, in two entries: the joint one, which is in force at once, and, once
    /// that is committed, the final one. A leader that is not part of it steps down at the end. Without changes, the
    /// entries repeat the membership: their payloads may have something new about its members.
    package mutating func propose(_ changes: [MembershipChange], _ actions: inout RaftActions) throws(RaftRefusal) {
        try checkMayPropose()
        guard committed >= leadership.firstIndex else { throw .notReady }
        guard !membership.isJoint, log.membershipIndex <= committed else {
            throw .changeInProgress
        }
        let joint = try membership.joint(applying: changes)
        guard joint.members.count <= configuration.membersMax else {
            throw .tooManyMembers(max: configuration.membersMax)
        }
        for case .promote(let learner) in changes { try checkHasCaughtUp(learner) }
        guard Membership(voters: joint.voters).hasQuorum(where: isResponding) else {
            throw .quorumAtRisk
        }
        append(joint, &actions)
    }

    /// The voters that were voters before the change that is in progress, if there is one.
    package var establishedVoters: [MemberID] {
        let isComplete = log.membershipIndex <= committed
        let latest = isComplete || membership.isJoint ? membership : log.membership(before: log.membershipIndex)
        return latest.isJoint ? latest.outgoingVoters.filter(membership.isVoter) : membership.voters
    }

    /// Whether a member is known to be running. A new follower counts as active before its first response.
    private func isResponding(_ member: MemberID) -> Bool {
        guard let follower = leadership.followers[member] else { return member == id }
        return isActive(member) && !follower.isUnreachable && (follower.matched > .zero || follower.round > 0)
    }

    /// A voter that lacks the log would only delay the others (4.2.1). In a short log, even a learner that never
    /// started lacks few entries, so it must also have acknowledged the membership that contains it.
    private func checkHasCaughtUp(_ learner: MemberID) throws(RaftRefusal) {
        let matched = leadership.followers[learner]?.matched ?? .zero
        let entries = Int(log.lastIndex.number - matched.number)
        let isPresent = isResponding(learner) && matched >= log.membershipIndex
        guard isPresent, entries <= configuration.learnerLagEntriesMax else {
            throw .learnerBehind(learner, entries: entries)
        }
    }

    private mutating func append(_ membership: Membership, _ actions: inout RaftActions) {
        append([EntryHeader(term: term, kind: .membership(membership), bytes: 0)], &actions)
    }

    /// After a commit: leaves a committed joint membership. If the committed membership has no vote for this member,
    /// leadership goes to another one (4.2.2).
    mutating func completeMembershipChange(_ actions: inout RaftActions) {
        guard log.membershipIndex <= committed else { return }
        if membership.isJoint { return append(membership.left, &actions) }
        removeFollowers()
        guard !membership.isVoter(id) else { return }
        if let nextLeader = mostComplete { send(.timeoutNow, to: nextLeader, &actions) }
        follow(nil, in: term, &actions)
    }

    /// The voter, other than us, that has most of the log.
    var mostComplete: MemberID? { mostComplete { _ in true } }

    func mostComplete(where isFit: (FollowerProgress) -> Bool) -> MemberID? {
        let candidates = membership.voters.filter { voter in
            guard let follower = leadership.followers[voter] else { return false }
            return isActive(voter) && !follower.isDiskFull && isFit(follower)
        }
        return candidates.max { left, right in
            let matched = { leadership.followers[$0]?.matched ?? .zero }
            return matched(left) < matched(right)
        }
    }
}
