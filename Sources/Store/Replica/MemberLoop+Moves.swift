internal import Raft
internal import StoreCore

// A process at another address than its log says is a member that has moved, or a copy of one. Two copies that vote
// under one ID can lose acknowledged writes, so it takes no part in consensus until the others have committed its address.
// A majority then has every entry without this member, and no later leader sends anything to the former address.
// The address is recorded only after a probe has arrived there, so that the operator can revert a move that cannot work.
//
// If the others have no quorum without it, only the operator can tell a move from a copy: the settings of a majority
// must have the new address.

/// This member's move, until its own log has the new address.
struct PendingMove: Sendable {
    /// Whether the member may take part in consensus.
    var isAccepted = false
    /// The members whose settings have the new address.
    var supporters: Set<MemberID>
    var ticksUntilRequest = 0
    /// Whether a probe has arrived at the new address.
    var isReachable: Bool = false
}

extension MemberLoop {
    /// Election timeouts without a message from a member's former address, before its new one is recorded.
    private static let silentElectionsMin = 4

    var isWaitingForMove: Bool { move?.isAccepted == false }

    // MARK: The member that has moved

    mutating func beginMove(_ replica: borrowing Replica) {
        guard let me, let former = formerAddress(replica) else { return }
        move = PendingMove(isAccepted: replica.isAlone, supporters: [id])
        perform(.reportMove(id, from: former, to: me.peer))
    }

    /// This member's address in the log, committed or not, if it is somewhere else.
    private func formerAddress(_ replica: borrowing Replica) -> ClusterMembers.Address? {
        let logged = [replica.members.addresses[id], replica.membersPublished.addresses[id]]
        return logged.compactMap { $0 }.first { !$0.peer.isEmpty && $0.peer != me?.peer }
    }

    /// Asks at all known addresses. If this member is a copy, the original responds at the former address.
    mutating func requestMove(_ replica: borrowing Replica) {
        guard let me, let ticks = move?.ticksUntilRequest, !isEnding else { return }
        guard formerAddress(replica) != nil else { return move = nil }
        move?.ticksUntilRequest = ticks > 0 ? ticks - 1 : replica.raft.configuration.electionTicks / 2
        guard ticks == 0 else { return }
        let request = MoveMessage(
            .request, address: me.peer, last: replica.raft.log.last, needsProbe: move?.isReachable != true)
        for address in addresses.all(in: replica.members) where address != me.peer {
            send(request, to: .anyMember, at: address, replica)
        }
    }

    mutating func receive(_ message: MoveMessage, _ envelope: MemberFrame.Envelope, _ replica: inout Replica) {
        let isAboutThisProcess = envelope.to == id && message.address == me?.peer
        switch message.kind {
        case .request:
            guard message.address != me?.peer, let kind = decide(message, of: envelope.from, &replica) else { return }
            send(MoveMessage(kind, address: message.address), to: envelope.from, at: message.address, replica)
        case .recorded where isAboutThisProcess: move?.isAccepted = true
        case .configured where isAboutThisProcess:
            move?.supporters.insert(envelope.from)
            let supporters = move?.supporters ?? []
            if replica.members.membership.hasQuorum(where: supporters.contains) { move?.isAccepted = true }
        // A leader may not know yet that the others have accepted the move.
        case .refused where isAboutThisProcess && move?.isAccepted != true: stopAsCopy()
        case .probe where isAboutThisProcess: move?.isReachable = true
        case .removed where isAboutThisProcess: stopAsRemoved()
        case .recorded, .configured, .refused, .probe, .removed: break
        }
    }

    // MARK: The others

    /// Returns nil if the member has to ask again.
    private mutating func decide(
        _ request: MoveMessage, of member: MemberID, _ replica: inout Replica
    ) -> MoveMessage.Kind? {
        guard let logged = replica.members.addresses[member] else { return nil }
        guard replica.raft.leader != nil else {
            guard addresses.configured[logged.name] == request.address, member != id else { return nil }
            guard !request.needsProbe else { return .probe }
            addresses.record(member, at: request.address, in: replica.members)
            return .configured
        }
        guard member != id else { return .refused }
        guard let follower = replica.raft.followers.first(where: { $0.id == member }),
            request.last <= replica.raft.log.last
        else { return nil }
        if logged.peer == request.address {
            guard replica.membersPublished.addresses[member] == logged else { return nil }
            if !follower.isActive { replica.raft.forgetProgress(of: member) }
            return .recorded
        }
        guard follower.matched <= request.last.index else { return .refused }
        guard !request.needsProbe else { return .probe }
        let ticksMin = Self.silentElectionsMin * replica.raft.configuration.electionTicks
        if replica.raft.ticksSilent(of: member) ?? 0 >= ticksMin {
            addresses.record(member, at: request.address, in: replica.members)
        }
        return nil
    }

    /// Records the sender's address. Returns false if the frame is from a copy that the member has left behind.
    ///
    /// Only a sender with a newer log can know of a move that this member has missed.
    mutating func acceptAddress(of frame: PeerFrame, _ replica: borrowing Replica) -> Bool {
        let sender = frame.message.from
        let logged = replica.members.addresses[sender]?.peer ?? ""
        let isNewer =
            switch frame.message.body {
            case .preVote(let last), .vote(let last, _): last > replica.raft.log.last
            default: frame.message.term >= replica.raft.term
            }
        if isNewer || logged.isEmpty || logged == frame.address || address(of: sender, replica) == frame.address {
            addresses.record(sender, at: frame.address, in: replica.members)
            return true
        }
        // A copy does not write to its own ID, so the followers answer for a leader that has moved.
        let isResponsible = replica.raft.isLeader || replica.raft.leader == sender
        if isResponsible, replica.membersPublished.addresses[sender]?.peer == logged {
            send(MoveMessage(.refused, address: frame.address), to: sender, at: frame.address, replica)
        }
        return false
    }

    /// Tells a member that was removed while it was down, and now campaigns. Returns whether the sender is one.
    ///
    /// A candidate was added in a term up to its own. A leader of such a term or a later one has that addition.
    mutating func tellIfRemoved(_ frame: PeerFrame, _ replica: borrowing Replica) -> Bool {
        let message = frame.message
        guard case .preVote = message.body, replica.raft.isLeader, message.term <= replica.raft.term,
            replica.published.term == replica.raft.term, !replica.members.membership.contains(message.from),
            !replica.membersPublished.membership.contains(message.from)
        else { return false }
        send(MoveMessage(.removed, address: frame.address), to: message.from, at: frame.address, replica)
        return true
    }

    private mutating func send(
        _ message: MoveMessage, to member: MemberID, at address: String, _ replica: borrowing Replica
    ) {
        send(.move(envelope(to: member, replica), message), at: address, replica)
    }

    /// The network has one connection for each ID. An address without a member gets an ID of its own, so that a message
    /// to a copy does not close the connection to the original.
    mutating func send(_ frame: MemberFrame, at address: String, _ replica: borrowing Replica) {
        let members = replica.members
        let route =
            members.membership.members.first { addresses.address(of: $0, in: members) == address }
            ?? MemberID(address.utf8.reduce(1) { $0 &* 257 &+ UInt64($1) })
        perform(.send(frame, to: route, at: address))
    }
}
