internal import Raft
package import StoreCore

// A member whose log is damaged, or that holds something else than a majority, gives up its ID and rejoins with a new
// one. Nobody can tell whether a difference came from the log, the checkpoint or memory, so nothing of it stays in
// use. While the member can continue, it first asks the others to add the new ID, so that they remain enough.

extension MemberLoop {
    func canRejoin(_ replica: borrowing Replica) -> Bool { me != nil && replica.canRejoin(identity) }

    /// Continues with the request that an earlier process began.
    mutating func resumeRejoin(_ replica: borrowing Replica) {
        guard let me else { return }
        rejoin.resume(identity, replica, at: me)
    }

    /// A leader has another ID for the member at this address. If this member asks in vain to be let in, its disk was
    /// lost, and it was told an earlier ID by a member that did not know the latest one yet: it asks for that one's place.
    /// The leader compares name and address.
    mutating func recordFormerID(_ former: MemberID, _ replica: borrowing Replica) {
        guard rejoin.request?.member == id, !replica.isMember, former != .anyMember, identity.mayRejoin,
            !identity.replaced.contains(former), !isWritingIdentity
        else { return }
        identity.replaced.append(former)
        writeIdentity(then: .requestRejoin)
    }

    // MARK: Damage

    /// Damage was found. Nothing wrong was served, and the member continues until the others have added its new ID.
    package mutating func handleDamage(_ error: StoreError, _ replica: borrowing Replica) {
        guard !isEnding, reportDamage(error, replica) else { return }
        chooseNextMemberID(replica)
        if me != nil, !identity.mayRejoin { perform(.reportFatal(error)) }
    }

    /// An error has kept a call from completing, so that no other call may follow. Returns whether the member
    /// restarts with a new ID.
    package mutating func handleFailure(_ error: StoreError, _ replica: borrowing Replica) -> Bool {
        guard case .damaged = error else { return false }
        _ = reportDamage(error, replica)
        guard !isEnding else { return true }
        guard canRejoin(replica) else { return false }
        requestLeadershipTransfer(replica)
        restart(.damaged, replica)
        return true
    }

    /// Returns whether this damage was unknown.
    mutating func reportDamage(_ error: StoreError, _ replica: borrowing Replica) -> Bool {
        guard case .damaged(let name, let damage) = error else { return false }
        let file = reportedName(name)
        guard rejoin.recordDamage(file: file, offset: damage.offset) else { return false }
        let remedy: DamageRemedy
        if canRejoin(replica) {
            let successor = identity.successor ?? newMemberID()
            identity.successor = successor
            remedy = .rejoin(successor)
        } else {
            remedy = me == nil || identity.mayRejoin ? .none : .anotherDisk(rejoins: identity.replaced.count)
        }
        perform(.reportDamage(file: file, damage, remedy))
        return true
    }

    private mutating func chooseNextMemberID(_ replica: borrowing Replica) {
        guard canRejoin(replica), rejoin.needsRequest(replica) else { return }
        identity.successor = identity.successor ?? newMemberID()
        writeIdentity(then: .requestRejoin)
    }

    /// The whole log was read without damage, so that earlier damage does not count any more.
    package mutating func recordCleanCheck(_ replica: borrowing Replica) {
        guard !identity.replaced.isEmpty, !rejoin.hasFound, !isEnding, replica.isMember else { return }
        identity.replaced = []
        writeIdentity(then: .nothing)
    }

    // MARK: Differences

    /// Reports members that hold different things. This one ends if it is the one that differs.
    mutating func handleFindings(_ replica: borrowing Replica, _ effects: inout ReplicaEffects) {
        guard !effects.findings.isEmpty else { return }
        let findings = effects.findings
        effects.findings = []
        for finding in findings where !isEnding && me != nil {
            guard case .thisMemberDiffers(let difference) = finding else {
                perform(.reportDifference(finding, successor: nil))
                continue
            }
            let successor = canRejoin(replica) ? identity.successor ?? newMemberID() : nil
            perform(.reportDifference(finding, successor: successor))
            guard successor != nil else { return perform(.fail(.differs(revision: difference.revision))) }
            identity.successor = successor
            requestLeadershipTransfer(replica)
            restart(.differs, replica)
        }
    }

    // MARK: Requests

    mutating func tickRejoin(_ replica: inout Replica, _ core: inout StoreState, _ effects: inout ReplicaEffects) {
        rejoin.updateMembership(replica)
        // Members may have come that were missing when the damage was found.
        if rejoin.request == nil, rejoin.hasFound, !isWritingIdentity { chooseNextMemberID(replica) }
        switch rejoin.tick(replica) {
        case .wait: break
        case .handOver: _ = replica.transferLeadership(to: nil, &core, &effects)
        case .abandonMemberID:
            guard canRejoin(replica) else { return }
            requestLeadershipTransfer(replica)
            restart(.damaged, replica)
        case .ask(let leader, let request): send(.rejoin(envelope(to: leader, replica), request), replica)
        case .askAll(let request):
            var known = replica.members.addresses.mapValues(\.peer)
            if let leader = rejoin.leaderOfFormerID, !known.values.contains(leader.address) {
                known[leader.member] = leader.address
            }
            for (member, address) in known.sorted(by: { $0.key < $1.key }) where member != id {
                let frame = MemberFrame.rejoin(envelope(to: .anyMember, replica), request)
                perform(.send(frame, to: member, at: address))
            }
        }
    }

    /// Another member wants a new ID.
    mutating func receive(
        _ request: RejoinRequest, _ envelope: MemberFrame.Envelope, _ replica: inout Replica,
        _ core: inout StoreState, _ effects: inout ReplicaEffects
    ) {
        switch replica.answer(to: request, envelope) {
        case .none: break
        case .passOn(let leader): send(.rejoin(self.envelope(to: leader, replica), request), replica)
        case .propose(let outgoing, let changes, let addresses):
            let refusal = replica.propose(changes, addresses: addresses, &core, &effects)
            if refusal == nil { perform(.reportRejoin(outgoing: outgoing, request)) }
        }
    }

    /// If this member leads, asks the one that has most of the log to lead, so that nobody has to wait for an
    /// election. Needs no disk.
    package mutating func requestLeadershipTransfer(_ replica: borrowing Replica) {
        for message in replica.leadershipTransferMessages() {
            send(.raft(PeerFrame(cluster: replica.members.cluster, message: message)), replica)
        }
    }
}
