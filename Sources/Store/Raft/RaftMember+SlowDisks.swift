// A slow disk is no reason for an election if the other disks are as slow. An election takes a sync at the candidate and
// then one at each voter, so it must be able to outlast the election timeout.

extension RaftMember {
    /// In election timeouts, so that one long stall does not delay a member for long afterwards.
    private static var diskWaitMax: Int { 6 }

    /// Records whether the term and the vote have yet to reach the disk. Until they have, the member supports no
    /// further election.
    package mutating func recordHardState(isWriting: Bool) { isWritingHardState = isWriting }

    /// Returns whether the election timer stands still in this tick: while a member without a leader writes its term or
    /// vote, and then twice as long, since a voter may have to finish another write first.
    mutating func tickWaitingForDisks() -> Bool {
        guard leader == nil, !isOnlyVoter, isWritingHardState || ticksForOtherDisks > 0 else { return false }
        let ticks = ticksForOtherDisks + (isWritingHardState ? 2 : -1)
        ticksForOtherDisks = min(ticks, Self.diskWaitMax * configuration.electionTicks)
        return true
    }

    /// Returns a voter that has acknowledged the leader's pending write, and is at least twice as fast.
    ///
    /// - Parameters:
    ///   - index: The last entry of the write.
    ///   - ticks: How long the write has taken so far.
    package func voter(fasterThanWriteThrough index: LogIndex, ticks: Int) -> MemberID? {
        let latencyMax = Self.diskWaitMax * configuration.electionTicks
        return mostComplete { $0.matched >= index && 2 * min($0.latency.ticks, latencyMax) <= ticks }
    }
}
