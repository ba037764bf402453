// Leadership is handed over (3.10): before a shutdown, or when the leader's disk stalls.

extension RaftMember {
    /// Hands leadership to `target`, or to the voter that has most of the log. It is brought up to
    /// date first, and nothing can be proposed meanwhile. Given up after an election timeout.
    package mutating func transferLeadership(
        to target: MemberID? = nil, _ actions: inout RaftActions
    ) throws(RaftRefusal) {
        guard isLeader else { throw .notLeader(leader: leader) }
        guard leadership.transfer == nil else { throw .transferring }
        guard let nextLeader = target ?? mostComplete else { throw .cannotLead(id) }
        guard nextLeader != id, membership.voters.contains(nextLeader) else { throw .cannotLead(nextLeader) }
        guard !hasFullDisk(nextLeader) else { throw .diskFull(nextLeader) }
        leadership.transfer = Leadership.Transfer(target: nextLeader)
        handOver(&actions)
    }

    /// Whether the other members that answered lately are a quorum without this leader.
    package var hasQuorumWithoutLeader: Bool {
        isLeader && membership.hasQuorum { $0 != id && isActive($0) }
    }

    /// The messages of a leader that has to stop at once: the member with the most complete log may campaign. Safe at
    /// any time.
    package func leadershipTransferMessages() -> [RaftMessage] {
        guard isLeader, let nextLeader = mostComplete else { return [] }
        return [RaftMessage(from: id, to: nextLeader, term: term, body: .timeoutNow)]
    }

    /// Asks the target to campaign once it has the whole log, and again with each heartbeat.
    func handOver(_ actions: inout RaftActions) {
        guard let target = leadership.transfer?.target,
            leadership.followers[target]?.matched == log.lastIndex
        else { return }
        send(.timeoutNow, to: target, &actions)
    }

    mutating func tickTransfer() {
        guard let passed = leadership.transfer?.ticksPassed else { return }
        if passed + 1 < configuration.electionTicks {
            leadership.transfer?.ticksPassed = passed + 1
        } else {
            leadership.transfer = nil
        }
    }
}
