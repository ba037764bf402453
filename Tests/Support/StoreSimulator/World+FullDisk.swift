import SeededRandomness
internal import StoreHistory

// One member's disk is full for a long time, on busy machines, and nothing else fails. A follower's disk must not
// change the leader, and the leader's disk may change it once.

/// The member whose disk is filled.
package enum FullDiskRole: CaseIterable, Sendable { case follower, leader }

/// The disk that was filled, and the number of leaders that the cluster may have had from then on.
struct FullDisk {
    let node: Node
    let leadersMax: Int
}

extension World {
    /// Fills the disk once the cluster has a leader. Then suspends that member from time to time, so that it responds
    /// to many messages at once.
    func keepDiskFull() {
        guard phase == .chaos, let role = settings.fullDisk else { return }
        queue.add(.keepDiskFull, at: after(faultRandom.between(2...5) * electionMicroseconds))
        guard let node = fullDisk?.node else { return fillDisk(of: role) }
        guard !node.status.isLeader else { return }
        node.pausedUntil = min(chaosEnd, after(faultRandom.between(0...2 * electionMicroseconds)))
    }

    private func fillDisk(of role: FullDiskRole) {
        let members = nodes.filter(\.isWanted)
        guard members.allSatisfy({ $0.status.applied > 0 }), members.contains(where: \.status.isLeader),
            let node = members.first(where: { $0.status.isLeader == (role == .leader) })
        else { return }
        trace.record(now, 23, UInt64(node.index), text: "\(node.name) has a full disk")
        node.disk.isFull = true
        fullDisk = FullDisk(node: node, leadersMax: leaders.count + (role == .leader ? 1 : 0))
        queue.add(.relief(.fullDisk(node: node.index)), at: after((chaosEnd.microseconds - now.microseconds) * 3 / 4))
    }

    /// A process does nothing else while it sends. A message with the most entries takes half a tick.
    func spendTime(of node: Node, sending bytes: Int) {
        guard fullDisk != nil, phase == .chaos else { return }
        let microseconds = plan.tickMicroseconds * Int64(bytes) / Self.bytesSentPerTick
        node.pausedUntil = Moment(max(now, node.pausedUntil).microseconds + microseconds)
    }

    private static var bytesSentPerTick: Int64 { 16 * 1024 }

    /// Checks a new leader.
    func checkLeaderChange() {
        guard let fullDisk, phase == .chaos, leaders.count > fullDisk.leadersMax else { return }
        violations.append(.leaderChanged(fullDisk: fullDisk.node.name))
    }
}
