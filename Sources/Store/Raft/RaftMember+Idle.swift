// While nothing happens, ticks change only counters. A store sleeps through such ticks until the next heartbeat, and
// simulated clusters skip them, if a member reports that nothing but heartbeats would follow.

extension RaftMember {
    /// Whether ticks, and heartbeats that are answered in time, change nothing but counters that
    /// each heartbeat sets back. So it stays until something else comes.
    package var isIdle: Bool {
        guard committed == log.lastIndex, written == log.lastIndex else { return false }
        switch role {
        case .leader:
            return leadership.transfer == nil && leadership.reads.count == 0
                && leadership.followers.positions.allSatisfy { isIdle(leadership.followers[$0]) }
        case .follower(let leader):
            return leader != nil && reads.asked.isEmpty && hearsFromLeader
        case .preCandidate, .candidate: return false
        }
    }

    /// How many of the next ticks only count: those before an idle leader's heartbeat, or until that is overdue.
    package var quietTicks: Int {
        guard isIdle else { return 0 }
        let interval = configuration.idleHeartbeatTicks
        if isLeader { return max(0, interval - 1 - leadership.heartbeatTicksPassed) }
        return max(0, min(interval + 1, electionTicksDrawn - 1) - electionTicksPassed)
    }

    /// For how many ticks it has waited for the leader, or for one of those who answer a leader.
    package var ticksSilent: Int {
        guard isLeader else { return electionTicksPassed }
        let ticks = leadership.followers.positions.map { leadership.followers[$0].ticksSilent }
        return ticks.filter { $0 < configuration.electionTicks }.max() ?? 0
    }

    /// The follower has every entry and answers, or has not answered for a while.
    private func isIdle(_ follower: FollowerProgress) -> Bool {
        if follower.ticksSilent >= configuration.electionTicks {
            // Snapshots are offered again and again.
            if case .snapshot = follower.phase { return false }
            return true
        }
        return follower.phase == .replicate && follower.inFlight.count == 0
            && follower.matched == log.lastIndex && follower.next == log.lastIndex.next
            && follower.committedSent == committed
    }
}
