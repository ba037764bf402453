import SeededRandomness
internal import StoreHistory

// All members share slow storage. The leader may change once at most, and writes must go on. Halfway, the leader crashes for good, and
// the others must elect another one with these disks.

/// The time in which all disks are slow.
struct SlowDisks {
    let began: Moment
    /// The number of leaders until then.
    let leaderCount: Int
    var hasLeaderCrashed: Bool = false
}

extension World {
    /// Like 1,500 ms with the server's default election timeout.
    private var slowSyncMicroseconds: Int64 { plan.tickMicroseconds * Int64(settings.electionTicks) * 25 / 8 }

    /// The time that a sync takes in addition. Only those of the log are slow: a simulated disk executes one command
    /// at a time, whereas the server syncs its other files on other threads.
    func slowSyncDelay(of file: String) -> Int64 {
        guard slowDisks != nil, phase == .chaos, now.microseconds < slowDisksEnd else { return 0 }
        guard file.hasPrefix("segment-"), !file.hasSuffix(".new") else { return 0 }
        faults.add(.slowDisk)
        return diskRandom.between(slowSyncMicroseconds * 9 / 10...slowSyncMicroseconds * 11 / 10)
    }

    /// Early enough for the pending syncs to complete before the faults end.
    private var slowDisksEnd: Int64 { chaosEnd.microseconds - 4 * slowSyncMicroseconds }

    /// Slows the disks once the cluster has a leader, and checks its progress from then on.
    func keepDisksSlow() {
        guard phase == .chaos else { return }
        queue.add(.keepDisksSlow, at: after(slowSyncMicroseconds))
        let members = nodes.filter(\.isWanted)
        let leader = members.first { $0.isUp && $0.status.isLeader }
        guard let slow = slowDisks else {
            guard leader != nil, members.allSatisfy({ $0.status.applied > 0 }) else { return }
            trace.record(now, 24, text: "all disks are slow")
            return slowDisks = SlowDisks(began: now, leaderCount: leaders.count)
        }
        let written = clients.map(\.progressed).reduce(slow.began, max)
        let syncs = (now.microseconds - written.microseconds) / slowSyncMicroseconds
        if syncs > Self.syncsWithoutWriteMax { violations.append(.slowDisks("no write for \(syncs) syncs")) }
        guard !slow.hasLeaderCrashed else { return }
        // When the disks become slow, the leader may still take a follower for fast.
        if leaders.count > slow.leaderCount + 1 { violations.append(.slowDisks("the leader changes repeatedly")) }
        guard let leader, now.microseconds > chaosEnd.microseconds / 2 else { return }
        slowDisks?.hasLeaderCrashed = true
        faults.add(.crash)
        crash(leader, .nothing)
    }

    /// Allows for the clients' timeouts, and for elections with split votes.
    private static var syncsWithoutWriteMax: Int64 { 30 }
}
