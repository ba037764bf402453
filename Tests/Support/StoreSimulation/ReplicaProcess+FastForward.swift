internal import Raft
internal import Replica
internal import StoreCore
internal import StoreHistory
internal import StoreSimulator

// While a member is idle, ticks change only counters, and the world skips them. The code here must predict every
// other effect of a tick.

extension ReplicaProcess {
    /// Nil unless the member is idle.
    var fastForward: FastForward? {
        guard let running, let leader = running.replica.raft.leader, isIdle,
            var ticks = running.replica.idleTicks(core)
        else { return nil }
        ticks = min(ticks, Self.ticksLeft(of: ticksPerScrub, tickCount))
        if let checkpoint = ticksToCheckpoint { ticks = min(ticks, checkpoint - 1) }
        if !watches.isEmpty { ticks = min(ticks, Self.ticksLeft(of: boot.progressTicks, tickCount)) }
        if seenByMaintenance != running.replica.published.index {
            ticks = min(ticks, Self.ticksLeft(of: maintenanceTicks, tickCount))
        }
        let view = FastForward.View(
            term: running.replica.raft.term.number, leader: MemberNumber(leader.number),
            last: running.replica.last.index.number)
        let others = running.replica.raft.followers.filter(\.isActive)
        return FastForward(
            view: view, ticks: ticks, others: others.map { MemberNumber($0.id.number) },
            ticksSilent: running.replica.raft.ticksSilent)
    }

    /// The number of ticks before the next multiple of `period`.
    private static func ticksLeft(of period: Int, _ count: Int) -> Int {
        period - 1 - count % period
    }

    private var isIdle: Bool {
        guard let running else { return false }
        return !isHalted && !isStopping && !isEnding && running.loop.isIdle && identityWork.underway.isEmpty
            && found == nil
            && inputs.isEmpty && !isSynced && commands.isEmpty && blocked.isEmpty && !isDiskFull
            && nextBytes == nil && changes.isEmpty && questions.isEmpty && !snapshot.isInstalling
            && !snapshot.isServing(tickCount) && isMaintenanceDone
    }

    private var isMaintenanceDone: Bool {
        pruneStart == nil && reclaim == nil && !looksForVictim && checkpoint.writer == nil
            && !checkpoint.isWaiting && !checkpoint.isWanted
    }

    func pass(ticks: Int, now: Moment) {
        self.now = now
        lastTick = now
        tickCount += ticks
        ticksToCheckpoint? -= ticks
        running?.replica.pass(ticks: ticks)
    }
}
